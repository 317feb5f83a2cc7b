/**
 * The log command `backfillStep`, which counts the runs of a backfill that have ended and starts at
 * most one more. It carries no decision, so any leader may propose it any number of times.
 */
import type { Backfill } from '../../../../records/automation/backfill.ts';
import { OCCASION_LENGTH_MAX } from '../../../../records/automation/trigger-limits.ts';
import { mutant } from '../../../../core/lib/mutants.ts';
import { recordRerun } from '../../../../core/cell/rules/requests/reruns.ts';
import type { CommandOf } from '../../../../core/cell/spec/commands.ts';
import { ok, type Applied } from '../../../../core/cell/spec/reply.ts';
import type { CellEvent } from '../../../../core/cell/spec/types.ts';
import { clip } from '../../../../core/cell/state/mutate.ts';
import { runsOfKey } from '../../../../core/cell/state/requests/duplicates.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../../core/cell/state/state.ts';
import { findTombstone } from '../../../../core/cell/state/lineage/tombstones.ts';
import { isCompiledEachRun, start } from '../fire.ts';
import { heldUntil } from '../holds.ts';
import {
  leavesSchedules,
  triggerRow,
  triggerValueOf,
} from '../../../../core/cell/occasions/rows.ts';
import { actionFor, type TimeAction } from './action.ts';
import { isKeyUsed, occasionOfTime, scheduledRunsOf, timeKey, timeStatuses } from './statuses.ts';
import { backfillOf, backfillsOf, nextTimeOf, storeBackfill } from './rows.ts';
import { firstAfter, seriesOf, timesOf } from '../occasions/series.ts';

/** The most times that one step skips, which keeps it to a few milliseconds. */
const SKIPS_PER_STEP_MAX = 200;

type Step = CommandOf<'backfillStep'>;

/** Whether a step has anything to do. */
export function isStepDue(state: CellState, id: string, backfill: Backfill): boolean {
  return hasUncounted(state, backfill) || mayStart(state, id, backfill);
}

/** Whether a run of the backfill has ended since its last step. */
export function hasUncounted(state: CellState, backfill: Backfill): boolean {
  return backfill.open.some((time) => hasEnded(state, backfill, time));
}

export function stepBackfill(state: CellState, command: Step): Applied {
  const { id } = command;
  const events: CellEvent[] = [];
  const before = backfillOf(state, id);
  if (before === undefined) return { reply: ok, events };
  const counted = withResults(state, before);
  const after = mayStart(state, id, counted) ? startNext(state, counted, command, events) : counted;
  if (after !== before) storeBackfill(state, id, after);
  return { reply: ok, events };
}

export function hasSucceeded(state: CellState, { row, round }: Backfill, time: number): boolean {
  return runsOfKey(state, timeKey(row, time, round)).some(({ phase }) => phase === 'succeeded');
}

function hasEnded(state: CellState, { row, round }: Backfill, time: number): boolean {
  const key = timeKey(row, time, round);
  const runs = runsOfKey(state, key);
  if (runs.length > 0) return runs.every(({ phase }) => isRunFinal(phase));
  // A merge sends the tables before the runs.
  return state.lineage.divergedCells.size === 0 || findTombstone(state, key) !== undefined;
}

/** A run that is gone before it was counted is not known to have succeeded, so it counts as failed. */
function withResults(state: CellState, backfill: Backfill): Backfill {
  const ended = backfill.open.filter((time) => hasEnded(state, backfill, time));
  if (ended.length === 0) return backfill;
  const failed = ended.filter((time) => !hasSucceeded(state, backfill, time));
  return {
    ...backfill,
    open: backfill.open.filter((time) => !ended.includes(time)),
    failed: withTimes(backfill.failed, failed),
  };
}

/** A merge can leave a trigger with several backfills. They share the bound, and the oldest is first. */
export function mayStart(state: CellState, id: string, backfill: Backfill): boolean {
  if (nextTimeOf(backfill) === undefined || leavesSchedules(state)) return false;
  const all = backfillsOf(state, backfill.row).map((one) =>
    one.id === id ? backfill : one.backfill,
  );
  const open = all.reduce((sum, one) => sum + one.open.length, 0);
  if (open >= backfill.request.parallel && !mutant(state.hooks, 'backfill-unbounded')) return false;
  return all.find((one) => nextTimeOf(one) !== undefined) === backfill;
}

function startNext(
  state: CellState,
  backfill: Backfill,
  { legacyKeys, compiled }: Step,
  events: CellEvent[],
): Backfill {
  const { name, row: id, request, round } = backfill;
  const row = triggerRow(state, name, id)!;
  const [version] = row.versions;
  // The restored row has forgotten which of its times ran after the backup.
  if (heldUntil(state, id) > backfill.heldUntil) return { ...backfill, stopped: 'restored' };
  // Without a schedule, the stored run may have placeholders for its parameters.
  if (triggerValueOf(version).on.schedule.length === 0)
    return { ...backfill, stopped: 'unscheduled' };

  const statusOf = timeStatuses(state, id);
  // After a merge, a backfill of the other side may have repeated a time in the same round.
  const actionAt = (time: number): TimeAction =>
    isKeyUsed(state, timeKey(id, time, round)) ? 'skip' : actionFor(statusOf(time), request);
  const skipped: number[] = [];
  let time = nextTimeOf(backfill);
  while (time !== undefined && actionAt(time) === 'skip' && skipped.length < SKIPS_PER_STEP_MAX) {
    skipped.push(time);
    time = firstAfter(request.times, time);
  }
  if (time === undefined || skipped.length > 0) {
    const startedUpTo = skipped.at(-1)!;
    return { ...backfill, startedUpTo, skipped: withTimes(backfill.skipped, skipped), problem: '' };
  }
  if (actionAt(time) === 'ask') return { ...backfill, stopped: 'unknown' };
  const own = compiled?.version === version.id ? compiled : undefined;
  if (own === undefined && isCompiledEachRun(row)) return backfill;

  const { reply, events: caused } = start(state, row, {
    type: 'fire',
    now: state.now,
    wall: state.now,
    name,
    row: id,
    version: version.id,
    kind: 'schedule',
    occasion: occasionOfTime(time, round),
    spec: '',
    ...own,
    isBackfill: true,
    ...(legacyKeys && { legacyKeys }),
  });
  events.push(...caused);
  if (reply.type === 'skipped')
    return { ...backfill, problem: clip(reply.detail || reply.reason, OCCASION_LENGTH_MAX) };
  if (reply.type === 'run' && round > 0)
    replaceFailed(state, id, state.runs.get(reply.run)!, events);
  return { ...backfill, startedUpTo: time, open: [...backfill.open, time], problem: '' };
}

/** Like a rerun, the run replaces the failed ones, which another side of a partition may continue. */
function replaceFailed(state: CellState, id: string, run: RunRecord, events: CellEvent[]): void {
  for (const before of scheduledRunsOf(state, id))
    if (before.spec.trigger!.time === run.spec.trigger!.time)
      recordRerun(state, run, events, 'backfill', before);
}

function withTimes(set: Backfill['failed'], added: readonly number[]): Backfill['failed'] {
  return added.length === 0 ? set : seriesOf([...timesOf(set), ...added]);
}
