/**
 * Handles carried claims: executions that a node started in another cell and keeps running after
 * that cell has merged into this one. The runs have different numbers here, so the node first
 * requests the new numbers. It then lists the claims when it opens its session, like any
 * reconnecting node. See src/core/cell/merge/DESIGN.md.
 */
import type { Fence, NodeId } from '../../../lib/ids.ts';
import { findRun, specOf } from '../../state/accessors.ts';
import { aheadOf } from '../../state/scheduling/groups.ts';
import { editModule } from '../../state/mutate.ts';
import { modulePolicy } from '../../spec/policy.ts';
import { hasFreePermit } from '../../state/scheduling/permits.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../../state/state.ts';
import type { RunningClaim } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { workerIdOf } from '../../../lib/worker-ids.ts';
import { workerOf } from '../../../../features/http-workers/core/registrations.ts';

/**
 * How long a module that was running during a merge stays reserved, so that its node can open a
 * session in this cell. Opening the session normally takes half a second.
 */
const CARRIED_WAIT_MS = 5000;

export interface CarriedClaim {
  readonly runId: string;
  readonly fence: Fence;
}

export interface PlacedClaim extends RunningClaim {
  readonly generation: number;
}

/** Returns the carried claims that may continue, with their run and module numbers in this cell. */
export function placeClaims(
  state: CellState,
  node: NodeId,
  claims: readonly CarriedClaim[],
): PlacedClaim[] {
  const placed: PlacedClaim[] = [];
  for (const [runId, ofRun] of Map.groupBy(claims, (claim) => claim.runId)) {
    const run = findRun(state, runId);
    if (run === undefined || !mayContinue(state, run)) continue;
    const fences = new Set(ofRun.map(({ fence }) => fence));
    for (const module of run.modules) {
      const { index, fence, generation, nodeId } = module;
      if (nodeId !== node || !fences.has(fence)) continue;
      // The node's session from before a takeover may not have expired yet.
      const isStillHeld = module.session !== 0;
      if (isStillHeld || (isLeftOpen(module) && mayTake(state, module)))
        placed.push({ run: run.number, module: index, fence, generation });
    }
  }
  return placed;
}

/**
 * Whether a run's executions from before a merge may continue. If two runs of a concurrency group
 * started on different sides of a partition, the later run stops.
 */
function mayContinue(state: CellState, run: RunRecord): boolean {
  return run.shared && aheadOf(state, run) === undefined;
}

/**
 * Whether a module's last execution may still be running without a session: it has not reported a
 * result, and no new claim has replaced it.
 */
export function isLeftOpen({ phase, session, fence, countedFence }: ModuleRecord): boolean {
  return !isFinal(phase) && session === 0 && fence !== 0 && fence !== countedFence;
}

/** Whether an imported module was still running when its source cell sent the run. */
export function wasRunning(module: ModuleRecord): boolean {
  return isLeftOpen(module) && module.lostFence !== module.fence;
}

/**
 * Delays new claims of a module until the node that is running it has had time to join this cell,
 * or its HTTP worker has had time to report.
 */
export function reserveForNode(state: CellState, module: ModuleRecord): void {
  const writable = editModule(state, module);
  const worker = workerIdOf(module.nodeId);
  if (worker === undefined) {
    writable.notBefore = state.now + CARRIED_WAIT_MS;
    writable.note = sentence('awaitingMergedNode');
    return;
  }
  // Tables are merged before runs, so an unknown worker was removed and its result would be refused.
  const registration = workerOf(state, worker);
  const hasEnded = module.past.some(({ fence, end }) => fence === module.fence && end !== 'lost');
  if (registration === undefined || hasEnded) return;
  writable.notBefore = state.now + registration.silenceMs;
  writable.note = sentence('awaitingWorker', { worker });
}

/**
 * Whether a module's last claim can be reinstated: its run is not held, its limits have free
 * permits, and no claim from another cell has the same fence.
 */
export function mayTake(state: CellState, module: ModuleRecord): boolean {
  if (state.held.has(module.run.number)) return false;
  const { limits } = modulePolicy(specOf(module));
  return limits.every((limit) => hasFreePermit(state, limit)) && !isFenceTaken(state, module.fence);
}

function isFenceTaken(
  { lineage, sessions, workerSession, ending }: CellState,
  fence: Fence,
): boolean {
  // Fences are unique within one cell's history, so only a cell that has merged or has a
  // predecessor can have a collision.
  if (lineage.origins.size === 0 && lineage.former.length === 0) return false;
  return (
    ending.has(fence) ||
    [...sessions.values(), workerSession].some(({ claims }) => claims.has(fence))
  );
}
