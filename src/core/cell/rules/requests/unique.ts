/** The option `unique` of a job: while a job with the same digest is unfinished, requests get that job. */
import type { Reply, RunSpec } from '../../spec/types.ts';
import { liveRunsWith } from '../../state/accessors.ts';
import type { Origin } from '../../state/lineage/lineage-state.ts';
import { originOf } from '../../state/lineage/lineage.ts';
import { isWanted } from '../../state/requests/duplicates.ts';
import { rememberJoinedKey } from '../../state/requests/requests.ts';
import { runIdOf } from '../../spec/run-id.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../state/state.ts';
import type { RunNumber } from '../../../lib/ids.ts';
import { runOfJob } from '../../backlog/job-run.ts';
import { supports } from '../../spec/level.ts';

interface Accepted {
  readonly number: RunNumber;
  /** The log time of the acceptance. A merge renumbers jobs, but keeps this time. */
  readonly at: number;
}

/**
 * Returns the origin of the unfinished job with a `unique` digest. A job that cleans up after its
 * cancel will not do the work, so it does not count. If a successor, a merge or a rerun has made
 * several, the newest has the value.
 * @param caller The run whose task makes the request.
 */
function unfinishedJobWith(
  state: CellState,
  unique: string,
  caller: RunRecord | undefined,
): Origin | undefined {
  const runs = liveRunsWith(state, `unique ${unique}`).filter(
    (one) => isWanted(one) && !state.held.has(one.number),
  );
  const stored = state.backlog.withDigest('unique', unique);
  const isOwn = caller?.spec.unique === unique;
  const others = isOwn ? runs.filter((run) => !mayPrecede(run, caller)) : runs;
  const records = isOwn
    ? stored.filter((job) => !mayPrecede(runOfJob(state, job), caller))
    : stored;
  const job = supports(state.level, 'uniqueSuccessors')
    ? [...others.map(acceptanceOf), ...records].sort(byAcceptance).at(-1)
    : (runs[0] ?? stored[0]);
  return job && originOf(state, job.number);
}

/** Whether a run is the caller, or may have started it. Such a run would not do the new work. */
function mayPrecede(run: RunRecord, caller: RunRecord): boolean {
  const isOlder = byAcceptance(acceptanceOf(run), acceptanceOf(caller)) <= 0;
  return run.requestKey === caller.requestKey || (isOlder && run.modules.some(wasClaimed));
}

function wasClaimed({ fence }: ModuleRecord): boolean {
  return fence !== 0;
}

function acceptanceOf({ number, submittedAt }: RunRecord): Accepted {
  return { number, at: submittedAt };
}

function byAcceptance(a: Accepted, b: Accepted): number {
  return a.at - b.at || a.number - b.number;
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
  caller?: RunRecord,
): Reply | undefined {
  const home = unique === undefined ? undefined : unfinishedJobWith(state, unique, caller);
  if (home === undefined) return undefined;
  rememberJoinedKey(state, requestKey, home, isGenerated);
  return { type: 'run', run: 0, runId: runIdOf(home.cell, home.number), duplicate: true };
}
