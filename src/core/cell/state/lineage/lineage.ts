/**
 * Tracks a cell's lineage. A cell continues under a new id when it loses its quorum, and imports
 * the runs of cells that merge into it. A run's id stays valid through all of this. See
 * src/core/cell/merge/DESIGN.md.
 */
import type { CellId, Fence, LogIndex, NodeId, RunId, RunNumber } from '../../../lib/ids.ts';
import { fenceOf } from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import { EncodedReader, damaged, type EncodedValue } from '../../../lib/encoded-value.ts';
import { runIdOf } from '../../spec/run-id.ts';
import type { Config, Entry } from '../../../raft/types.ts';
import type { CellState } from '../state.ts';
import type { Origin, DivergedCell, FormerCell, Imports } from './lineage-state.ts';
import {
  encodeTermHistory,
  forgetAfter,
  mergeTermHistory,
  type TermHistory,
  readTermHistory,
  recordEntry,
} from './term-history.ts';
import { lastNumberIn } from './run-numbers.ts';
import { TrailingFields } from '../../../../records/trailing-fields.ts';

/** The lowest number in a triggered run's origin. It is the first whose short ID has eight digits. */
export const TRIGGER_ORIGIN_MIN = 2 ** 35;

const FORMER_KEPT_MIN = 8;

/** Returns the fence of the claim at `position` in log entry `index`. */
export function fenceAt({ lineage }: CellState, index: LogIndex, position: number): Fence {
  return fenceOf(index + lineage.fenceShift, position);
}

/**
 * The safety margin by which the event sequence is advanced, in log entries. Another cell may have
 * appended this many entries beyond the last one that this cell has seen.
 */
const EVENT_GAP = 2 ** 16;

/** Returns the current position of the event sequence, in log entries. */
export function eventPosition({ appliedIndex, lineage }: CellState): number {
  return appliedIndex + lineage.eventShift;
}

/**
 * Advances the event sequence past all events of this cell, and past those of another cell that has
 * reached `position`.
 */
export function advanceEvents(state: CellState, position: number): void {
  if (mutant(state.hooks, 'events-go-back')) return;
  const before = Math.max(eventPosition(state), position);
  state.lineage.eventShift = before + EVENT_GAP - state.appliedIndex;
}

export function originOf(state: CellState, number: RunNumber): Origin {
  return listedOrigins(state, number)?.[0] ?? ownOriginOf(state, number);
}

/** A stored job keeps its own list, because the lineage is part of a snapshot's header. */
function listedOrigins(state: CellState, number: RunNumber): readonly Origin[] | undefined {
  return state.lineage.origins.get(number) ?? state.backlog.homesOf(number);
}

/** Returns the origin that a number has if its run was neither imported nor renamed. */
export function ownOriginOf({ cellId, lineage }: CellState, number: RunNumber): Origin {
  const former = lineage.former.find(({ lastRun }) => number <= lastRun);
  return { cell: former?.id ?? (cellId as CellId), number };
}

export function publicIdOf(state: CellState, number: RunNumber): RunId {
  const home = originOf(state, number);
  return runIdOf(home.cell, home.number);
}

/** Returns all origins of a run, starting with the one that determines its id. */
export function originsOf(state: CellState, number: RunNumber): readonly Origin[] {
  return listedOrigins(state, number) ?? [ownOriginOf(state, number)];
}

/**
 * Sets the origins of a run, and removes them from any other run that had them. An empty list
 * deletes the entry.
 */
export function setOrigins(
  { lineage }: CellState,
  number: RunNumber,
  homes: readonly Origin[],
): void {
  for (const home of lineage.origins.get(number) ?? []) lineage.byOrigin.delete(keyOf(home));
  if (homes.length === 0) lineage.origins.delete(number);
  else lineage.origins.set(number, homes);
  for (const home of homes) {
    const key = keyOf(home);
    const other = lineage.byOrigin.get(key);
    if (other !== undefined && other !== number) {
      const rest = lineage.origins.get(other)!.filter((one) => !isSameOrigin(one, home));
      if (rest.length === 0) lineage.origins.delete(other);
      else lineage.origins.set(other, rest);
    }
    lineage.byOrigin.set(key, number);
  }
}

