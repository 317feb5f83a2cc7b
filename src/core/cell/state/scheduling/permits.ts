/**
 * Permits for limits. A claim holds one permit for each limit of its module until its execution is
 * known to have ended. An execution that is being stopped (after a cancel, a timeout or a late
 * result) may still use the protected resource. It therefore keeps its permits until its node
 * reports that it has stopped, or the node's session ends. A rate limit has no permits (rates.ts).
 */
import { assert } from '../../../lib/assert.ts';
import { childrenOf, specOf } from '../accessors.ts';
import { parallelLimits } from '../foreach.ts';
import { announceTurn } from './groups.ts';
import type { Fence, SessionId } from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import { ENDING_CLAIMS_MAX } from '../../spec/limits.ts';
import { modulePolicy, isOwnKey, ownKey } from '../../spec/policy.ts';
import { REMOTE_KEY, hasExclusiveDivergedCell } from '../lineage/remote-executions.ts';
import type { CellState, EndingClaim, ModuleRecord, Permit, RunRecord } from '../state.ts';
import type { CellEvent, Limit, RunningClaim } from '../../spec/types.ts';

/**
 * An internal limit on the effectful modules of runs that another cell also has. It blocks all of
 * them while a diverged cell may be running exclusive modules, and otherwise blocks none.
 */
const remoteLimit: Limit = { key: REMOTE_KEY, max: Number.MAX_SAFE_INTEGER };

/** Returns all limits that apply to a module, including the `max-parallel` of its `foreach`. */
export function limitsOf(module: ModuleRecord): readonly Limit[] {
  const named = modulePolicy(specOf(module)).limits;
  const own = parallelLimits(module);
  const limits = own.length === 0 ? named : named.length === 0 ? own : [...named, ...own];
  return module.run.shared && specOf(module).effectful ? [...limits, remoteLimit] : limits;
}

/**
 * Returns the holders of a limit: live claims, and ended claims whose execution has not been
 * confirmed as stopped.
 */
export function holdersOf(state: CellState, key: string): readonly Permit[] {
  return [...(state.permits.get(key)?.values() ?? [])];
}

/**
 * Whether a limit admits no further claim.
 * @param pending The number of claims that the planner has proposed but that are not applied yet.
 * @param now The log time of the claim.
 */
export function limitIsFull(state: CellState, limit: Limit, pending = 0, now = state.now): boolean {
  const { key } = limit;
  if ((key === REMOTE_KEY || !isOwnKey(key)) && hasExclusiveDivergedCell(state)) return true;
  if (limit.perMs === undefined) return !hasFreePermit(state, limit, pending);
  return state.rates.freeAt(limit, pending) > now && !mutant(state.hooks, 'limit-ignored');
}

/** Whether a limit has a free permit in this cell, ignoring diverged cells. */
export function hasFreePermit(state: CellState, { key, max, perMs }: Limit, pending = 0): boolean {
  if (perMs !== undefined) return true;
  const taken = (state.permits.get(key)?.size ?? 0) + pending;
  return taken < max || mutant(state.hooks, 'limit-ignored') === true;
}

/** Returns the first limit of a module that is full, or undefined. */
export function fullLimit(
  state: CellState,
  module: ModuleRecord,
  now = state.now,
): Limit | undefined {
  const limits = limitsOf(module);
  return limits.length === 0
    ? undefined
    : limits.find((limit) => limitIsFull(state, limit, 0, now));
}

export function addPermit(state: CellState, key: string, seat: Permit): void {
  let seats = state.permits.get(key);
  if (seats === undefined) state.permits.set(key, (seats = new Map()));
  assert(!seats.has(seat.fence), 'a claim must not hold two permits for one key');
  seats.set(seat.fence, seat);
}

function removePermit(state: CellState, key: string, fence: Fence): void {
  const seats = state.permits.get(key);
  assert(seats?.delete(fence) === true, 'a released permit must have been held');
  if (seats.size === 0) state.permits.delete(key);
}

export function takePermits(
  state: CellState,
  module: ModuleRecord,
  session: SessionId,
  fence: Fence,
): void {
  for (const { key, perMs } of limitsOf(module))
    if (perMs === undefined)
      addPermit(state, key, { run: module.run.number, module: module.index, fence, session });
}

/** Counts a new claim against its module's rate limits. A claim that returns has been counted. */
export function recordRateStart(state: CellState, module: ModuleRecord, fence: Fence): void {
  const { limits } = modulePolicy(specOf(module));
  if (limits.length > 0 && state.rates.record(limits, { at: state.now, fence }))
    state.sharedRevision = state.appliedIndex;
}

