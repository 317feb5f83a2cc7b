/**
 * Seats of limits: a claim holds one of each key that its module names, until its execution is known to be over. Whoever
 * was only told to stop (its run was cancelled, its time is up, an earlier execution delivered) may still use what the
 * limit protects, so its seats stay taken until its node says that it stopped, or the node's session ends.
 */
import { assert } from '../../lib/assert.ts';
import { specOf } from './accessors.ts';
import { parallelLimits } from './foreach.ts';
import { tellTurn } from './groups.ts';
import type { Fence, SessionId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { ENDING_CLAIMS_MAX } from '../spec/limits.ts';
import { modulePolicy, isOwnKey } from '../spec/policy.ts';
import { ABROAD_KEY, hasRivals } from './remote-executions.ts';
import type { CellState, EndingClaim, ModuleRecord, Seat } from './state.ts';
import type { CellEvent, Limit, RunningClaim } from '../spec/types.ts';

/** Of effectful modules that another cell may execute: there is no other number of them than none and all. */
const abroad: Limit = { key: ABROAD_KEY, max: Number.MAX_SAFE_INTEGER };

/** All that keep it from being claimed: those that it names, and the `max-parallel` of its `foreach`. */
export function limitsOf(module: ModuleRecord): readonly Limit[] {
  const named = modulePolicy(specOf(module)).limits;
  const own = parallelLimits(module);
  const limits = own.length === 0 ? named : named.length === 0 ? own : [...named, ...own];
  return module.run.shared && specOf(module).effectful ? [...limits, abroad] : limits;
}

/** Who holds a key now: live claims, and those that were told to stop and have not been heard to have stopped. */
export function holdersOf(state: CellState, key: string): readonly Seat[] {
  return [...(state.seats.get(key)?.values() ?? [])];
}

/** @param pending claims that the state does not know of yet, for the planner. */
export function limitIsFull(state: CellState, limit: Limit, pending = 0): boolean {
  const { key } = limit;
  if ((key === ABROAD_KEY || !isOwnKey(key)) && hasRivals(state)) return true;
  return !hasFreeSeat(state, limit, pending);
}

/** As far as this cell knows who holds it. */
export function hasFreeSeat(state: CellState, { key, max }: Limit, pending = 0): boolean {
  const taken = (state.seats.get(key)?.size ?? 0) + pending;
  return taken < max || mutant(state.hooks, 'limit-ignored') === true;
}

/** The first limit of a module that has no room for it, or undefined. */
export function fullLimit(state: CellState, module: ModuleRecord): Limit | undefined {
  const limits = limitsOf(module);
  return limits.length === 0 ? undefined : limits.find((limit) => limitIsFull(state, limit));
}

export function addSeat(state: CellState, key: string, seat: Seat): void {
  let seats = state.seats.get(key);
  if (seats === undefined) state.seats.set(key, (seats = new Map()));
  assert(!seats.has(seat.fence), 'a claim holds a key once');
  seats.set(seat.fence, seat);
}

function removeSeat(state: CellState, key: string, fence: Fence): void {
  const seats = state.seats.get(key);
  assert(seats?.delete(fence) === true, 'who leaves a seat had it');
  if (seats.size === 0) state.seats.delete(key);
}

export function takeSeats(
  state: CellState,
  module: ModuleRecord,
  session: SessionId,
  fence: Fence,
): void {
  for (const { key } of limitsOf(module))
    addSeat(state, key, { run: module.run.number, module: module.index, fence, session });
}

/** @param over the execution has ended or never began; else it was only told to stop, and the seats stay taken. */
export function leaveSeats(
  state: CellState,
  module: ModuleRecord,
  session: SessionId,
  fence: Fence,
  over: boolean,
): void {
  for (const { key } of limitsOf(module)) removeSeat(state, key, fence);
  const keys = over ? [] : keptKeys(state, module);
  if (keys.length === 0 || state.ending.size >= ENDING_CLAIMS_MAX) return;
  const seat = { run: module.run.number, module: module.index, fence, session };
  state.ending.set(fence, { ...seat, keys });
  for (const key of keys) addSeat(state, key, seat);
}

/** What an execution holds that was told to stop. Nothing outside the run is harmed when its items overlap for a moment. */
function keptKeys({ hooks }: CellState, module: ModuleRecord): string[] {
  const { group } = module.run;
  const named = mutant(hooks, 'limit-released-early') ? [] : modulePolicy(specOf(module)).limits;
  return [
    ...named.map(({ key }) => key),
    ...(group === null || mutant(hooks, 'group-released-early') ? [] : [group.key]),
  ];
}

/** The claim that was told to stop under this fence, if it is the one that is meant. */
export function endingClaim(
  state: CellState,
  { run, module, fence }: RunningClaim,
): EndingClaim | undefined {
  const ending = state.ending.get(fence);
  return ending !== undefined && ending.run === run && ending.module === module
    ? ending
    : undefined;
}

/** Its node said that it stopped. */
export function endingIsOver(state: CellState, claim: RunningClaim, events: CellEvent[]): void {
  const ending = endingClaim(state, claim);
  if (ending === undefined) return;
  state.ending.delete(ending.fence);
  for (const key of ending.keys) {
    removeSeat(state, key, ending.fence);
    tellTurn(state, key, events);
  }
}

/** Its node came back in a new session and still executes it. */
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
    state.seats
      .get(key)!
      .set(ending.fence, { run: ending.run, module: ending.module, fence: ending.fence, session });
}

/** Nothing is executed for a session that has ended. */
export function endingsAreOver(state: CellState, session: SessionId, events: CellEvent[]): void {
  // By fence, not in the order of the map, which differs after a restore.
  const own = [...state.ending.values()].filter((ending) => ending.session === session);
  for (const ending of own.sort((a, b) => a.fence - b.fence)) endingIsOver(state, ending, events);
}