export function isSameOrigin(one: Origin, other: Origin): boolean {
  return one.cell === other.cell && one.number === other.number;
}

function keyOf({ cell, number }: Origin): string {
  return `${number} ${cell}`;
}

/** Returns the local run number for an origin, or undefined. The run itself may not exist. */
export function numberOf(state: CellState, home: Origin): RunNumber | undefined {
  const { lineage, cellId } = state;
  const own = lineage.byOrigin.get(keyOf(home)) ?? state.backlog.withHome(home)?.number;
  if (own !== undefined) return own;
  const { cell, number } = home;
  if (listedOrigins(state, number) || ownOriginOf(state, number).cell !== cell) return undefined;
  // Trust a predecessor's run numbers only up to its last known committed entry. Beyond that, it
  // may have had a different entry at the same index.
  const agreed = lineage.former.find(({ id }) => id === cell)?.agreedRun ?? 0;
  return cell === cellId || number <= agreed ? number : undefined;
}

/**
 * Gives a new id to each run whose submit may not have been committed in the predecessor cell. The
 * predecessor could assign the old ids to other runs. The old ids remain valid here as aliases.
 */
export function renameUncertain(state: CellState, successor: CellId, agreed: RunNumber): void {
  for (const number of knownNumbers(state, agreed))
    if (number > agreed && listedOrigins(state, number) === undefined)
      rename(state, number, [{ cell: successor, number }, originOf(state, number)]);
}

function rename(state: CellState, number: RunNumber, homes: readonly Origin[]): void {
  const job = state.backlog.get(number);
  if (job === undefined) setOrigins(state, number, homes);
  else state.backlog.setHomes(job, homes);
}

/**
 * Stops treating the entries after `common` as those of `cell`, because that cell has other entries
 * there. The runs that they created get new ids, and keep their old ones as aliases. Earlier
 * entries may differ too, after a snapshot with memory, so a merge must send all runs.
 */
export function disownEntries(
  state: CellState,
  successor: CellId,
  { cell, common }: { readonly cell: CellId; readonly common: LogIndex },
): void {
  const { former, terms, provisionalTerms } = state.lineage;
  const commonRun = lastNumberIn(state, cell, common);
  for (const number of knownNumbers(state, 0)) {
    const homes = originsOf(state, number);
    const home = homes[0]!;
    if (home.cell === cell && home.number > commonRun && home.number < TRIGGER_ORIGIN_MIN)
      rename(state, number, [{ cell: successor, number }, ...homes]);
  }
  for (const [at, one] of former.entries())
    if (one.id === cell)
      former[at] = {
        ...one,
        agreed: Math.min(one.agreed, common),
        agreedRun: Math.min(one.agreedRun, commonRun),
        isContradicted: true,
      };
  forgetAfter(terms, cell, common);
  forgetAfter(provisionalTerms, cell, common);
}

/**
 * Returns the numbers of the runs, including removed ones whose request keys remain, and those of the
 * stored jobs above `jobsAfter`.
 */
function knownNumbers(
  { runs, requests, backlog }: CellState,
  jobsAfter: RunNumber,
): Set<RunNumber> {
  const numbers = new Set(runs.keys());
  for (const { run } of requests.values()) numbers.add(run);
  for (const job of backlog.jobs.from(({ number }) => number <= jobsAfter)) numbers.add(job.number);
  return numbers;
}

/**
 * Records the term of the entry that was just applied.
 * @param config The configuration that is in effect at that entry.
 */
export function recordTerm(state: CellState, entry: Entry, config: Config): void {
  if (state.cellId !== '') recordEntry(state.lineage.terms, state.cellId, entry, config);
}

/** Returns a copy of all the terms that this cell can compare, including the provisional ones. */
export function knownTerms({ cellId, lineage }: CellState): TermHistory {
  const history = [...lineage.terms];
  mergeTermHistory(history, lineage.provisionalTerms, cellId);
  return history.map((terms) => ({ ...terms }));
}