/** Corrects those starts, once the result of the module's last claim says how long it has run. */
export function correctRateStart(state: CellState, module: ModuleRecord, durationMs: number): void {
  for (const { key, perMs } of modulePolicy(specOf(module)).limits) {
    if (perMs === undefined) continue;
    const start = { at: Math.floor(state.now - durationMs), fence: module.fence };
    state.rates.correct(key, start, module.startedAt);
    state.sharedRevision = state.appliedIndex;
  }
}

/** Returns the name under which claims count against a limit. Rates and permits do not mix. */
export function counterOf({ key, perMs }: Limit): string {
  return perMs === undefined ? key : ownKey(`rate ${key}`);
}

/**
 * Releases the permits of a claim.
 * @param over True if the execution has ended or never started. Otherwise it is still stopping and
 * keeps its permits.
 */
export function releasePermits(
  state: CellState,
  module: ModuleRecord,
  session: SessionId,
  fence: Fence,
  over: boolean,
): void {
  for (const { key, perMs } of limitsOf(module))
    if (perMs === undefined) removePermit(state, key, fence);
  const keys = over ? [] : keptKeys(state, module);
  if (keys.length === 0 || state.ending.size >= ENDING_CLAIMS_MAX) return;
  const seat = { run: module.run.number, module: module.index, fence, session };
  state.ending.set(fence, { ...seat, keys });
  for (const key of keys) addPermit(state, key, seat);
}

/**
 * Returns the keys of the permits that an execution keeps while it is being stopped. The
 * `max-parallel` permit is not kept, because a brief overlap of items harms nothing outside the
 * run.
 */
function keptKeys({ hooks }: CellState, module: ModuleRecord): string[] {
  const { group } = module.run;
  const named = mutant(hooks, 'limit-released-early') ? [] : modulePolicy(specOf(module)).limits;
  return [
    ...named.filter(({ perMs }) => perMs === undefined).map(({ key }) => key),
    ...(group === null || mutant(hooks, 'group-released-early') ? [] : [group.key]),
    ...(isAwaitedWhileStopping(module) ? [stoppingKey(module.run, module.template)] : []),
  ];
}

/** An internal key that is held by the stopping executions of a module or of its items. */
function stoppingKey({ number }: RunRecord, template: number): string {
  return ownKey(`${number}/${template}/stopping`);
}

/** Whether a dependant reads the values that a cancelled execution of this module reports. */
export function isAwaitedWhileStopping({ run, template }: ModuleRecord): boolean {
  return (
    run.flow !== null &&
    childrenOf(run, template).some((child) => specOf(child).condition?.awaitsStop === true)
  );
}

/** Whether a module is waiting for a cancelled dependency to stop and report its values. */
export function awaitsStop(state: CellState, module: ModuleRecord): boolean {
  const { run } = module;
  const spec = specOf(module);
  return (
    spec.condition?.awaitsStop === true &&
    spec.needs.some((need) =>
      holdersOf(state, stoppingKey(run, need)).some(
        (holder) => run.modules[holder.module]?.phase === 'cancelled',
      ),
    )
  );
}

/**
 * Returns the claim with this run, module and fence if its execution is being stopped, and
 * otherwise undefined.
 */
export function endingClaim(
  state: CellState,
  { run, module, fence }: RunningClaim,
): EndingClaim | undefined {
  const ending = state.ending.get(fence);
  return ending !== undefined && ending.run === run && ending.module === module
    ? ending
    : undefined;
}

/**
 * Releases the permits of a stopping claim, once its node has reported that the execution ended.
 */
export function endingIsOver(state: CellState, claim: RunningClaim, events: CellEvent[]): void {
  const ending = endingClaim(state, claim);
  if (ending === undefined) return;
  state.ending.delete(ending.fence);
  for (const key of ending.keys) {
    removePermit(state, key, ending.fence);
    announceTurn(state, key, events);
  }
}

/**
 * Moves a claim whose execution is being stopped to its node's new session. The node has
 * reconnected and is still running the execution.
 */
export function moveEnding(
  state: CellState,
  claim: RunningClaim,
  before: SessionId,
  session: SessionId,
): void {
  const ending = endingClaim(state, claim);
  if (ending?.session !== before) return;
  state.ending.set(ending.fence, { ...ending, session });
  for (const key of ending.keys)
    state.permits
      .get(key)!
      .set(ending.fence, { run: ending.run, module: ending.module, fence: ending.fence, session });
}

/**
 * Releases the permits of all stopping claims of a closed session, since its executions have ended.
 */
export function endingsAreOver(state: CellState, session: SessionId, events: CellEvent[]): void {
  // Sort by fence, because the order of the map differs after a snapshot is restored.
  const own = [...state.ending.values()].filter((ending) => ending.session === session);
  for (const ending of own.sort((a, b) => a.fence - b.fence)) endingIsOver(state, ending, events);
}
