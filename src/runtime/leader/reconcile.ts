/** Compares the claims that a worker says it has with those that it has by the log. */
import type { Fence, NodeId } from '../../core/lib/ids.ts';
import { openNeeds, specOf } from '../../core/cell/state/accessors.ts';
import { isLeftToOthers } from '../../core/cell/state/remote-executions.ts';
import { freeable } from '../../core/cell/rules/awaiting-copies.ts';
import { copiesWanted } from '../../core/cell/state/copies.ts';
import { isExclusive } from '../../core/cell/spec/policy.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../../core/cell/state/state.ts';
import type { RunningClaim } from '../../core/cell/spec/types.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { SoftSession } from './leader-sessions.ts';

type Keepalive = Extract<WorkMessage, { type: 'keepalive' }>;

export interface Reconciled {
  /**
   * Claims that the worker does not know of, and that have to be sent again: the Assign was lost,
   * or the leader died before it sent one.
   */
  readonly assign: ReadonlyArray<{ readonly module: ModuleRecord; readonly fence: Fence }>;
  /**
   * Claims that the worker does not know of and that cannot begin: something that they need is being
   * made again, or another cell may execute them.
   */
  readonly late: readonly RunningClaim[];
  /** Executions that the worker should stop. */
  readonly stop: readonly Fence[];
}

/** @param before a claim that was sent after this moment (monotonic ms) may still be on its way. */
export function reconcile(
  state: CellState,
  session: SoftSession,
  { running, awaitingCopies }: Pick<Keepalive, 'running' | 'awaitingCopies'>,
  before: number,
): Reconciled {
  const record = state.sessions.get(session.id);
  if (record === undefined) return { assign: [], late: [], stop: [] };
  const reported = new Set(running.map((claim) => claim.fence));
  const stop: Fence[] = [];
  for (const { run, module, fence } of running) {
    if (record.claims.has(fence)) continue;
    const current = state.runs.get(run)?.modules[module];
    if (current === undefined || current.finishedAt !== 0) stop.push(fence);
    // An execution whose claim was lost may still deliver a result that counts, so it goes on. An
    // exclusive module must not be executed twice at a time, so it is stopped, unless it has ended
    // and nobody else has begun.
    else if (
      isExclusive(specOf(current)) &&
      (current.fence !== fence || !awaitingCopies.includes(fence))
    )
      stop.push(fence);
  }
  // The worker may not have heard the Stop, so it is told again. It answers also for executions
  // that it does not have, and that frees the limits that they hold.
  for (const ending of state.ending.values())
    if (ending.session === session.id && !reported.has(ending.fence)) stop.push(ending.fence);
  for (const [fence, sentAt] of session.assigned)
    if (!record.claims.has(fence) || (sentAt < before && reported.has(fence)))
      session.assigned.delete(fence);
  const assign: Array<{ module: ModuleRecord; fence: Fence }> = [];
  const late: RunningClaim[] = [];
  for (const [fence, module] of record.claims) {
    if (reported.has(fence) || (session.assigned.get(fence) ?? -Infinity) > before) continue;
    if (openNeeds(module) === 0 && !isLeftToOthers(state, module)) assign.push({ module, fence });
    else late.push({ run: module.run.number, module: module.index, fence });
  }
  return { assign, late, stop };
}

/**
 * Claims of this worker that can give back their room, since they only wait for copies of their
 * files. Claims that need no second copy are left out: they are over in a moment.
 */
export function waitingForCopies(
  state: CellState,
  session: SoftSession,
  awaitingCopies: readonly Fence[],
): Fence[] {
  const record = state.sessions.get(session.id);
  if (record === undefined || awaitingCopies.length === 0) return [];
  const waiting = awaitingCopies.filter((fence) => {
    const module = record.claims.get(fence);
    return module !== undefined && copiesWanted(module.run.spec, module.template) > 1;
  });
  return freeable(state, record, waiting);
}

/** Whether this very fence was given to another node. */
export function isOfAnother(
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
