/**
 * The log command `backfillStep`, which counts the runs of a backfill that have ended and starts at
 * most one more. It carries no decision, so any leader may propose it any number of times.
 */
import type { Backfill } from '../../../../records/automation/backfill.ts';
import { OCCASION_LENGTH_MAX } from '../../../../records/automation/trigger-limits.ts';
import { mutant } from '../../../lib/mutants.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { ok, type Applied } from '../../spec/reply.ts';
import type { CellEvent } from '../../spec/types.ts';
import { clip } from '../../state/mutate.ts';
import { runsOfKey } from '../../state/requests/duplicates.ts';
import { isRunFinal, type CellState } from '../../state/state.ts';
import { findTombstone } from '../../state/tombstones.ts';
import { start } from '../fire.ts';
import { heldUntil } from '../holds.ts';
import { leavesSchedules, triggerRow, triggerValueOf } from '../../occasions/rows.ts';
import { timeKey, timeStatuses } from './ran-times.ts';
import { backfillOf, backfillsOf, nextTimeOf, storeBackfill } from './rows.ts';
import { firstAfter, seriesOf, timesOf } from './series.ts';

/** The most times that one step skips, which keeps it to a few milliseconds. */
const SKIPS_PER_STEP_MAX = 200;

type Step = CommandOf<'backfillStep'>;

/** Whether a step has anything to do. */
export function isStepDue(state: CellState, id: string, backfill: Backfill): boolean {
  return (
    backfill.open.some((time) => hasEnded(state, backfill, time)) || mayStart(state, id, backfill)
  );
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

export function hasSucceeded(state: CellState, { row }: Backfill, time: number): boolean {
  return runsOfKey(state, timeKey(row, time)).some(({ phase }) => phase === 'succeeded');
}

function hasEnded(state: CellState, { row }: Backfill, time: number): boolean {
  const key = timeKey(row, time);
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
function mayStart(state: CellState, id: string, backfill: Backfill): boolean {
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
  { legacyKeys }: Step,
  events: CellEvent[],
): Backfill {
  const { name, row: id } = backfill;
  const row = triggerRow(state, name, id)!;
  const [version] = row.versions;
  // The restored row has forgotten which of its times ran after the backup.
  if (heldUntil(state, id) > backfill.heldUntil) return { ...backfill, stopped: 'restored' };
  // Without a schedule, the stored run may have placeholders for its parameters.
  if (triggerValueOf(version).on.schedule.length === 0)
    return { ...backfill, stopped: 'unscheduled' };

  const statusOf = timeStatuses(state, id);
  const skipped: number[] = [];
  let time = nextTimeOf(backfill);
  while (time !== undefined && statusOf(time) === 'ran' && skipped.length < SKIPS_PER_STEP_MAX) {
    skipped.push(time);
    time = firstAfter(backfill.request.times, time);
  }
  if (time === undefined || skipped.length > 0) {
    const startedUpTo = skipped.at(-1)!;
    return { ...backfill, startedUpTo, skipped: withTimes(backfill.skipped, skipped), problem: '' };
  }

  const trigger = {
    name,
    row: id,
    version: version.id,
    spec: '',
    ...(legacyKeys && { legacyKeys }),
  };
  const occasion = {
    kind: 'schedule',
    occasion: String(time),
    now: state.now,
    wall: state.now,
  } as const;
  const { reply, events: caused } = start(
    state,
    row,
    { type: 'fire', ...trigger, ...occasion },
    true,
  );
  events.push(...caused);
  if (reply.type === 'skipped')
    return { ...backfill, problem: clip(reply.detail || reply.reason, OCCASION_LENGTH_MAX) };
  return { ...backfill, startedUpTo: time, open: [...backfill.open, time], problem: '' };
}

function withTimes(set: Backfill['failed'], added: readonly number[]): Backfill['failed'] {
  return added.length === 0 ? set : seriesOf([...timesOf(set), ...added]);
}
