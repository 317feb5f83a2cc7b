/**
 * Takes in what another cell has, run by run (PROTOCOL §7). A run that is not known here comes whole. Of one that both have
 * the union is kept: what one side has finished is finished. So it does no harm to take in the same twice.
 */
import { isSkeinError } from '../../../errors.ts';
import type { CellId, NodeId, RunNumber } from '../../lib/ids.ts';
import { runOfEntry } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { PlainReader, damaged, type Plain } from '../../lib/plain.ts';
import { specOf } from '../state/accessors.ts';
import { takeTimes } from './clock-offset.ts';
import {
  eventPosition,
  homeOf,
  homesOf,
  isSameHome,
  namesOf,
  numberOf,
  passEvents,
  readRival,
  rivalPlain,
} from '../state/lineage.ts';
import type { Home, Rival } from '../state/lineage-state.ts';
import { TABLES_LEVEL } from '../spec/level.ts';
import { ITEMS_PER_ENTRY_MAX, REQUEST_KEYS_MAX } from '../spec/limits.ts';
import { endNow, importLegacyRun, mergeLegacyRun } from './legacy-runs.ts';
import { importRun, mergeRun } from './runs.ts';
import { migratedTables, migrateRun } from '../rules/migration.ts';
import { queuePause } from '../rules/pause.ts';
import { ok, refuse, type Applied } from '../spec/reply.ts';
import {
  addPart,
  lastPartOf,
  rememberForeignKeys,
  type ForeignRequest,
} from '../state/requests.ts';
import { readForeignRun, readPause } from '../snapshot/restore.ts';
import { absentNodes, addAbsent, setRival } from '../rules/diverged-cells.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type Pause,
  type RunRecord,
  type Writable,
} from '../state/state.ts';
import {
  isForgottenTwin,
  isPreferred,
  isTwinKey,
  rememberTwins,
  twinKey,
} from '../rules/duplicate-runs.ts';
import type { CellEvent, Command } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { mergeTables } from '../rules/table-rows.ts';
import { readTables, tablesPlain } from '../tables/snapshot.ts';
import { readWrites, rememberWrites, writesPlain } from '../state/writes.ts';

/** From this level on, a rival that both cells know waits for the nodes that either of them waits for. */
const UNITED_RIVALS_LEVEL = 5;

type Adopt = Extract<Command, { type: 'adopt' }>;

/** What comes first of another cell, before its runs. */
export interface Household {
  /** Nodes that could lead it. */
  readonly absent: readonly NodeId[];
  /** Whether it may execute what only one may. */
  readonly exclusive: boolean;
  /** What each request key has led to. */
  readonly requests: readonly ForeignRequest[];
  /** Keys from before may have been forgotten. */
  readonly requestHorizon: number;
  readonly nodeNames: readonly (readonly [NodeId, string])[];
  readonly drained: readonly NodeId[];
  readonly queuePaused: Pause | null;
  /** Cells that it waits for itself: they have runs of it, too. */
  readonly rivals: readonly Rival[];
}

/** Where the cell stands that sends a parcel. */
export interface Sender {
  /** `eventPosition` */
  readonly position: number;
  /** The time of its log, ms. */
  readonly now: number;
  /** When it parted from the cell that it was before, by that time; 0 if it never did. */
  readonly partedAt: number;
  /** The level of the sending cell. Versions before `TABLES_LEVEL` do not send it, and ignore it. */
  readonly level: number;
}

export function senderOf(state: CellState, now: number): Sender {
  return { position: eventPosition(state), now, partedAt: partedAt(state), level: state.level };
}

function partedAt({ kin }: CellState): number {
  return kin.rivals.get(kin.former.at(-1)?.id as CellId)?.since ?? 0;
}

function senderPlain({ position, now, partedAt, level }: Sender): Plain {
  return [position, now, partedAt, level];
}

export function householdPlain(sender: Sender, household: Household): Plain {
  const { absent, exclusive, requests, requestHorizon, nodeNames, drained, queuePaused } =
    household;
  return [
    'cell',
    senderPlain(sender),
    absent,
    exclusive,
    requests.map(({ key, cell, number, at, isKept }) => [key, cell, number, at, isKept]),
    requestHorizon,
    nodeNames.map(([node, name]) => [node, name]),
    drained,
    queuePaused === null ? null : [queuePaused.reason, queuePaused.at],
    household.rivals.map(rivalPlain),
  ];
}

/**
 * @param homes all that lead to it, its id first.
 * @param plain the section of the run, as a snapshot has it.
 */
export function runParcel(sender: Sender, homes: readonly Home[], plain: Plain): Plain {
  return ['run', senderPlain(sender), homes.map(({ cell, number }) => [cell, number]), plain];
}

/** The replicated tables, and the writes that a client may still resend to the other cell. */
export function tablesParcel(sender: Sender, { tables, writes }: CellState): Plain {
  return ['tables', senderPlain(sender), tablesPlain(tables), writesPlain(writes)];
}