/**
 * Takes a new run's id away from an imported run that has it as an alias. That run was submitted at
 * the same index of this cell's log, but its entry was never committed here.
 */
export function reclaimId(state: CellState, number: RunNumber): void {
  const { origins, byOrigin } = state.lineage;
  if (byOrigin.size + state.backlog.byOrigin.size === 0 || origins.has(number)) return;
  reclaimAlias(state, originOf(state, number), number);
}

/** Takes an origin away from a run or stored job that has it as an alias, unless that is `owner`. */
export function reclaimAlias(state: CellState, home: Origin, owner: RunNumber | undefined): void {
  const other = state.lineage.byOrigin.get(keyOf(home)) ?? state.backlog.withHome(home)?.number;
  if (other === undefined || other === owner) return;
  const rest = originsOf(state, other).filter((one, at) => at === 0 || !isSameOrigin(one, home));
  rename(state, other, rest);
}

/** Deletes the origins of a run once both the run and its request key have been removed. */
export function forgetOrigin(state: CellState, number: RunNumber, key: string): void {
  if (!state.runs.has(number) && state.requests.get(key)?.run !== number)
    setOrigins(state, number, []);
}

/**
 * Drops the predecessors that no run or request key refers to. The newest ones are kept, because
 * other nodes recognise this cell by them.
 */
export function forgetPredecessors({ lineage, runs, requests, backlog }: CellState): void {
  let oldest = backlog.jobs.first?.number ?? Infinity;
  for (const number of runs.keys())
    if (!lineage.origins.has(number)) oldest = Math.min(oldest, number);
  for (const { run } of requests.values())
    if (run !== 0 && !lineage.origins.has(run)) oldest = Math.min(oldest, run);
  while (lineage.former.length > FORMER_KEPT_MIN && lineage.former[0]!.lastRun < oldest)
    lineage.former.shift();
}

/** Returns the ids of all cells that runs in this cell may originate from. */
export function namesOf({ cellId, lineage, backlog }: CellState): ReadonlySet<CellId> {
  const names = new Set<CellId>(cellId === '' ? [] : [cellId]);
  for (const { id } of lineage.former) names.add(id);
  for (const homes of lineage.origins.values()) for (const { cell } of homes) names.add(cell);
  for (const cell of backlog.byOrigin.keys()) names.add(cell);
  return names;
}

/** Whether a run still belongs to the merge source that sent it, because that has not closed. */
export function isInTransit({ lineage }: CellState, number: RunNumber): boolean {
  for (const { cell, yields, over, after, imports } of lineage.divergedCells.values())
    if (yields && !over && number > after && imports?.sources.has(cell) && imports.runs.has(number))
      return true;
  return false;
}

// ── Encoded form ──────────────────────────────────────────────────────────────────────────────

/**
 * Encodes the lineage. The result is empty if there is nothing to record.
 */
export function encodeLineage({ lineage }: CellState): EncodedValue[] {
  const {
    generation,
    fenceShift,
    eventShift,
    former,
    origins: homes,
    divergedCells: rivals,
    mergingInto: movingTo,
    earlierLeader,
    terms,
    importedUpTo,
    shifts,
    provisionalTerms,
  } = lineage;
  const isPlain =
    generation === 0 &&
    fenceShift + eventShift === 0 &&
    former.length + homes.size + rivals.size + terms.length + shifts.length === 0 &&
    provisionalTerms.length === 0 &&
    movingTo === '';
  if (isPlain) return [];
  return [
    [
      generation,
      fenceShift,
      former.map(encodeFormerCell),
      [...homes].flatMap(([own, all]) => all.map(({ cell, number }) => [own, cell, number])),
      Array.from(rivals.values(), (rival) => [
        ...encodeDivergedCell(rival),
        ...(rival.sharesNewWork ? [true] : []),
      ]),
      movingTo,
      eventShift,
      ...new TrailingFields<EncodedValue>([])
        .row(earlierLeader !== '', earlierLeader)
        .row(terms.length > 0, encodeTermHistory(terms))
        .row(terms.length > 0 && importedUpTo !== 0, terms.length > 0 ? importedUpTo : 0)
        .row(
          shifts.length > 0,
          shifts.map(({ index, shift }) => [index, shift]),
        )
        .row(provisionalTerms.length > 0, encodeTermHistory(provisionalTerms))
        .cut(),
    ],
  ];
}

