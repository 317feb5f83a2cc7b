/**
 * Claims that a node brings along from a cell that was taken in (PROTOCOL §7). Its runs have other numbers here, so the node asks
 * where they are; then it names them in its session, as every node does that comes back.
 */
import type { Fence, NodeId } from '../../lib/ids.ts';
import { findRun, specOf } from '../state/accessors.ts';
import { aheadOf } from '../state/groups.ts';
import { editModule } from '../state/mutate.ts';
import { modulePolicy } from '../spec/policy.ts';
import { hasFreeSeat } from '../state/permits.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import type { RunningClaim } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';

/** From the last word of a cell until its nodes have sessions here; it takes half a second where all is well. */
const CARRIED_WAIT_MS = 5000;

export interface CarriedClaim {
  readonly runId: string;
  readonly fence: Fence;
}

export interface PlacedClaim extends RunningClaim {
  readonly generation: number;
}

/** Those that may go on, as they are called here. */
export function placeClaims(
  state: CellState,
  node: NodeId,
  claims: readonly CarriedClaim[],
): PlacedClaim[] {
  const placed: PlacedClaim[] = [];
  for (const [runId, ofRun] of Map.groupBy(claims, (claim) => claim.runId)) {
    const run = findRun(state, runId);
    if (run === undefined || !mayGoOn(state, run)) continue;
    const fences = new Set(ofRun.map(({ fence }) => fence));
    for (const module of run.modules) {
      const { index, fence, generation, nodeId } = module;
      if (nodeId === node && fences.has(fence) && isLeftOpen(module) && mayTake(state, module))
        placed.push({ run: run.number, module: index, fence, generation });
    }
  }
  return placed;
}

/** Of two runs of a group that were under way in two clusters, the later one stops. */
function mayGoOn(state: CellState, run: RunRecord): boolean {
  return run.shared && aheadOf(state, run) === undefined;
}

/** It was claimed, nobody has heard of the end of that execution, and nobody has claimed it since. */
export function isLeftOpen({ phase, session, fence, countedFence }: ModuleRecord): boolean {
  return !isFinal(phase) && session === 0 && fence !== 0 && fence !== countedFence;
}

/** It was under way when its cell last told of it. */
export function isUnderWay(module: ModuleRecord): boolean {
  return isLeftOpen(module) && module.lostFence !== module.fence;
}

/** Nobody else is given it until its node has had the time to come over. */
export function awaitCarrier(state: CellState, module: ModuleRecord): void {
  const writable = editModule(state, module);
  writable.notBefore = state.now + CARRIED_WAIT_MS;
  writable.note = sentence('awaitingMergedNode');
}

/** Whether its last claim can live again: nobody has its seats, nor has a claim of another cell the same fence. */
export function mayTake(state: CellState, module: ModuleRecord): boolean {
  const { limits } = modulePolicy(specOf(module));
  return limits.every((limit) => hasFreeSeat(state, limit)) && !isFenceTaken(state, module.fence);
}

function isFenceTaken({ kin, sessions, ending }: CellState, fence: Fence): boolean {
  // Runs of other cells have homes; within one history no fence is given twice.
  if (kin.homes.size === 0 && kin.former.length === 0) return false;
  return ending.has(fence) || [...sessions.values()].some(({ claims }) => claims.has(fence));
}
