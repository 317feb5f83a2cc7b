/**
 * Keeps the deliveries of a paused trigger as paused runs, and releases them when no pause is left.
 * See src/features/triggers/DESIGN.md.
 */
import { isNewerPush, isSameRef } from '../../../core/cell/occasions/replacement.ts';
import { isTriggerPaused } from '../../../core/cell/occasions/rows.ts';
import { cancelRun } from '../../../core/cell/rules/endings/stop-run.ts';
import { pauseOnce, runPause } from '../../../core/cell/rules/pause.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import {
  fillsTrigger,
  isKeptDelivery,
  liveRunsOf,
  triggerIdOf,
  unfinishedRunsOf,
} from '../../../core/cell/state/trigger-runs.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { PushedRef } from '../../../records/automation/trigger.ts';

export function keepsDeliveries({ level, hooks }: CellState): boolean {
  return supports(level, 'keptDeliveries') && !mutant(hooks, 'paused-delivery-dropped');
}

/** Counts the unfinished runs of a paused trigger, except for the kept one that `push` replaces. */
export function countBesideKept(state: CellState, trigger: string, push?: PushedRef): number {
  const kept = keptDeliveriesOf(state, trigger).filter(
    ({ spec: { isDeliveredPush, occasion } }) =>
      push === undefined || isDeliveredPush !== true || !isSameRef(occasion!.subject, push),
  );
  return kept.length + liveRunsOf(state, trigger).filter(fillsTrigger).length;
}

function keptDeliveriesOf(state: CellState, trigger: string): RunRecord[] {
  return unfinishedRunsOf(state, trigger).filter(isKeptDelivery);
}

/** Pauses the new run of a delivery. A push replaces the kept pushes of its ref. */
export function keepDelivery(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const reason = sentence('replacedByTrigger', { run: run.shortId });
  for (const earlier of keptDeliveriesOf(state, triggerIdOf(run)))
    if (isNewerPush(run, earlier)) cancelRun(state, earlier, reason, events, false, 'replaced');
  const cause = `delivery ${state.cellId} ${state.appliedIndex}`;
  pauseOnce(state, run, cause, sentence('triggerPaused'), events);
}

/** Resumes, oldest first, those of the runs that wait for a pause which their trigger no longer has. */
export function releaseDeliveries(
  state: CellState,
  runs: Iterable<RunRecord>,
  events: CellEvent[],
): void {
  if (!supports(state.level, 'keptDeliveries')) return;
  const reasons = [sentence('triggerPaused'), sentence('triggerPausedElsewhere')];
  const released = [...runs]
    .filter(({ paused }) => paused !== null && reasons.includes(paused.reason))
    .filter((run) => !isTriggerPaused(state, triggerIdOf(run)))
    .sort((a, b) => a.submittedAt - b.submittedAt);
  for (const { number } of released) {
    const resume = { now: state.now, run: number, on: false, reason: '' };
    events.push(...runPause(state, { type: 'runPause', ...resume }).events);
  }
}
