/**
 * Imports the state of another cell, one run at a time. An unknown run is added whole. If both
 * cells have a run, their progress is combined: a module that finished on either side is finished.
 * Importing the same data twice is therefore harmless. See docs/internals/merges.md.
 */
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { CellId, NodeId, RunNumber } from '../../lib/ids.ts';
import { runOfEntry } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { EncodedReader, damaged, type EncodedValue } from '../../lib/encoded-value.ts';
import { specOf } from '../state/accessors.ts';
import { shiftTimes } from './clock-offset.ts';
import {
  eventPosition,
  originOf,
  originsOf,
  isSameOrigin,
  namesOf,
  numberOf,
  advanceEvents,
  readDivergedCell,
  encodeDivergedCell,
} from '../state/lineage.ts';
import type { Origin, DivergedCell } from '../state/lineage-state.ts';
import { MERGE_FACTS_LEVEL, TABLES_LEVEL } from '../spec/level.ts';
import { ITEMS_PER_ENTRY_MAX, REQUEST_KEYS_MAX } from '../spec/limits.ts';
import { endNow, importLegacyRun, mergeLegacyRun } from './released/legacy-runs.ts';
import { importLevel5Run, mergeLevel5Run } from './released/runs.ts';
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
import { absentNodes, addAbsent, setDivergedCell } from '../rules/diverged-cells.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type Pause,
  type RunRecord,
  type Writable,
} from '../state/state.ts';
import {
  isForgottenDuplicate,
  isPreferred,
  isDuplicateKey,
  rememberDuplicates,
  duplicateKey,
} from '../rules/duplicate-runs.ts';
import type { CellEvent, Command } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { mergeTables } from '../rules/table-rows.ts';
import { encodeAuditLog, mergeAuditLog, readAuditEntries } from '../state/audit.ts';
import { readTables, encodeTables } from '../tables/snapshot.ts';
import { readWrites, rememberWrites, encodeWrites } from '../state/writes.ts';
import { settleProgress } from '../triggers/progress.ts';
import { hasPackedValues } from '../state/packs/refs.ts';
import { overrules } from './waits.ts';
import { settleRequests } from './duplicates.ts';
import { deriveFacts } from './released/facts.ts';

/**
 * From this level on, if both merging cells track the same diverged cell, the merge combines their
 * lists of the nodes that could lead it (`absent`).
 */
const MERGED_ABSENT_LEVEL = 5;

type ImportCommand = Extract<Command, { type: 'adopt' }>;

/** The cluster-wide state of the source cell, which a merge sends before the runs. */
export interface MergeHeader {
  /** The nodes that could lead the source cell. */
  readonly absent: readonly NodeId[];
  /** Whether the source cell may be running exclusive modules. */
  readonly exclusive: boolean;
  /** The request keys of the source cell, with the run that each one created. */
  readonly requests: readonly ForeignRequest[];
  /** The source cell may have forgotten request keys created before this time, in wall-clock ms. */
  readonly requestHorizon: number;
  readonly nodeNames: readonly (readonly [NodeId, string])[];
  readonly drained: readonly NodeId[];
  readonly queuePaused: Pause | null;
  /** The diverged cells that the source cell waits for. They have copies of its runs too. */
  readonly divergedCells: readonly DivergedCell[];
}

/** The progress and clock of the source cell, sent with every merge chunk. */
export interface Sender {
  /** The `eventPosition` of the source cell. */
  readonly position: number;
  /** The log time of the source cell, in ms. */
  readonly now: number;
  /** The log time at which the source cell split from its predecessor, or 0 if it never did. */
  readonly partedAt: number;
  /**
   * The level of the source cell. Versions below `TABLES_LEVEL` neither send nor read this field.
   */
  readonly level: number;
}

export function senderOf(state: CellState, now: number): Sender {
  return { position: eventPosition(state), now, partedAt: partedAt(state), level: state.level };
}

function partedAt({ lineage }: CellState): number {
  return lineage.divergedCells.get(lineage.former.at(-1)?.id as CellId)?.since ?? 0;
}

function senderPlain({ position, now, partedAt, level }: Sender): EncodedValue {
  return [position, now, partedAt, level];
}

