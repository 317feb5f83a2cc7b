/**
 * The option `debounce` of a job: a newer job with the same key cancels one whose delay has not
 * ended. Unlike a concurrency group, it never makes a job wait and never interrupts one.
 */
import { sentence } from '../../spec/sentences.ts';
import type { CellEvent } from '../../spec/types.ts';
import { liveRunsWith } from '../../state/accessors.ts';
import type { CellState, RunRecord } from '../../state/state.ts';
import { isDelayed } from '../../waits/status.ts';
import { cancelRun } from '../endings/stop-run.ts';
import { requestKeyOf } from '../../state/backlog/backlog.ts';
import { runOfJob } from '../../backlog/job-run.ts';
import { isStillDelayed, replaceStored } from '../backlog/promote.ts';

/** Cancels the older delayed jobs that have the `debounce` key of `newest`. */
export function replaceDelayed(
  state: CellState,
  newest: RunRecord,
  events: CellEvent[],
  isOlder?: (run: RunRecord) => boolean,
): void {
  const { debounce } = newest.spec;
  if (debounce === undefined) return;
  const reason = sentence('debounced', { run: newest.shortId });
  for (const run of liveRunsWith(state, `debounce ${debounce}`))
    if (run.requestKey !== newest.requestKey && isDelayed(run) && isOlder?.(run) !== false)
      cancelRun(state, run, reason, events, false, 'debounced');
  for (const job of state.backlog.withDigest('debounce', debounce)) {
    if (requestKeyOf(job) === newest.requestKey) continue;
    if (!isStillDelayed(state, job, newest.spec.trigger?.time)) continue;
    if (isOlder === undefined || isOlder(runOfJob(state, job)))
      replaceStored(state, job, reason, events);
  }
}
