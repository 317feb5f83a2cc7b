/**
 * Tracks a cell's lineage. A cell continues under a new id when it loses its quorum, and imports
 * the runs of cells that merge into it. A run's id stays valid through all of this. See
 * docs/internals/merges.md.
 */
import type { CellId, Fence, LogIndex, NodeId, RunId, RunNumber } from '../../lib/ids.ts';
import { fenceOf } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { PlainReader, damaged, type Plain } from '../../lib/plain.ts';
import { runIdOf } from '../spec/run-id.ts';
import type { CellState } from './state.ts';
import type { Home, Rival } from './lineage-state.ts';

const FORMER_KEPT_MIN = 8;

/** Returns the fence of the claim at `position` in log entry `index`. */
export function fenceAt({ kin }: CellState, index: LogIndex, position: number): Fence {
  return fenceOf(index + kin.fenceShift, position);
}

/** The number of entries that another cell may have appended beyond the last one known here. */
const EVENT_GAP = 2 ** 16;

/** Returns the current position of the event sequence, in log entries. */
export function eventPosition({ appliedIndex, kin }: CellState): number {
  return appliedIndex + kin.eventShift;
}

/**
 * Advances the event sequence past all events of this cell, and past those of another cell that has
 * reached `position`.
 */
export function passEvents(state: CellState, position: number): void {
  if (mutant(state.hooks, 'events-go-back')) return;
  const before = Math.max(eventPosition(state), position);
  state.kin.eventShift = before + EVENT_GAP - state.appliedIndex;
}

export function homeOf({ cellId, kin }: CellState, number: RunNumber): Home {
  const home = kin.homes.get(number)?.[0];
  if (home !== undefined) return home;
  const former = kin.former.find(({ last }) => number <= last);
  return { cell: former?.id ?? (cellId as CellId), number };
}

export function publicIdOf(state: CellState, number: RunNumber): RunId {
  const home = homeOf(state, number);
  return runIdOf(home.cell, home.number);
}

/** Returns all origins of a run, starting with the one that determines its id. */
export function homesOf(state: CellState, number: RunNumber): readonly Home[] {
  return state.kin.homes.get(number) ?? [homeOf(state, number)];
}

/**
 * Sets the origins of a run, and removes them from any other run that had them. An empty list
 * deletes the entry.
 */
export function setHomes({ kin }: CellState, number: RunNumber, homes: readonly Home[]): void {
  for (const home of kin.homes.get(number) ?? []) kin.byHome.delete(keyOf(home));
  if (homes.length === 0) kin.homes.delete(number);
  else kin.homes.set(number, homes);
  for (const home of homes) {
    const key = keyOf(home);
    const other = kin.byHome.get(key);
    if (other !== undefined && other !== number) {
      const rest = kin.homes.get(other)!.filter((one) => !isSameHome(one, home));
      if (rest.length === 0) kin.homes.delete(other);
      else kin.homes.set(other, rest);
    }
    kin.byHome.set(key, number);
  }
}

export function isSameHome(one: Home, other: Home): boolean {
  return one.cell === other.cell && one.number === other.number;
}

function keyOf({ cell, number }: Home): string {
  return `${number} ${cell}`;
}

/** Returns the local run number for an origin, or undefined. The run itself may not exist. */
export function numberOf(state: CellState, home: Home): RunNumber | undefined {
  const { kin, cellId } = state;
  const own = kin.byHome.get(keyOf(home));
  if (own !== undefined) return own;
  const { cell, number } = home;
  if (kin.homes.has(number) || homeOf(state, number).cell !== cell) return undefined;
  // After the last committed entry, the predecessor may have had a different entry at the same
  // index.
  const agreed = kin.former.find(({ id }) => id === cell)?.agreed ?? 0;
  return cell === cellId || number <= agreed ? number : undefined;
}

/**
 * Gives new ids to the runs whose submit the predecessor may not have committed, since it could use
 * those ids for other runs. The old ids remain valid as aliases.
 */
export function renameUncertain(state: CellState, successor: CellId, agreed: LogIndex): void {
  const numbers = new Set(state.runs.keys());
  for (const { run } of state.requests.values()) numbers.add(run);
  for (const number of numbers)
    if (number > agreed && !state.kin.homes.has(number))
      setHomes(state, number, [{ cell: successor, number }, homeOf(state, number)]);
}

