/** Compares the executions that a worker reports with its claims in the log. */
import { mayBeAssigned } from '../../../core/cell/streams/receivers.ts';
import type { Fence, NodeId } from '../../../core/lib/ids.ts';
import { childrenOf, openNeeds, specOf } from '../../../core/cell/state/accessors.ts';
import { isLeftToOthers } from '../../../core/cell/state/lineage/remote-executions.ts';
import { freeable } from '../../../core/cell/rules/executions/awaiting-copies.ts';
import { copiesWanted } from '../../../core/cell/state/files/copies.ts';
import { limitsOf } from '../../../core/cell/state/scheduling/permits.ts';
import { isExclusive } from '../../../core/cell/spec/policy.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../../../core/cell/state/state.ts';
import type { RunningClaim } from '../../../core/cell/spec/types.ts';
import { hasDependents } from '../../../core/plan/ahead/short-modules.ts';
import type { WorkMessage } from '../../../protocol/messages.ts';
import type { SoftSession } from './leader-sessions.ts';
import type { QueuedStart } from '../../../core/cell/spec/commands.ts';
import { wasQueued } from '../../../core/cell/state/scheduling/queued-ahead.ts';

type Keepalive = Extract<WorkMessage, { type: 'keepalive' }>;

export interface Reconciled {
  /**
   * Claims that the worker does not have and that must be resent, because the message was lost or
   * the previous leader failed before sending it.
   */
  readonly assign: ReadonlyArray<{ readonly module: ModuleRecord; readonly fence: Fence }>;
  /**
   * Claims that the worker does not have and that cannot start, because a dependency is being
   * rebuilt or another cell may be running the module.
   */
  readonly late: readonly RunningClaim[];
  /**
   * Late claims of exclusive modules. An earlier `assign` may still reach the worker, so they last
   * until it declines them.
   */
  readonly recall: readonly ModuleRecord[];
  /** Executions that the worker should stop. */
  readonly stop: readonly Fence[];
}

/**
 * Compares a worker's keepalive with its claims in the log.
 * @param before Claims sent after this time (monotonic ms) may still be in transit.
 */
export function reconcile(
  state: CellState,
  session: SoftSession,
  { running, awaitingCopies }: Pick<Keepalive, 'running' | 'awaitingCopies'>,
  before: number,
): Reconciled {
  const record = state.sessions.get(session.id);
  if (record === undefined) return { assign: [], late: [], recall: [], stop: [] };
  const reported = new Set(running.map((claim) => claim.fence));
  const stop: Fence[] = [];
  for (const { run, module, fence } of running) {
    if (record.claims.has(fence)) continue;
    const current = state.runs.get(run)?.modules[module];
    if (current === undefined || current.finishedAt !== 0) stop.push(fence);
    // An execution that lost its claim normally continues, because it may still deliver a valid
    // result. An exclusive module must never run twice concurrently, so its execution is stopped.
    // The exception is an execution that only awaits replication and whose module has not been
    // reassigned.
    else if (
      isExclusive(specOf(current)) &&
      (current.fence !== fence || !awaitingCopies.includes(fence))
    )
      stop.push(fence);
  }
  // Resend the stop request, because the worker may have missed it. The worker acknowledges the
  // request even for an unknown execution, which releases the limits and mutexes that the execution
  // held.
  for (const ending of state.ending.values())
    if (ending.session === session.id && !reported.has(ending.fence)) stop.push(ending.fence);
  for (const [fence, sentAt] of session.assigned)
    if (!record.claims.has(fence) || (sentAt < before && reported.has(fence)))
      session.assigned.delete(fence);
  const assign: Array<{ module: ModuleRecord; fence: Fence }> = [];
  const late: RunningClaim[] = [];
  const recall: ModuleRecord[] = [];
  for (const [fence, module] of record.claims) {
    if (reported.has(fence) || (session.assigned.get(fence) ?? -Infinity) > before) continue;
    if (mayBeAssigned(module) && !isLeftToOthers(state, module)) assign.push({ module, fence });
    else if (isExclusive(specOf(module))) recall.push(module);
    else late.push({ run: module.run.number, module: module.index, fence });
  }
  return { assign, late, recall, stop };
}

/**
 * Returns the worker's claims whose resources can be freed because they are only waiting for
 * replication. Claims that need no second copy are skipped, since they are about to end.
 * @param exited The claims whose results wait for a stop signal, which are freed in the same way.
 */
export function waitingForCopies(
  state: CellState,
  session: SoftSession,
  awaitingCopies: readonly Fence[],
  exited: readonly Fence[] = [],
): Fence[] {
  const record = state.sessions.get(session.id);
  if (record === undefined || awaitingCopies.length + exited.length === 0) return [];
  const waiting = awaitingCopies.filter((fence) => {
    const module = record.claims.get(fence);
    return (
      module !== undefined && copiesWanted(module.run.spec, module.template, record.nodeId) > 1
    );
  });
  const idle = exited.filter((fence) => {
    const module = record.claims.get(fence);
    return (
      module !== undefined && !keepsPermits(module) && !mayUnblockDependent(module, exited.length)
    );
  });
  return freeable(state, record, [...waiting, ...idle]);
}

/** A `committing` command would release the permits too, before the outputs have been collected. */
function keepsPermits(module: ModuleRecord): boolean {
  return isExclusive(specOf(module)) && limitsOf(module).length > 0;
}

/**
 * Whether a dependent may wait only for results that are on their way. The slot is kept for it, since
 * work of any priority and length could otherwise overtake each step of a chain.
 * @param exitedCount The number of results that wait on the module's node.
 */
function mayUnblockDependent(module: ModuleRecord, exitedCount: number): boolean {
  if (!hasDependents(module)) return false;
  const { run, template } = module;
  return childrenOf(run, template).some(
    (child) => openNeeds(child) <= exitedCount + run.awaitingCopies,
  );
}

/** Returns the queued claims that a keepalive shows to have started, whose report may be lost. */
export function startedClaims(
  state: CellState,
  session: SoftSession,
  { running, queued = [] }: Pick<Keepalive, 'running' | 'queued'>,
): QueuedStart[] {
  const claims = state.sessions.get(session.id)?.claims;
  const waiting = new Set(queued);
  return running.flatMap((claim) => {
    const module = waiting.has(claim.fence) ? undefined : claims?.get(claim.fence);
    return module !== undefined && wasQueued(module) ? { ...claim, agoMs: 0 } : [];
  });
}

/** Whether this fence was assigned to a node other than `from`. */
export function belongsToAnotherNode(
  state: CellState,
  from: NodeId,
  { run, module, fence }: RunningClaim,
): boolean {
  const record = moduleAt(state, run, module);
  if (record === undefined || record.finishedAt !== 0) return false;
  return (
    (record.fence === fence && record.nodeId !== from) ||
    (record.hedge?.fence === fence && record.hedge.nodeId !== from)
  );
}