export function encodeMergeHeader(sender: Sender, header: MergeHeader): EncodedValue {
  const { absent, exclusive, requests, requestHorizon, nodeNames, drained, queuePaused } = header;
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
    header.divergedCells.map(encodeDivergedCell),
  ];
}

/**
 * Encodes one run as a merge chunk.
 * @param homes The run's origins (pairs of cell and run number). The first one determines the run
 * id.
 * @param plain The run's snapshot section.
 */
export function runChunk(
  sender: Sender,
  homes: readonly Origin[],
  plain: EncodedValue,
): EncodedValue {
  return ['run', senderPlain(sender), homes.map(({ cell, number }) => [cell, number]), plain];
}

/**
 * Encodes the replicated tables and the audit log as a merge chunk, with the replies to writes that
 * a client may still resend.
 */
export function tablesChunk(sender: Sender, { tables, writes, audit }: CellState): EncodedValue {
  return [
    'tables',
    senderPlain(sender),
    encodeTables(tables),
    encodeWrites(writes),
    ...encodeAuditLog(audit),
  ];
}

/**
 * Ends the key of a run's chunk that has all the values which its sender could read. Without it, a
 * run with packed values is refused with BLOB_NOT_FOUND if the local record continues from them.
 */
export const WITH_VALUES = '+values';

/** Stores one part of a merge chunk, and imports the chunk when its last part arrives. */
export function importChunk(state: CellState, command: ImportCommand): Applied {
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
  const plain = all === undefined ? undefined : state.hooks.decodeMergeChunk(all);
  const events: CellEvent[] = [];
  try {
    unpack(state, command, new EncodedReader(plain, 'merge chunk'), events);
  } catch (error) {
    if (error instanceof SkeinError && error.code === 'BLOB_NOT_FOUND')
      return { reply: refuse(error.code, error.message), events };
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return {
      reply: refuse('REQUEST_INVALID', `invalid merge chunk from cell ${cell}: ${error.message}`),
      events,
    };
  }
  return { reply: ok, events };
}

/** Imports a complete merge chunk. The chunk is fully validated before the state changes. */
function unpack(
  state: CellState,
  { cell, key }: ImportCommand,
  reader: EncodedReader,
  events: CellEvent[],
): void {
  const what = reader.text();
  const sender = readSender(new EncodedReader(reader.list(), 'sender'));
  if (what === 'cell') {
    const header = readMergeHeader(reader);
    importMergeHeader(state, cell, header, events);
    if (Math.min(sender.level, state.level) < TABLES_LEVEL)
      takeLegacyFlags(state, sender, header, events);
    advanceEvents(state, sender.position);
  } else if (what === 'tables' && state.level >= TABLES_LEVEL) {
    const [tables, writes] = [readTables(reader.list()), readWrites(reader.list())];
    mergeAuditLog(state.audit, readAuditEntries(reader));
    events.push(...mergeTables(state, tables));
    settleProgress(state);
    if (state.level >= MERGE_FACTS_LEVEL) settleRequests(state, events);
    rememberWrites(state, writes);
    state.sharedRevision = state.appliedIndex;
  } else if (what === 'run') {
    const homes = reader.list().map((item): Origin => {
      const home = new EncodedReader(item, 'origin of a run');
      return { cell: home.text() as CellId, number: home.count() };
    });
    takeRun(state, sender, homes, reader.list(), key.endsWith(WITH_VALUES), events);
    if (sender.position >= eventPosition(state)) advanceEvents(state, sender.position);
  } else throw damaged(`unknown merge chunk type ${what}`);
}

/**
 * Imports the drained nodes and the queue pause from a merge header. A cell below `TABLES_LEVEL`
 * sends them there instead of in tables, and does not record undrains or resumes.
 */