function encodeFormerCell(former: FormerCell): EncodedValue[] {
  const { id, last, agreed, lastRun, agreedRun, isContradicted = false } = former;
  return new TrailingFields<EncodedValue>([id, last, agreed])
    .row(isContradicted, isContradicted)
    .row(lastRun - last > 0, lastRun, agreedRun)
    .cut();
}

function readFormerCell(reader: EncodedReader): FormerCell {
  const [id, last, agreed] = [reader.text() as CellId, reader.count(), reader.count()];
  const isContradicted = reader.remaining > 0 && reader.flag();
  const numbers = reader.remaining > 0 ? [reader.count(), reader.count()] : [last, agreed];
  const [lastRun, agreedRun] = numbers as [number, number];
  return { id, last, agreed, lastRun, agreedRun, ...(isContradicted && { isContradicted }) };
}

export function encodeDivergedCell(rival: DivergedCell): EncodedValue[] {
  const { cell, after, since, absent, vouched, exclusive, yields, over, imports } = rival;
  const words = [...vouched].map(([node, why]) => [node, why]);
  const fields = [cell, after, since, absent, words, exclusive, yields, over];
  if (imports === undefined) return fields;
  return [...fields, [...imports.sources], [...imports.runs], [...imports.triggers]];
}

export function readLineage(state: CellState, plain: readonly EncodedValue[]): void {
  const { lineage } = state;
  const reader = new EncodedReader(plain, 'lineage');
  lineage.generation = reader.count();
  lineage.fenceShift = reader.count();
  lineage.former.push(...readers(reader.list(), 'former cell').map(readFormerCell));
  for (const item of readers(reader.list(), 'origin of a run')) {
    const own = item.count();
    const home = { cell: item.text() as CellId, number: item.count() };
    setOrigins(state, own, [...(lineage.origins.get(own) ?? []), home]);
  }
  for (const item of readers(reader.list(), 'diverged cell')) {
    const rival = readDivergedCell(item);
    lineage.divergedCells.set(rival.cell, rival);
  }
  lineage.mergingInto = reader.text() as CellId | '';
  lineage.eventShift = reader.count();
  if (reader.remaining > 0) lineage.earlierLeader = reader.text() as NodeId;
  if (reader.remaining > 0) lineage.terms.push(...readTermHistory(reader.list()));
  if (reader.remaining > 0) lineage.importedUpTo = reader.count();
  for (const item of readers(reader.remaining > 0 ? reader.list() : [], 'shift of run numbers'))
    lineage.shifts.push({ index: item.count(), shift: item.count() });
  if (reader.remaining > 0) lineage.provisionalTerms.push(...readTermHistory(reader.list()));
  reader.end();
  if (lineage.former.some(({ last }, at) => last <= (lineage.former[at - 1]?.last ?? 0)))
    throw damaged('the predecessor cells are out of order');
}

export function readDivergedCell(reader: EncodedReader): DivergedCell {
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
    ...(reader.remaining > 1 && { imports: readImports(reader) }),
    ...(reader.remaining > 0 && reader.flag() && { sharesNewWork: true as const }),
  };
  reader.end();
  return rival;
}

function readImports(reader: EncodedReader): Imports {
  return {
    sources: new Set(reader.list() as readonly CellId[]),
    runs: new Set(reader.list() as readonly RunNumber[]),
    triggers: new Set(reader.list() as readonly string[]),
  };
}

function readers(list: readonly EncodedValue[], what: string): EncodedReader[] {
  return list.map((item) => new EncodedReader(item, what));
}
