/** The `run` command of a module that has an `invocation`, which nodes run instead. */
import type { InvocationSpec } from '../../../../records/invocation.ts';
import { Hasher } from '../../../lib/hash.ts';

/**
 * Returns a command that identifies the invocation, because a repeated request key is compared by
 * commands. It leaves out `umask` and `shareResults`, which may differ between two such requests.
 */
export function commandOfInvocation(invocation: InvocationSpec): string {
  const { words, isShell, env, directory, directories, stdin, stdout } = invocation;
  const pieces = words.map((word) => word.pieces);
  const identity = JSON.stringify([pieces, isShell, env, directory, directories, stdin, stdout]);
  return `false # replaced by invocation ${new Hasher().text(identity).hex()}`;
}