function takeLegacyFlags(
  state: CellState,
  sender: Sender,
  { drained, queuePaused }: MergeHeader,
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

/**
 * The highest event position accepted from another cell. It keeps event sequence numbers within the
 * range of safe integers.
 */
const POSITION_MAX = 2 ** 32;

function readSender(reader: EncodedReader): Sender {
  const sender = {
    position: reader.count(),
    now: reader.count(),
    partedAt: reader.count(),
    level: reader.remaining > 0 ? reader.count() : 0,
  };
  if (sender.position > POSITION_MAX)
    throw damaged(`the sender's event position ${sender.position} is out of range`);
  return sender;
}

/**
 * Whether a pause began after the partition started. This cell already has any older pause, and may
 * have lifted it since.
 */
function isNews(state: CellState, sender: Sender, pause: Pause | null): pause is Pause {
  return pause !== null && pause.at > (sender.partedAt || partedAt(state));
}

function readMergeHeader(reader: EncodedReader): MergeHeader {
  const each = (list: readonly EncodedValue[], most: number): EncodedReader[] => {
    if (list.length > most) throw damaged(`a list has ${list.length} items; the limit is ${most}`);
    return list.map((item) => new EncodedReader(item, 'item'));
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
    divergedCells: each(reader.list(), ITEMS_PER_ENTRY_MAX).map(readDivergedCell),
  };
}

function importMergeHeader(
  state: CellState,
  cell: CellId,
  { absent, exclusive, requests, requestHorizon, nodeNames, divergedCells: rivals }: MergeHeader,
  events: CellEvent[],
): void {
  const known = state.lineage.divergedCells.get(cell);
  // Keep waiting for these nodes even if they have a session here. The session may predate the
  // partition, so the node could be leading the other cell by now.
  const awaited = new Set(absentNodes(state));
  // The source cell may have copies of this cell's runs if the two share a history.
  const names = namesOf(state);
  const isRelated = names.has(cell) || requests.some((request) => names.has(request.cell));
  const isAbsent = (node: NodeId): boolean => awaited.has(node) || !state.sessionOfNode.has(node);
  const gone = absent.filter(isAbsent);
  events.push(
    ...setDivergedCell(state, {
      cell,
      after: known?.after ?? state.appliedIndex,
      since: known?.since ?? state.now,
      absent: [...new Set([...(known?.absent ?? []), ...gone])],
      vouched: new Map(),
      exclusive: known?.exclusive === true || (exclusive && isRelated),
      // Neither cell starts modules of the imported runs during the merge, because the source cell
      // resumes those runs if the merge is aborted.
      yields: known?.yields ?? true,
      over: false,
    }),
  );
  const { after } = state.lineage.divergedCells.get(cell)!;
  for (const rival of rivals)
    if (isUnknown(state, rival.cell) && !mutant(state.hooks, 'rivals-left-behind'))
      events.push(
        ...setDivergedCell(state, {
          ...rival,
          after,
          since: state.now,
          absent: rival.absent.filter(isAbsent),
        }),
      );
    // Combine the node lists. A cell that resumed its own log after an aborted merge may have
    // recorded only some nodes of its merge target.
    else if (state.level >= MERGED_ABSENT_LEVEL && state.lineage.divergedCells.has(rival.cell))
      addAbsent(state, rival.cell, rival.absent.filter(isAbsent));
  for (const request of requests) if (!request.isKept) endForgotten(state, request, events);
  const { keys = [], twins = [] } = Object.groupBy(requests, ({ key }) =>
    isDuplicateKey(state, key) ? 'twins' : 'keys',
  );
  rememberForeignKeys(state, keys, requestHorizon);
  // Keep only the markers of removed duplicates. A level-3 cell mistakes such a marker for a
  // request key, and may have continued the run.
  rememberDuplicates(
    state,
    twins.filter(({ isKept }) => !isKept),
  );
  for (const [node, name] of nodeNames)
    if (!state.nodeNames.has(node)) state.nodeNames.set(node, name);
}

/**
 * Whether `cell` is neither this cell, nor one of its predecessors, nor a diverged cell that it
 * already tracks. For those cells, the local record takes precedence over an imported one.
 */
function isUnknown({ cellId, lineage }: CellState, cell: CellId): boolean {
  return (
    cell !== cellId &&
    !lineage.divergedCells.has(cell) &&
    lineage.former.every(({ id }) => id !== cell)
  );
}

/**
 * Cancels the local copy of a run that the source cell has finished and removed, if that copy has
 * unfinished effectful modules. Those modules either ran in the source cell or are no longer
 * wanted.
 */
function endForgotten(state: CellState, request: ForeignRequest, events: CellEvent[]): void {
  const own = state.runs.get(numberOf(state, request) ?? 0);
  if (own === undefined || isRunFinal(own.phase)) return;
  const isTwin = isDuplicateKey(state, request.key);
  if (request.key !== (isTwin ? duplicateKey(own.requestKey, request) : own.requestKey)) return;
  if (own.modules.every((module) => isFinal(module.phase) || !specOf(module).effectful)) return;
  if (!isTwin) endNow(state, own, sentence('removedElsewhere'), events);
  else if (!isPreferred(state, own)) endNow(state, own, sentence('duplicateRemoved'), events);
}

function takeRun(
  state: CellState,
  sender: Sender,
  homes: readonly Origin[],
  plain: readonly EncodedValue[],
  hasValues: boolean,
  events: CellEvent[],
): void {
  const [home] = homes;
  if (home === undefined) throw damaged('an imported run has no origin');
  const number = runOfEntry(state.appliedIndex);
  const run: Writable<RunRecord> = readForeignRun(state, plain, { home, number });
  if (!mutant(state.hooks, 'foreign-times-kept')) shiftTimes(run, state.now - sender.now);
  const isLegacy = state.level < TABLES_LEVEL;
  const isReleased = state.level < MERGE_FACTS_LEVEL;
  const known = knownAs(state, homes, run.requestKey);
  const own = state.runs.get(known ?? 0);
  const continues = own?.summary === false && (run.phase !== 'succeeded' || overrules(own, run));
  if (continues && !hasValues && hasPackedValues(run))
    throw new SkeinError('BLOB_NOT_FOUND', `run ${own.shortId} must be sent with its values`);
  const pause = isNews(state, sender, run.paused) ? run.paused : null;
  if (!isLegacy && sender.level < TABLES_LEVEL && !isRunFinal(run.phase)) {
    migrateRun(run);
    if (own !== undefined && pause === null) run.pauses = null;
  }
  if (!isReleased && sender.level < MERGE_FACTS_LEVEL) deriveFacts(state, run);
  if (known === undefined) {
    if (!isForgottenDuplicate(state, homes, run.requestKey))
      (isLegacy ? importLegacyRun : isReleased ? importLevel5Run : importRun)(
        state,
        homes.filter(isFree),
        run,
        events,
      );
  } else if (own !== undefined) {
    const all = [...originsOf(state, known), ...(isLegacy ? homes : homes.filter(isFree))];
    const each = all.filter((one, at) => all.findIndex((other) => isSameOrigin(one, other)) === at);
    if (isLegacy) mergeLegacyRun(state, each, own, run, pause, events);
    else (isReleased ? mergeLevel5Run : mergeRun)(state, each, own, run, events);
  }
  state.established = true;

  /**
   * Whether an origin (a cell and run number) may be mapped to the imported run. The first origin
   * always may. Any other origin may only if no local run uses it.
   */
  function isFree(one: Origin): boolean {
    const other = numberOf(state, one);
    if (one === home || other === undefined) return true;
    // This cell may have had a different command at that log index. The number is free if no run or
    // request key uses it.
    return (
      !state.runs.has(other) && [...state.requests.values()].every((entry) => entry.run !== other)
    );
  }
}

/**
 * Returns the local number of an imported run if this cell has or once had that run. The request
 * keys must match too, because after a split two cells may give the same id to different runs.
 */
function knownAs(
  state: CellState,
  homes: readonly Origin[],
  requestKey: string,
): RunNumber | undefined {
  for (const [at, home] of homes.entries()) {
    const number = numberOf(state, home);
    if (number === undefined) continue;
    const own = state.runs.get(number);
    const isKnown =
      own === undefined
        ? state.requests.get(requestKey)?.run === number ||
          (at === 0 && isSameOrigin(originOf(state, number), home))
        : own.requestKey === requestKey;
    if (isKnown) return number;
  }
  return undefined;
}
