/** Makes a script fail on a node that lacks an environment variable which the user has exported. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { EXEC_FAILED } from '../../exit-codes.ts';
import { scriptPosition, withInvocations } from './invocation.ts';
import type { Job } from './session.ts';

/**
 * The script itself checks, because only its shell knows what an image, packages or a profile set.
 * The module's command stays the same, so a request key does not depend on the user's environment.
 */
export function withRequiredVariables({ invocation, variables }: Job, spec: RunSpec): RunSpec {
  if (variables.length === 0) return spec;
  const checks = variables.map(
    (name) =>
      `[ -n "\${${name}+set}" ] || { echo 'skein: the command reads your $${name}, which this node lacks; add --env ${name}, or use --secret for a password' >&2; exit ${EXEC_FAILED}; }; `,
  );
  const position = invocation.isShell ? 0 : scriptPosition(invocation.words);
  const { words } = spec.modules[0]!.invocation!;
  const { pieces } = words[position]!;
  const script = { pieces: pieces.with(0, checks.join('') + pieces[0]!) };
  return withInvocations(spec, { words: words.with(position, script) });
}