/** One parcel, in as many entries as it takes. */
export function adopt(state: CellState, command: Adopt): Applied {
  const { cell, key, part, parts, bytes } = command;
  const submit = {
    type: 'submitPart',
    now: 0,
    requestKey: `${cell}/${key}`,
    part,
    parts,
    bytes,
  } as const;
  const all = lastPartOf(state, submit);
  const added = addPart(state, submit, 'merge chunk');
  if (added !== 'whole') return { reply: added.reply, events: [] };
  const plain = all === undefined ? undefined : state.hooks.decodeParcel(all);
  const events: CellEvent[] = [];
  try {
    unpack(state, cell, new PlainReader(plain, 'parcel'), events);
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return {
      reply: refuse('REQUEST_INVALID', `a parcel of cell ${cell}: ${error.message}`),
      events,
    };
  }
  return { reply: ok, events };
}

/** All that may be wrong with it is seen before anything changes. */
function unpack(state: CellState, cell: CellId, reader: PlainReader, events: CellEvent[]): void {
  const what = reader.text();
  const sender = readSender(new PlainReader(reader.list(), 'sender'));
  if (what === 'cell') {
    const household = readHousehold(reader);
    takeHousehold(state, cell, household, events);
    if (Math.min(sender.level, state.level) < TABLES_LEVEL)
      takeLegacyFlags(state, sender, household, events);
    passEvents(state, sender.position);
  } else if (what === 'tables' && state.level >= TABLES_LEVEL) {
    const [tables, writes] = [readTables(reader.list()), readWrites(reader.list())];
    events.push(...mergeTables(state, tables));
    rememberWrites(state, writes);
    state.sharedRevision = state.appliedIndex;
  } else if (what === 'run') {
    const homes = reader.list().map((item): Home => {
      const home = new PlainReader(item, 'home');
      return { cell: home.text() as CellId, number: home.count() };
    });
    takeRun(state, sender, homes, reader.list(), events);
    if (sender.position >= eventPosition(state)) passEvents(state, sender.position);
  } else throw damaged(`${what} is not known`);
}

/** A cell without tables sends its drains and its pause in the merge header, and knows nothing of deletions. */
function takeLegacyFlags(
  state: CellState,
  sender: Sender,
  { drained, queuePaused }: Household,
  events: CellEvent[],
): void {
  const pause = isNews(state, sender, queuePaused) ? queuePaused : null;
  if (state.level >= TABLES_LEVEL) {
    events.push(...mergeTables(state, migratedTables(drained, pause)));
    return;
  }
  for (const node of drained) state.drained.add(node);
  if (pause === null) return;
  const command = { type: 'queuePause', now: 0, on: true, reason: pause.reason } as const;
  events.push(...queuePause(state, command).events);
}

/** Sequences of events stay whole numbers. */
const POSITION_MAX = 2 ** 32;

function readSender(reader: PlainReader): Sender {
  const sender = {
    position: reader.count(),
    now: reader.count(),
    partedAt: reader.count(),
    level: reader.remaining > 0 ? reader.count() : 0,
  };
  if (sender.position > POSITION_MAX) throw damaged(`a cell at entry ${sender.position}`);
  return sender;
}

/** A pause from before the parting is known here, and may have been ended since. */
function isNews(state: CellState, sender: Sender, pause: Pause | null): pause is Pause {
  return pause !== null && pause.at > (sender.partedAt || partedAt(state));
}

function readHousehold(reader: PlainReader): Household {
  const each = (list: readonly Plain[], most: number): PlainReader[] => {
    if (list.length > most) throw damaged(`a list of ${list.length}`);
    return list.map((item) => new PlainReader(item, 'item'));
  };
  const nodes = (): readonly NodeId[] =>
    each([reader.list()], 1).flatMap((list) => {
      const all: NodeId[] = [];
      while (list.remaining > 0) all.push(list.text() as NodeId);
      return all;
    });
  return {
    absent: nodes(),
    exclusive: reader.flag(),
    requests: each(reader.list(), 2 * REQUEST_KEYS_MAX).map((item) => ({
      key: item.text(),
      cell: item.text() as CellId,
      number: item.count(),
      at: item.count(),
      isKept: item.flag(),
    })),
    requestHorizon: reader.count(),
    nodeNames: each(reader.list(), ITEMS_PER_ENTRY_MAX).map(
      (item) => [item.text() as NodeId, item.text()] as const,
    ),
    drained: nodes(),
    queuePaused: readPause(reader.listOrNull()),
    rivals: each(reader.list(), ITEMS_PER_ENTRY_MAX).map(readRival),
  };
}

