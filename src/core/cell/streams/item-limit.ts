/**
 * Lets an item of a streaming run that keeps filling disks run alone, so that it fails only if the
 * other items and their results are not the cause. Only the leader runs this.
 */
import { EXHAUSTED_MAX } from '../spec/limits.ts';
import { requeued } from '../state/module-filter.ts';
import { hasNoteCode } from '../state/notes/note-codes.ts';
import { enforcedRequirement, sessionFits } from '../state/scheduling/node-capacity.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { hasReceiver } from './receivers.ts';

/** Returns the value that `itemsMax` should have, which is 0 if the run needs no limit. */
export function itemLimit(state: CellState, run: RunRecord): number {
  const items = run.streams ? requeued.modulesOf(run, isOftenExhausted) : [];
  return items.some((item) => needsAllSpace(state, item)) ? 1 : 0;
}

function isOftenExhausted(item: ModuleRecord): boolean {
  if (item.executions.length < EXHAUSTED_MAX - 1 || isFinal(item.phase)) return false;
  const exhausted = item.executions.filter(({ code }) => code === 'NODE_EXHAUSTED');
  return exhausted.length >= EXHAUSTED_MAX - 1 && hasReceiver(item);
}

/** Whether such an item last lacked disk space and could start, or already runs alone. */
function needsAllSpace(state: CellState, item: ModuleRecord): boolean {
  const { run, phase, requirement } = item;
  if (phase === 'claimed') return run.itemsMax === 1;
  if (!hasNoteCode(item, 'noSpace')) return false;
  return [...state.sessions.values()].some(
    (session) =>
      !state.drained.has(session.nodeId) &&
      sessionFits(session, enforcedRequirement(state, requirement)),
  );
}
