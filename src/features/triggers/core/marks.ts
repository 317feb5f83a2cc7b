/** Records when a trigger's problems were dismissed, and how many deliveries had a bad signature. */
import { REJECTIONS_MAX, type TriggerMark } from '../../../records/automation/trigger-problems.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, rejected, type Applied } from '../../../core/cell/spec/reply.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { copiesAt } from '../../../core/cell/tables/combined.ts';
import { storeLatest } from '../../../core/cell/tables/latest.ts';
import { closeAlerts } from './alerts.ts';
import { triggerRow } from '../../../core/cell/occasions/rows.ts';

/** Returns when a user last dismissed a trigger's problems, or 0. */
export function dismissedAt(state: CellState, id: string): number {
  return copiesAt(state, 'triggerMarks', `${id}/dismissed`)[0]?.at ?? 0;
}

/** Returns the deliveries with a bad signature since the last valid one, if there were any. */
export function rejectionsOf(state: CellState, id: string): TriggerMark | undefined {
  const [mark] = copiesAt(state, 'triggerMarks', `${id}/rejected`);
  return mark?.count === 0 ? undefined : mark;
}

/** Applies the log command `triggerMark`. */
export function markTrigger(state: CellState, command: CommandOf<'triggerMark'>): Applied {
  const { name, row: id, mark, wall } = command;
  if (triggerRow(state, name, id) === undefined)
    return rejected('REQUEST_INVALID', `trigger ${name} was removed`);
  const count = rejectionsOf(state, id)?.count ?? 0;
  if (mark === 'dismissed') dismiss(state, id, wall);
  else if (mark === 'verified') clearRejections(state, id, wall);
  else if (count < REJECTIONS_MAX)
    storeLatest(state, 'triggerMarks', `${id}/rejected`, { count: count + 1, at: wall }, wall);
  return { reply: ok, events: [] };
}

/** Ends the problems that lie in a trigger's past, and restarts the period of its `expect`. */
export function dismiss(state: CellState, id: string, wall: number): void {
  storeLatest(state, 'triggerMarks', `${id}/dismissed`, { count: 0, at: wall }, wall);
  clearRejections(state, id, wall);
  closeAlerts(state, id, wall, ['missed', 'replaced', 'overdue']);
}

function clearRejections(state: CellState, id: string, wall: number): void {
  if (rejectionsOf(state, id) === undefined) return;
  storeLatest(state, 'triggerMarks', `${id}/rejected`, { count: 0, at: wall }, wall);
  closeAlerts(state, id, wall, ['bad-signatures']);
}
