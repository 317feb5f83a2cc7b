/** How long a leader waits for the leases of lost nodes, and whether it has to. */
import { isExclusive } from '../../core/cell/spec/policy.ts';
import { specOf } from '../../core/cell/state/accessors.ts';
import type { DivergedCell } from '../../core/cell/state/lineage/lineage-state.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { longestFenceMs } from '../../core/cell/tables/fence-timeout.ts';
import type { SessionId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';

/** The ratio of a session's time to its lease's, which all profiles have. It covers clock drift. */
export const WAIT_PER_LEASE = 1.25;

/** Returns the time after its last contact by which a node has killed its exclusive modules. */
export function fenceWaitMs({ init, timing }: NodeContext, state: CellState): number {
  const longestMs = mutant(init, 'fence-timeout-not-awaited') ? 0 : longestFenceMs(state);
  return Math.max(timing.sessionTtlMs, WAIT_PER_LEASE * longestMs);
}

/** Whether a session has a claim of an exclusive module, or one that is still being stopped. */
export function sessionNeedsLease(state: CellState, id: SessionId): boolean {
  const claims = [...(state.sessions.get(id)?.claims.values() ?? [])];
  return (
    claims.some((module) => isExclusive(specOf(module))) ||
    [...state.ending.values()].some(({ session }) => session === id)
  );
}

/** Whether a diverged cell may be running an exclusive module that this cell could start. */
export function cellNeedsLease(state: CellState, { exclusive, imports }: DivergedCell): boolean {
  if (exclusive || imports === undefined) return true;
  return [...imports.runs].some((run) => state.runs.get(run)?.spec.modules.some(isExclusive));
}
