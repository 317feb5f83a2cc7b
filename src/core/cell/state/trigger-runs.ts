/** Finds the runs of a trigger, and orders them for `overlap: queue`. */
import { HELD_RUNS_PER_TRIGGER_MAX } from '../../../records/automation/trigger-limits.ts';
import { OCCASION_KEY_PREFIX } from '../spec/occasion-key.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellEvent } from '../spec/types.ts';
import { isRunFinal, type CellState, type RunRecord } from './state.ts';
import { isInTransit } from './lineage/lineage.ts';
import { liveRunsWith } from './accessors.ts';
import { sentence } from '../spec/sentences.ts';

/** Whether a trigger made this run for an occasion, as opposed to a user who repeats such a run. */
export function isFired({ requestKey, spec }: RunRecord): boolean {
  return spec.trigger !== undefined && requestKey.startsWith(OCCASION_KEY_PREFIX);
}

/** Whether a backfill made this run. A rerun of it counts like any other rerun. */
export function isBackfilled(run: RunRecord): boolean {
  return run.spec.trigger?.backfill === true && isFired(run);
}

/** Returns the ID of a run's trigger, or '' if it has none. A rerun and a resumed run inherit it. */
export function triggerIdOf(run: RunRecord): string {
  const { requestKey, spec } = run;
  if (!isFired(run)) return spec.occasion?.trigger ?? '';
  return requestKey.slice(
    OCCASION_KEY_PREFIX.length,
    requestKey.indexOf('/', OCCASION_KEY_PREFIX.length),
  );
}

/** Whether a run waits for the earlier runs of its trigger. */
export function isQueued({ spec }: RunRecord): boolean {
  return (spec.occasion ?? spec.trigger)?.queued === true;
}

/** Whether a delivery arrived during a pause of its trigger, and its run waits for the resume. */
export function isKeptDelivery(run: RunRecord): boolean {
  return run.paused?.reason === sentence('triggerPaused') && run.startedAt === 0;
}

/**
 * Whether a run was created paused, after a restore (`src/features/triggers/core/holds.ts`) or as a
 * kept delivery, and has not been resumed. No other run waits for it, and a cancel skips its clean-up.
 */
export function isOnHold(state: CellState, run: RunRecord): boolean {
  if (isKeptDelivery(run)) return true;
  return (
    run.paused?.at === run.submittedAt &&
    run.startedAt === 0 &&
    isFired(run) &&
    state.tables.triggerHolds.rows.has(triggerIdOf(run)) &&
    !mutant(state.hooks, 'restored-run-blocks-trigger')
  );
}

/** Returns how many more runs of a trigger can be held. */
export function holdCapacity(state: CellState, id: string): number {
  const runs = state.tables.triggerHolds.rows.has(id) ? unfinishedRunsOf(state, id) : [];
  return HELD_RUNS_PER_TRIGGER_MAX - runs.filter((run) => isOnHold(state, run)).length;
}

/** Returns the unfinished runs of a trigger that count for `overlap`, oldest first. */
export function liveRunsOf(state: CellState, id: string): RunRecord[] {
  return unfinishedRunsOf(state, id).filter(
    (run) => !isOnHold(state, run) && !isBackfilled(run) && !isApprovalRun(run),
  );
}

/** Whether a run only asks if a fork's commit may run. Strangers cause these, so they block nothing. */
export function isApprovalRun({ spec }: RunRecord): boolean {
  return spec.occasion?.build?.role === 'approval';
}

export function approvalRunsOf(state: CellState, id: string): RunRecord[] {
  return unfinishedRunsOf(state, id).filter(isApprovalRun);
}

/** Returns the ref that a run of a followed repository builds. `overlap` applies within one ref. */
export function refOf({ spec }: RunRecord): string | undefined {
  return spec.occasion?.build?.revision.ref;
}

export function unfinishedRunsOf(state: CellState, id: string): RunRecord[] {
  return liveRunsWith(state, `trigger ${id}`);
}

/** Whether a run counts towards its trigger's limit. A backlog of jobs must not stop its webhooks. */
export function fillsTrigger(run: RunRecord): boolean {
  const isJob = run.spec.trigger?.kind === 'manual' && !isQueued(run) && refOf(run) === undefined;
  return !isJob;
}

/** The run that each queued run was last found to wait for, which saves a scan per claim. */
const lastAhead = new WeakMap<RunRecord, RunRecord>();

/** Returns a run of the same trigger that must end before `run` may start. */
export function queuedBehind(state: CellState, run: RunRecord): RunRecord | undefined {
  if (!isQueued(run) || run.startedAt !== 0) return undefined;
  if (state.held.has(run.number)) return undefined;
  const known = lastAhead.get(run);
  const blocks = ({ phase, number }: RunRecord): boolean =>
    !isRunFinal(phase) && !state.held.has(number) && !isInTransit(state, number);
  if (known !== undefined && blocks(known) && state.runs.get(known.number) === known) return known;
  const id = triggerIdOf(run);
  if (id === '' || mutant(state.hooks, 'trigger-queue-ignored')) return undefined;
  // With `overlap: skip`, a run that has passed a held one does not wait for it after its resume.
  const hasHold = state.tables.triggerHolds.rows.has(id);
  // A concurrency group orders its own runs. After a merge, a second order could contradict it.
  const ahead = liveRunsOf(state, id).findLast(
    (other) =>
      blocks(other) &&
      refOf(other) === refOf(run) &&
      (other.number < run.number || other.startedAt !== 0 || (hasHold && !isQueued(other))) &&
      (run.group === null || other.group !== run.group),
  );
  if (ahead !== undefined) lastAhead.set(run, ahead);
  return ahead;
}

/** Emits `runTurn` for the queued runs that the end of a run has unblocked. */
export function announceQueued(state: CellState, ended: RunRecord, events: CellEvent[]): void {
  const id = triggerIdOf(ended);
  if (!state.liveByLabel.has(`queued ${id}`)) return;
  for (const run of liveRunsOf(state, id))
    if (
      isQueued(run) &&
      run.startedAt === 0 &&
      !state.held.has(run.number) &&
      queuedBehind(state, run) === undefined
    )
      events.push({ type: 'runTurn', run: run.number, runId: run.runId, at: state.now });
}
