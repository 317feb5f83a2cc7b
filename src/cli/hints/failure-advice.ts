/** Adds to the report of a failure its likely cause, and the command that investigates it. */
import { whyNotReproducible } from '../../core/cell/spec/shell/reproducible.ts';
import { usesShares } from '../../core/cell/spec/shares/uses-shares.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import { isSkeinError } from '../../errors.ts';
import type { RunJson } from '../../http/views/runs.ts';
import type { Client } from '../../client/client.ts';
import { moduleArguments, type FailureAdvice } from '../output/failures.ts';

/** The codes of failures in which the module's own code has run. */
const OWN_FAILURES: ReadonlySet<string | undefined> = new Set([
  'MODULE_EXIT',
  'MODULE_SIGNAL',
  'MODULE_TIMEOUT',
  'MODULE_MEMORY',
  'MODULE_OUTPUT',
  'MODULE_THREW',
]);

/** @param isLocal Whether the run ends with the command, so that no later command can use it. */
export async function failureAdvice(
  client: Client,
  run: RunJson,
  isLocal = false,
): Promise<FailureAdvice> {
  const hasFailure = run.moduleList.some(({ error }) => OWN_FAILURES.has(error?.code));
  const spec = hasFailure ? await specIfKept(client, run) : undefined;
  if (spec === undefined) return () => [];
  const { missingFileHint } = await import('../../pipeline/files/hints/missing-file.ts');
  return (failed) => {
    const { name, item, error, tail, node } = failed;
    const module = spec.modules.find((each) => each.name === (item?.of ?? name));
    if (module === undefined || !OWN_FAILURES.has(error?.code)) return [];
    const isCommand = whyNotReproducible(module) === undefined;
    const hint = isCommand ? missingFileHint(spec, module, tail) : undefined;
    const lines = hint === undefined ? [] : [`Hint: ${hint}`];
    if (isLocal) return lines;
    // The command of `skein exec` runs in a subdirectory.
    const list = run.command === undefined ? 'ls -l' : 'ls -lR';
    if (error?.keptDirectory !== undefined)
      lines.push(
        `List its files: skein exec --node ${shellQuote(node)} -- ${list} ${shellQuote(error.keptDirectory)}`,
      );
    if (isCommand && !usesShares(spec))
      return [...lines, `Reproduce it here: skein debug ${moduleArguments(run, failed)}`];
    const hasDirectory = isCommand || ['bundle', 'python'].includes(module.action.type);
    if (hasDirectory && run.phase === 'failed' && spec.keepFailed !== true)
      lines.push(
        `Keep its working directory: skein runs rerun ${run.shortId} --failed --keep-failed`,
      );
    return lines;
  };
}

async function specIfKept(client: Client, { runId }: RunJson): Promise<RunSpec | undefined> {
  try {
    return await client.call('GET /api/v1/runs/{run}/spec', { run: runId });
  } catch (error) {
    // The failure must be reported even without advice.
    if (isSkeinError(error)) return undefined;
    throw error;
  }
}