function takeHousehold(
  state: CellState,
  cell: CellId,
  { absent, exclusive, requests, requestHorizon, nodeNames, rivals }: Household,
  events: CellEvent[],
): void {
  const known = state.kin.rivals.get(cell);
  // A session may be from before the cut, and its node lead that cell now.
  const awaited = new Set(absentNodes(state));
  // It may have what this cell has, too.
  const names = namesOf(state);
  const isRelated = names.has(cell) || requests.some((request) => names.has(request.cell));
  const isAbsent = (node: NodeId): boolean => awaited.has(node) || !state.sessionOfNode.has(node);
  const gone = absent.filter(isAbsent);
  events.push(
    ...setRival(state, {
      cell,
      after: known?.after ?? state.appliedIndex,
      since: known?.since ?? state.now,
      absent: [...new Set([...(known?.absent ?? []), ...gone])],
      vouched: new Map(),
      exclusive: known?.exclusive === true || (exclusive && isRelated),
      // It gives its runs to nobody meanwhile, and nor does this cell: it may take them back.
      yields: known?.yields ?? true,
      over: false,
    }),
  );
  const { after } = state.kin.rivals.get(cell)!;
  for (const rival of rivals)
    if (isUnknown(state, rival.cell) && !mutant(state.hooks, 'rivals-left-behind'))
      events.push(
        ...setRival(state, {
          ...rival,
          after,
          since: state.now,
          absent: rival.absent.filter(isAbsent),
        }),
      );
    // A cell that continues from a previous log may know only some nodes of the cell that it was joining.
    else if (state.level >= UNITED_RIVALS_LEVEL && state.kin.rivals.has(rival.cell))
      addAbsent(state, rival.cell, rival.absent.filter(isAbsent));
  for (const request of requests) if (!request.isKept) endForgotten(state, request, events);
  const { keys = [], twins = [] } = Object.groupBy(requests, ({ key }) =>
    isTwinKey(state, key) ? 'twins' : 'keys',
  );
  rememberForeignKeys(state, keys, requestHorizon);
  // A cell of level 3 took such a key for that of a run, and may have gone on with it.
  rememberTwins(
    state,
    twins.filter(({ isKept }) => !isKept),
  );
  for (const [node, name] of nodeNames)
    if (!state.nodeNames.has(node)) state.nodeNames.set(node, name);
}

/** Of its own past, and of those that it waits for, this cell knows best. */
function isUnknown({ cellId, kin }: CellState, cell: CellId): boolean {
  return cell !== cellId && !kin.rivals.has(cell) && kin.former.every(({ id }) => id !== cell);
}

/** A run that ended there and was removed: what only one may execute was done there, or is not wanted any more. */
function endForgotten(state: CellState, request: ForeignRequest, events: CellEvent[]): void {
  const own = state.runs.get(numberOf(state, request) ?? 0);
  if (own === undefined || isRunFinal(own.phase)) return;
  const isTwin = isTwinKey(state, request.key);
  if (request.key !== (isTwin ? twinKey(own.requestKey, request) : own.requestKey)) return;
  if (own.modules.every((module) => isFinal(module.phase) || !specOf(module).effectful)) return;
  if (!isTwin) endNow(state, own, sentence('removedElsewhere'), events);
  else if (!isPreferred(state, own)) endNow(state, own, sentence('duplicateRemoved'), events);
}

function takeRun(
  state: CellState,
  sender: Sender,
  homes: readonly Home[],
  plain: readonly Plain[],
  events: CellEvent[],
): void {
  const [home] = homes;
  if (home === undefined) throw damaged('a run from nowhere');
  const number = runOfEntry(state.appliedIndex);
  const run: Writable<RunRecord> = readForeignRun(state, plain, { home, number });
  if (!mutant(state.hooks, 'foreign-times-kept')) takeTimes(run, state.now - sender.now);
  const isLegacy = state.level < TABLES_LEVEL;
  const known = knownAs(state, homes, run.requestKey);
  const own = state.runs.get(known ?? 0);
  const pause = isNews(state, sender, run.paused) ? run.paused : null;
  if (!isLegacy && sender.level < TABLES_LEVEL && !isRunFinal(run.phase)) {
    migrateRun(run);
    if (own !== undefined && pause === null) run.pauses = null;
  }
  if (known === undefined) {
    if (!isForgottenTwin(state, homes, run.requestKey))
      (isLegacy ? importLegacyRun : importRun)(state, homes.filter(isFree), run, events);
  } else if (own !== undefined) {
    const all = [...homesOf(state, known), ...homes];
    const each = all.filter((one, at) => all.findIndex((other) => isSameHome(one, other)) === at);
    if (isLegacy) mergeLegacyRun(state, each, own, run, pause, events);
    else mergeRun(state, each, own, run, events);
  }
  state.established = true;

  /** By its id it is found here, too, whoever was called so; by another name only where nobody is. */
  function isFree(one: Home): boolean {
    const other = numberOf(state, one);
    if (one === home || other === undefined) return true;
    // That entry was something else here.
    return (
      !state.runs.has(other) && [...state.requests.values()].every((entry) => entry.run !== other)
    );
  }
}

/**
 * The number of the same run here, also of one that has been forgotten. Behind what the two cells have agreed on, one id may
 * have been given to two runs: they have different request keys.
 */
function knownAs(
  state: CellState,
  homes: readonly Home[],
  requestKey: string,
): RunNumber | undefined {
  for (const [at, home] of homes.entries()) {
    const number = numberOf(state, home);
    if (number === undefined) continue;
    const own = state.runs.get(number);
    const isKnown =
      own === undefined
        ? state.requests.get(requestKey)?.run === number ||
          (at === 0 && isSameHome(homeOf(state, number), home))
        : own.requestKey === requestKey;
    if (isKnown) return number;
  }
  return undefined;
}
