/** Finds and cancels the runs that a user has confirmed in a list. */
import { groupedCount } from '../../core/text/count.ts';
import type { BulkAction } from '../../core/text/run-states.ts';
import { TEXT_LENGTH_MAX } from '../../protocol/limits.ts';
import type { WriteOptions } from '../api.ts';
import { withTarget } from '../client/audited.ts';
import { type ClusterClient, type Resource, STRONG } from '../client/cluster-client.ts';
import type { RunSelection, SelectedRuns } from '../client/views/run-selection.ts';

/** One entry cancels this many runs, in about 20 ms. */
const RUNS_PER_ENTRY = 256;
/** A larger selection drops its stored jobs, whose runs would push out all other finished runs. */
const CANCELLED_JOBS_LISTED_MAX = 1000;

export function runSelectionsApi(client: ClusterClient) {
  function selectRuns(action: BulkAction, selection: RunSelection): Promise<SelectedRuns> {
    return client.read('selectRuns', { ...selection, action }, STRONG);
  }

  /**
   * Continues if the caller goes away. It needs no request key, because a repeated request selects
   * only what the first one has left.
   */
  async function cancelRuns(
    selection: RunSelection,
    given = '',
    { audit }: WriteOptions = {},
  ): Promise<{ readonly done: number; readonly skipped: number }> {
    const { active, idle, countedAt, confirmed } = await selectRuns('cancel', selection);
    const reason = given.slice(0, TEXT_LENGTH_MAX);
    const dropsJobs = idle.length > CANCELLED_JOBS_LISTED_MAX;
    let options = withTarget({ ...(audit && { audit }) }, groupedCount(confirmed, 'run'));
    let done = 0;
    // The waiting runs go first, or they would take the slots of the others.
    for (const [ids, idleSince] of [
      [idle, countedAt],
      [active, 0],
    ] as const)
      for (let at = 0; at < ids.length; at += RUNS_PER_ENTRY) {
        const runs = ids.slice(at, at + RUNS_PER_ENTRY);
        await client.write({ type: 'cancelRuns', runs, idleSince, dropsJobs, reason }, options);
        options = {};
        done += await client.read('countCancelled', runs, STRONG);
      }
    return { done, skipped: confirmed - done };
  }

  return { selectRuns, cancelRuns } satisfies Resource;
}
