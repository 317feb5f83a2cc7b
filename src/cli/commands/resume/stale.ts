/** Finds the results in a run that were made with older source files or parameter values. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { isSkeinError } from '../../../errors.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import {
  staleResults,
  type StaleResults,
} from '../../../pipeline/compile/partial-runs/resume-plan.ts';
import { availableRun } from '../../client/available.ts';
import type { Client } from '../../../client/client.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { cancelledEffectsWarning } from './cancelled-effects.ts';
import { ignoredWarning, staleWarnings } from './report.ts';

export function staleResultsOf({ moduleList }: RunJson, spec: RunSpec): StaleResults {
  const reused = moduleList.filter(({ phase, items }) => phase === 'cached' && items === null);
  return staleResults(spec, new Set(reused.map(({ name, item }) => item?.of ?? name)));
}

/**
 * Warns about the stale results that a rerun has taken over from a resumed run or may take from the
 * cache, and about the side effects that it may repeat.
 * @param named The values of `--module`.
 */
export async function warnOfStaleResults(io: CliIo, client: Client, rerun: string): Promise<void> {
  try {
    const view = await client.call('GET /api/v1/runs/{run}', {
      run: rerun,
      query: { consistency: 'strong' },
    });
    const spec = await client.call('GET /api/v1/runs/{run}/spec', { run: rerun });
    const { oldSource, params, ignored } = staleResultsOf(view, spec);
    for (const text of [
      ...staleWarnings([...oldSource], params, '--module'),
      ...ignored.map(ignoredWarning),
    ])
      line(io.stderr, oneLine(text));
    for (const { module } of spec.resumes?.modules ?? [])
      line(
        io.stderr,
        `warning: ${oneLine(spec.modules[module]!.name)} is effectful and has succeeded, but runs again unless its dependencies give the same results`,
      );
    if (view.rerunOf !== '' && spec.modules.some(({ effectful }) => effectful)) {
      // The rerun may continue from a newer run than the one that the user named.
      const earlier = await availableRun(client, view.rerunOf, {
        query: { consistency: 'strong' },
      });
      const warning = cancelledEffectsWarning(earlier, spec, spec);
      if (warning !== undefined) line(io.stderr, oneLine(warning));
    }
  } catch (error) {
    // The rerun has been accepted, so the command must still report it.
    if (!isSkeinError(error)) throw error;
    line(io.stderr, oneLine(`warning: cannot check the reused results: ${error.message}`));
  }
}
