/** The option `unique` of a job: while a job with the same digest is unfinished, requests get that job. */
import type { Reply, RunSpec } from '../../spec/types.ts';
import { liveRunsWith } from '../../state/accessors.ts';
import type { Origin } from '../../state/lineage/lineage-state.ts';
import { originOf } from '../../state/lineage/lineage.ts';
import { isWanted } from '../../state/requests/duplicates.ts';
import { rememberJoinedKey } from '../../state/requests/requests.ts';
import { runIdOf } from '../../spec/run-id.ts';
import type { CellState } from '../../state/state.ts';

/**
 * Returns the origin of the unfinished job with a `unique` digest. A job that cleans up after its
 * cancel will not do the work, so it does not count. After a merge or a rerun there may be several.
 */
export function unfinishedJobWith(state: CellState, unique: string): Origin | undefined {
  const run = liveRunsWith(state, `unique ${unique}`).find(
    (one) => isWanted(one) && !state.held.has(one.number),
  );
  const job = run ?? state.backlog.withDigest('unique', unique)[0];
  return job && originOf(state, job.number);
}

/**
 * Answers a new request with the unfinished job that has its `unique` digest, if there is one. The
 * key is remembered, or a resend would start a second job after the first has ended.
 * @param isGenerated Whether the key is derived from a generated one.
 */
export function joinUnfinishedJob(
  state: CellState,
  { unique }: Pick<RunSpec, 'unique'>,
  requestKey: string,
  isGenerated = false,
): Reply | undefined {
  const home = unique === undefined ? undefined : unfinishedJobWith(state, unique);
  if (home === undefined) return undefined;
  rememberJoinedKey(state, requestKey, home, isGenerated);
  return { type: 'run', run: 0, runId: runIdOf(home.cell, home.number), duplicate: true };
}