/** Deletes the origins of a run once both the run and its request key have been removed. */
export function forgetHome(state: CellState, number: RunNumber, key: string): void {
  if (!state.runs.has(number) && state.requests.get(key)?.run !== number)
    setHomes(state, number, []);
}

/**
 * Drops the predecessors that no run or request key refers to. The newest ones are kept, because
 * other nodes recognise this cell by them.
 */
export function forgetNames({ kin, runs, requests }: CellState): void {
  let oldest = Infinity;
  for (const number of runs.keys()) if (!kin.homes.has(number)) oldest = Math.min(oldest, number);
  for (const { run } of requests.values())
    if (run !== 0 && !kin.homes.has(run)) oldest = Math.min(oldest, run);
  while (kin.former.length > FORMER_KEPT_MIN && kin.former[0]!.last < oldest) kin.former.shift();
}

/** Returns the ids of all cells that runs in this cell may originate from. */
export function namesOf({ cellId, kin }: CellState): ReadonlySet<CellId> {
  const names = new Set<CellId>(cellId === '' ? [] : [cellId]);
  for (const { id } of kin.former) names.add(id);
  for (const homes of kin.homes.values()) for (const { cell } of homes) names.add(cell);
  return names;
}

// ── Encoded form ──────────────────────────────────────────────────────────────────────────────

/**
 * Encodes the lineage. It is empty for a cell that never split or merged, which is the format of
 * older versions.
 */
export function kinPlain({ kin }: CellState): Plain[] {
  const { generation, fenceShift, eventShift, former, homes, rivals, movingTo } = kin;
  const isPlain =
    generation === 0 &&
    fenceShift + eventShift === 0 &&
    former.length + homes.size + rivals.size === 0 &&
    movingTo === '';
  if (isPlain) return [];
  return [
    [
      generation,
      fenceShift,
      former.map(({ id, last, agreed }) => [id, last, agreed]),
      [...homes].flatMap(([own, all]) => all.map(({ cell, number }) => [own, cell, number])),
      Array.from(rivals.values(), rivalPlain),
      movingTo,
      eventShift,
    ],
  ];
}

export function rivalPlain(rival: Rival): Plain {
  const { cell, after, since, absent, vouched, exclusive, yields, over } = rival;
  const words = [...vouched].map(([node, why]) => [node, why]);
  return [cell, after, since, absent, words, exclusive, yields, over];
}

export function readKin(state: CellState, plain: readonly Plain[]): void {
  const { kin } = state;
  const reader = new PlainReader(plain, 'lineage');
  kin.generation = reader.count();
  kin.fenceShift = reader.count();
  for (const item of readers(reader.list(), 'former cell'))
    kin.former.push({ id: item.text() as CellId, last: item.count(), agreed: item.count() });
  for (const item of readers(reader.list(), 'origin of a run')) {
    const own = item.count();
    const home = { cell: item.text() as CellId, number: item.count() };
    setHomes(state, own, [...(kin.homes.get(own) ?? []), home]);
  }
  for (const item of readers(reader.list(), 'diverged cell')) {
    const rival = readRival(item);
    kin.rivals.set(rival.cell, rival);
  }
  kin.movingTo = reader.text() as CellId | '';
  kin.eventShift = reader.count();
  reader.end();
  if (kin.former.some(({ last }, at) => last <= (kin.former[at - 1]?.last ?? 0)))
    throw damaged('the predecessor cells are out of order');
}

export function readRival(reader: PlainReader): Rival {
  const rival = {
    cell: reader.text() as CellId,
    after: reader.count(),
    since: reader.count(),
    absent: reader.list() as readonly NodeId[],
    vouched: new Map(
      readers(reader.list(), 'confirmation').map((item) => [item.text() as NodeId, item.text()]),
    ),
    exclusive: reader.flag(),
    yields: reader.flag(),
    over: reader.flag(),
  };
  reader.end();
  return rival;
}

function readers(list: readonly Plain[], what: string): PlainReader[] {
  return list.map((item) => new PlainReader(item, what));
}
