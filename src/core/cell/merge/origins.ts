/** Matches an imported run to the local one by its origins. */
import { Hasher } from '../../lib/hash.ts';
import type { CellId, RunNumber } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import type { Origin } from '../state/lineage/lineage-state.ts';
import { isSameOrigin, numberOf, originOf, originsOf } from '../state/lineage/lineage.ts';
import { findTombstone, tombstoneHorizon } from '../state/lineage/tombstones.ts';
import { timeOfKey, type ForeignRequest } from '../state/requests/requests.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { requestKeyOf } from '../state/backlog/backlog.ts';
import { hasSeen } from '../state/backlog/seen.ts';
import type { Sender } from './chunks.ts';

type Origins = readonly [Origin, ...Origin[]];

/**
 * Whether this cell has another run, or another entry, where the origin of a foreign run points. The
 * run then comes from a fork that its own node did not notice.
 */
export function isIdTaken(
  state: CellState,
  home: Origin,
  requestKey: string,
  submittedAt: number,
): boolean {
  if (mutant(state.hooks, 'taken-id-shared')) return false;
  const number = numberOf(state, home);
  if (number === undefined || !isSameOrigin(originOf(state, number), home)) return false;
  const ownKey = requestKeyAt(state, number);
  if (ownKey !== undefined) return ownKey !== requestKey;
  if (state.requests.get(requestKey)?.run === number) return false;
  if (findTombstone(state, requestKey, [home]) !== undefined) return false;
  // An old run may have been here, and have been removed so long ago that nothing is left of it.
  return (
    submittedAt >= tombstoneHorizon(state) &&
    timeOfKey(requestKey, submittedAt) >= state.requestHorizon
  );
}

/** Returns the request key of the run or stored job with this number, if there is one. */
function requestKeyAt({ runs, backlog }: CellState, number: RunNumber): string | undefined {
  const job = backlog.get(number);
  return job === undefined ? runs.get(number)?.requestKey : requestKeyOf(job);
}

/**
 * Whether this cell has seen a job that was stored, and has nothing left of it. Such a job may have
 * left no tombstone, because there are too many of them, or because it never became a run.
 */
export function isGoneForGood(state: CellState, sender: Sender, [home]: Origins): boolean {
  if (mutant(state.hooks, 'gone-job-imported') || sender.doubted.includes(home.cell)) return false;
  return hasSeen(state, home) && requestKeyAt(state, numberOf(state, home) ?? 0) === undefined;
}

/** Returns the origins of a foreign run, with a new first one if its id is taken. */
export function withFreeId(
  state: CellState,
  homes: Origins,
  run: Pick<RunRecord, 'requestKey' | 'submittedAt'>,
): Origins {
  const [home] = homes;
  if (!isIdTaken(state, home, run.requestKey, run.submittedAt)) return homes;
  return [displaced(home, run.requestKey), ...homes];
}

/** Returns a foreign request with the origin that `withFreeId` gives to its run. */
export function requestWithFreeId(state: CellState, request: ForeignRequest): ForeignRequest {
  const { key, at, isJoined } = request;
  // The origin of a joined request is always that of a run with another key.
  if (isJoined) return request;
  return isIdTaken(state, request, key, at) ? { ...request, ...displaced(request, key) } : request;
}

/** The new origin follows from the old one and the key, so every copy of a run gets the same. */
function displaced({ cell, number }: Origin, requestKey: string): Origin {
  const half = (salt: number): string =>
    new Hasher().number(salt).text(cell).text(requestKey).hex();
  return { cell: (half(1) + half(2)) as CellId, number };
}

/**
 * Returns the local number of an imported run if this cell has or once had that run. The request
 * keys must match too, because after a split two cells may give the same id to different runs.
 */
export function knownAs(
  state: CellState,
  homes: readonly Origin[],
  requestKey: string,
): RunNumber | undefined {
  for (const [at, home] of homes.entries()) {
    const number = numberOf(state, home);
    if (number === undefined) continue;
    const ownKey = requestKeyAt(state, number);
    const isKnown =
      ownKey === undefined
        ? state.requests.get(requestKey)?.run === number ||
          (at === 0 && isSameOrigin(originOf(state, number), home))
        : ownKey === requestKey;
    if (isKnown) return number;
  }
  return undefined;
}

/**
 * Returns the origins that an imported run may keep: its first, and those that no other run uses.
 * @param known The number that the run has or had here.
 */
export function freeOrigins(
  state: CellState,
  homes: readonly Origin[],
  known?: RunNumber,
): Origin[] {
  return homes.filter((home, at) => {
    const other = numberOf(state, home);
    if (at === 0 || other === undefined || other === known) return true;
    // This cell may have had a different command at that log index. The number is free if no run or
    // request key uses it.
    return (
      requestKeyAt(state, other) === undefined &&
      [...state.requests.values()].every(({ run }) => run !== other)
    );
  });
}

/** Returns the origins of a local run, followed by those in `homes` that it lacks. */
export function withOrigins(state: CellState, run: RunNumber, homes: readonly Origin[]): Origin[] {
  const all = [...originsOf(state, run), ...homes];
  return all.filter((one, at) => all.findIndex((other) => isSameOrigin(one, other)) === at);
}
