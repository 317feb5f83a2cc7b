/**
 * Decides between duplicate runs, which two sides of a partition created for one request. The run
 * that got further continues, and the other one is cancelled. See src/core/cell/merge/DESIGN.md.
 */
import { cancelledFor, hasEffects } from '../../state/accessors.ts';
import { cancelRun } from '../../rules/finish.ts';
import { mergeRunPauses } from './pauses.ts';
import { answeredRun, rememberRunOf } from '../../state/requests/requests.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../state/state.ts';
import { isCancelledAsDuplicate } from './duplicate-runs.ts';
import type { CellEvent } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';

/**
 * The progress ranks of duplicate runs. The duplicate with the lower rank is cancelled. If a user
 * cancelled one duplicate, the cancel applies to both.
 */
const ranks = {
  lost: 0,
  queued: 1,
  started: 2,
  failedWithEffects: 3,
  effects: 4,
  cancelled: 5,
  succeeded: 6,
} as const;

/**
 * Ranks a run by its progress.
 * @param duplicate Supplies the `effectful` flags, which a finished run no longer stores.
 */
function rankOf(state: CellState, run: RunRecord, duplicate: RunRecord): number {
  if (run.phase === 'succeeded') return ranks.succeeded;
  if (isCancelledAsDuplicate(state, run)) return ranks.lost;
  if (run.phase === 'failed')
    return hasEffects(run, duplicate.spec) ? ranks.failedWithEffects : ranks.lost;
  if (cancelledFor(run) !== undefined) return ranks.cancelled;
  if (hasEffects(run)) return ranks.effects;
  return run.startedAt === 0 ? ranks.queued : ranks.started;
}

/**
 * Compares a run with each of its duplicates, and cancels the one that made less progress.
 * @param run A run that was just imported, or that just succeeded through a merge. It loses a tie.
 */
export function settleDuplicates(state: CellState, run: RunRecord, events: CellEvent[]): void {
  for (const other of state.runs.values()) {
    if (other.requestKey !== run.requestKey || other === run) continue;
    const wins = rankOf(state, run, other) > rankOf(state, other, run);
    const [winner, loser] = wins ? [run, other] : [other, run];
    if (isRunFinal(loser.phase) || cancelledFor(loser) !== undefined) continue;
    if (rankOf(state, winner, loser) === ranks.lost) continue;
    const isUnwanted = rankOf(state, winner, loser) === ranks.cancelled;
    if (!isUnwanted && !isRunFinal(winner.phase)) mergeRunPauses(state, winner, loser, events);
    // Clean up only if a user cancelled the request. Otherwise a clean-up such as a rollback would
    // undo the work of the winning duplicate.
    const cleansUp = isUnwanted && loser.startedAt !== 0;
    const hadKey = answeredRun(state, run.requestKey) === loser;
    cancelRun(state, loser, sentence('duplicate', { run: winner.shortId }), events, cleansUp);
    if (hadKey) rememberRunOf(state, winner);
  }
}

/**
 * Passes a user's cancel on to the surviving duplicate. After an interrupted merge, a run that this
 * cell cancelled as a duplicate is still live in the other cell, where a user may cancel it.
 */
export function passOnCancel(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  if (!isCancelledAsDuplicate(state, own) || rankOf(state, other, own) !== ranks.cancelled) return;
  const reason = sentence('duplicateCancelled', { reason: cancelledFor(other)! });
  for (const run of state.runs.values()) {
    const isLive = !isRunFinal(run.phase) && cancelledFor(run) === undefined;
    if (isLive && run.requestKey === own.requestKey)
      cancelRun(state, run, reason, events, run.startedAt !== 0);
  }
}
