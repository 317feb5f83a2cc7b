/**
 * How a cell came about from others (PROTOCOL §7). A cell goes on under another name when its majority is gone, and takes in the
 * runs of cells that it meets. Whatever happens, a run keeps the id that it was given.
 */
import type { CellId, Fence, LogIndex, NodeId, RunId, RunNumber } from '../../lib/ids.ts';
import { fenceOf } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { PlainReader, damaged, type Plain } from '../../lib/plain.ts';
import { runIdOf } from '../spec/run-id.ts';
import type { CellState } from './state.ts';
import type { Home, Rival } from './lineage-state.ts';

const FORMER_KEPT_MIN = 8;

/** The fence of a claim that entry `index` grants. */
export function fenceAt({ kin }: CellState, index: LogIndex, position: number): Fence {
  return fenceOf(index + kin.fenceShift, position);
}

/** Entries that another cell may have beyond the last one that is known of it here. */
const EVENT_GAP = 2 ** 16;

/** How far the sequences of events have come, in entries. */
export function eventPosition({ appliedIndex, kin }: CellState): number {
  return appliedIndex + kin.eventShift;
}

/** Events from here on come after all of this cell, and after those of one that stood at this position. */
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

/** All that lead to a run, its id first. */
export function homesOf(state: CellState, number: RunNumber): readonly Home[] {
  return state.kin.homes.get(number) ?? [homeOf(state, number)];
}

/** What led to another run leads to this one from now on; none forgets them. */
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

/** The number that a run of this home has here; there may be no such run. */
export function numberOf(state: CellState, home: Home): RunNumber | undefined {
  const { kin, cellId } = state;
  const own = kin.byHome.get(keyOf(home));
  if (own !== undefined) return own;
  const { cell, number } = home;
  if (kin.homes.has(number) || homeOf(state, number).cell !== cell) return undefined;
  // Behind what was agreed the same entry may have been another one there.
  const agreed = kin.former.find(({ id }) => id === cell)?.agreed ?? 0;
  return cell === cellId || number <= agreed ? number : undefined;
}

/**
 * A successor calls by its own name what its old cell may not have committed: there the entry may be another run. Whoever was
 * told the old id finds it all the same.
 */
export function renameUncertain(state: CellState, successor: CellId, agreed: LogIndex): void {
  const numbers = new Set(state.runs.keys());
  for (const { run } of state.requests.values()) numbers.add(run);
  for (const number of numbers)
    if (number > agreed && !state.kin.homes.has(number))
      setHomes(state, number, [{ cell: successor, number }, homeOf(state, number)]);
}

/** The run is forgotten, or its request key: without either nobody asks where it came from. */
export function forgetHome(state: CellState, number: RunNumber, key: string): void {
  if (!state.runs.has(number) && state.requests.get(key)?.run !== number)
    setHomes(state, number, []);
}

/** Names under which nothing is left go, but for the newest, by which others know this cell. */
export function forgetNames({ kin, runs, requests }: CellState): void {
  let oldest = Infinity;
  for (const number of runs.keys()) if (!kin.homes.has(number)) oldest = Math.min(oldest, number);
  for (const { run } of requests.values())
    if (run !== 0 && !kin.homes.has(run)) oldest = Math.min(oldest, run);
  while (kin.former.length > FORMER_KEPT_MIN && kin.former[0]!.last < oldest) kin.former.shift();
}

/** All cells whose runs may be here. */
export function namesOf({ cellId, kin }: CellState): ReadonlySet<CellId> {
  const names = new Set<CellId>(cellId === '' ? [] : [cellId]);
  for (const { id } of kin.former) names.add(id);
  for (const homes of kin.homes.values()) for (const { cell } of homes) names.add(cell);
  return names;
}

// ── Plain form ───────────────────────────────────────────────────────────────────────────────────────────────────

/** Nothing for a cell that always was on its own, which is as older versions keep it. */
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
  const reader = new PlainReader(plain, 'kin');
  kin.generation = reader.count();
  kin.fenceShift = reader.count();
  for (const item of readers(reader.list(), 'former cell'))
    kin.former.push({ id: item.text() as CellId, last: item.count(), agreed: item.count() });
  for (const item of readers(reader.list(), 'home of a run')) {
    const own = item.count();
    const home = { cell: item.text() as CellId, number: item.count() };
    setHomes(state, own, [...(kin.homes.get(own) ?? []), home]);
  }
  for (const item of readers(reader.list(), 'rival')) {
    const rival = readRival(item);
    kin.rivals.set(rival.cell, rival);
  }
  kin.movingTo = reader.text() as CellId | '';
  kin.eventShift = reader.count();
  reader.end();
  if (kin.former.some(({ last }, at) => last <= (kin.former[at - 1]?.last ?? 0)))
    throw damaged('former cells in no order');
}

export function readRival(reader: PlainReader): Rival {
  const rival = {
    cell: reader.text() as CellId,
    after: reader.count(),
    since: reader.count(),
    absent: reader.list() as readonly NodeId[],
    vouched: new Map(
      readers(reader.list(), 'word').map((item) => [item.text() as NodeId, item.text()]),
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
