/**
 * Decides between duplicate runs, which two sides of a partition made of one request. The run that
 * got further continues, and the other one is cancelled (PROTOCOL §7).
 */
import { mutant } from '../../lib/mutants.ts';
import { cancelledFor, hasEffects } from '../accessors.ts';
import { cancelRun } from '../finish.ts';
import { mergeRunPauses } from '../pause.ts';
import { answeredRun, rememberRunOf } from '../requests.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state.ts';
import { hasGivenWay, TWIN_REASON } from '../twins.ts';
import type { CellEvent } from '../types.ts';

/** A run of a lower rank gives way to its duplicate. A user's cancel applies to both. */
const ranks = { lost: 0, queued: 1, started: 2, effects: 3, cancelled: 4, succeeded: 5 } as const;

function rankOf(state: CellState, run: RunRecord): number {
  if (run.phase === 'succeeded') return ranks.succeeded;
  if (run.phase === 'failed' || hasGivenWay(state, run)) return ranks.lost;
  if (cancelledFor(run) !== undefined) return ranks.cancelled;
  if (hasEffects(run)) return ranks.effects;
  return run.startedAt === 0 ? ranks.queued : ranks.started;
}

/** @param run has just been imported, or a merge has just made it succeed. It loses a tie. */
export function settleDuplicates(state: CellState, run: RunRecord, events: CellEvent[]): void {
  for (const other of state.runs.values()) {
    if (other.requestKey !== run.requestKey || other === run) continue;
    const wins =
      rankOf(state, run) > rankOf(state, other) && !mutant(state.hooks, 'live-duplicate-continues');
    const [winner, loser] = wins ? [run, other] : [other, run];
    if (isRunFinal(loser.phase) || cancelledFor(loser) !== undefined) continue;
    if (rankOf(state, winner) === ranks.lost) continue;
    const isUnwanted = rankOf(state, winner) === ranks.cancelled;
    if (!isUnwanted && !isRunFinal(winner.phase)) mergeRunPauses(state, winner, loser, events);
    // A clean-up such as a rollback would undo the work of a duplicate that is still wanted.
    const cleansUp = isUnwanted && loser.startedAt !== 0;
    const hadKey = answeredRun(state, run.requestKey) === loser;
    cancelRun(state, loser, `${TWIN_REASON} ${winner.shortId}`, events, cleansUp);
    if (hadKey) rememberRunOf(state, winner);
  }
}
