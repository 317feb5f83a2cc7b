/**
 * Rebuilds a cell from the sections of a snapshot, and validates everything. An inconsistent
 * snapshot raises LOG_DAMAGED, and one in an unknown newer format raises LOG_NEWER.
 * `src/upgrade/replay` converts snapshots below `LEVEL_MIN` before they get here.
 */
import { storedLength, withoutTail } from '../state/files/execution-log.ts';
import { readCheckpoint } from '../rules/executions/checkpoints.ts';
import { countUnmet, isDone } from '../state/conditions.ts';
import { readLogRef } from '../spec/files/files.ts';
import { appendItems, expansionOf } from '../state/foreach.ts';
import { leaveGroup, joinGroup, sortGroup } from '../state/scheduling/groups.ts';
import { SkeinError } from '../../../errors.ts';
import {
  CLAIMS_PER_BATCH_MAX,
  type CellId,
  type Fence,
  type RunNumber,
  type MemberId,
  type NodeId,
  type SessionId,
} from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { EncodedReader, damaged, type EncodedValue } from '../../lib/encoded-value.ts';
import { valuesBytes } from '../rules/summary.ts';
import { isHedgeable } from '../rules/executions/hedges.ts';
import { fenceAt, originOf, publicIdOf, readLineage } from '../state/lineage/lineage.ts';
import type { Origin } from '../state/lineage/lineage-state.ts';
import { LEVEL, LEVEL_MIN } from '../spec/level.ts';
import { FOREACH_ITEMS_MAX, SNAPSHOT_FORMAT, ALL_STATUSES_MASK } from '../spec/limits.ts';
import { indexWorkerClaim, tailsOf, initPhase } from '../state/mutate.ts';
import { worksInRounds } from '../streams/receivers.ts';
import { readMergeFields } from './merge-fields.ts';
import {
  readBeginning,
  readMemory,
  readOutcome,
  readPackRef,
} from '../spec/encoding/outcome-encoding.ts';
import { requestEntry } from '../state/requests/requests.ts';
import { raiseMemory } from '../state/scheduling/raised-memory.ts';
import { newRunInSlices } from '../state/run-record.ts';
import { checkInSlices } from '../spec/run-spec.ts';
import { capabilitiesFit } from '../rules/sessions.ts';
import { addPermit, takePermits } from '../state/scheduling/permits.ts';
import { indexFinishedRepair } from '../state/finished/repair-index.ts';
import { addSource } from '../state/finished/stored-specs.ts';
import { textsOf } from '../spec/encoding/record-encoding.ts';
import { readSpecInSlices } from '../spec/encoding/spec-encoding.ts';
import {
  createCell,
  executionEnds,
  isFinal,
  isRunFinal,
  openModules,
  phaseOrdinal,
  type CellHooks,
  type CellState,
  type Ending,
  type RunConditions,
  type HedgeClaim,
  type ModuleRecord,
  type PastExecution,
  type ListedNode,
  type Pause,
  type RunRecord,
  type Waves,
  type WorkerClaim,
  type Writable,
} from '../state/state.ts';
import { runPhases, modulePhases } from '../spec/events.ts';
import { addAuditEntry, readAuditEntries } from '../state/audit.ts';
import { readTablesInSlices } from '../tables/snapshot.ts';
import type { Capabilities, EarlierExecution } from '../spec/types.ts';
import { readWrites } from '../state/requests/writes.ts';
import { nextWave, restPhase } from '../state/waves.ts';
import { isWorkerHolder } from '../../lib/worker-ids.ts';
import { sessionById } from '../state/accessors.ts';
import { holderOfRun, indexRun } from '../state/requests/duplicates.ts';
import { chargeUser } from '../state/users/slots.ts';
import { codesOfOldNote } from '../../../upgrade/state/note-codes.ts';
import { weightOf } from '../retention/load.ts';
import { runToCompletion, type Slice } from '../../lib/slice.ts';
import { opaqueLength } from '../../lib/values/output-values.ts';
import { VALUE_LENGTH_PER_STEP } from '../../lib/values/opaque-json.ts';
import { indexLiveRun } from '../state/scheduling/live-runs.ts';
import { BacklogReader, isBacklogSection } from '../backlog/sections.ts';
import { lastNumber } from '../state/lineage/run-numbers.ts';
import { readRates } from '../state/scheduling/rates.ts';

/** Reading or deriving one run, and one module of it, costs this many `Slice` steps. */
const RUN_STEPS = 200;
const MODULE_STEPS = 20;

/**
 * Restores a cell from a snapshot.
 * @param header The header that `toSections` produced.
 * @param runs The other sections. Their order matters only if the cell has stored jobs.
 * @throws SkeinError LOG_DAMAGED if the reducer could not have reached this state, or LOG_NEWER.
 */
export function fromSections(
  header: EncodedValue,
  runs: readonly EncodedValue[],
  hooks: CellHooks,
): CellState {
  return runToCompletion((slice) => fromSectionsInSlices(header, runs, hooks, slice));
}

/**
 * The same in slices.
 * @param runs May decode each section when it is requested. It yields undefined to end a slice.
 */
export function* fromSectionsInSlices(
  header: EncodedValue,
  runs: Iterable<EncodedValue | undefined>,
  hooks: CellHooks,
  slice: Slice,
): Generator<undefined, CellState> {
  const state = createCell(hooks);
  try {
    const { runs: expected, requests } = yield* readHeader(
      state,
      new EncodedReader(header, 'header'),
      slice,
    );
    yield* readRequests(state, requests, slice);
    const records: RunRecord[] = [];
    const backlog = new BacklogReader(state.backlog);
    for (const plain of runs) {
      if (plain === undefined) yield undefined;
      else if (isBacklogSection(plain)) yield* backlog.read(plain, slice);
      else records.push(yield* readRun(state, new EncodedReader(plain, 'run'), slice));
    }
    if (backlog.end() !== 0) throw damaged('some stored jobs are missing');
    // All members must visit the runs in the same order, and a promoted one is not the newest.
    if (!state.backlog.isUsed) records.sort((a, b) => a.number - b.number);
    for (const run of records) {
      if (state.runs.has(run.number) || state.backlog.get(run.number))
        throw damaged(`run ${run.number} appears twice`);
      state.runs.set(run.number, run);
    }
    if (state.runs.size !== expected)
      throw damaged(`found ${state.runs.size} runs, but the header lists ${expected}`);
    yield* derive(state, slice);
  } catch (error) {
    if (error instanceof SkeinError) throw error;
    // Malformed data that no explicit check catches is still damage, not a bug in this reader.
    throw new SkeinError('LOG_DAMAGED', 'snapshot: the data is malformed', {}, { cause: error });
  }
  return state;
}

/**
 * Restores a cell from a snapshot's header alone, without runs and their request keys.
 * @throws SkeinError LOG_DAMAGED or LOG_NEWER.
 */
export function headerOf(header: EncodedValue, hooks: CellHooks): CellState {
  const state = createCell(hooks);
  runToCompletion((slice) =>
    readHeader(state, new EncodedReader(header, 'header'), slice, 'pieces'),
  );
  return state;
}

/** Like `headerOf`, but in slices, and with the request keys and the ending claims. */
export function* headerInSlices(
  header: EncodedValue,
  hooks: CellHooks,
  slice: Slice,
): Generator<undefined, CellState> {
  const state = createCell(hooks);
  const { requests } = yield* readHeader(state, new EncodedReader(header, 'header'), slice);
  yield* readRequests(state, requests, slice);
  return state;
}

/**
 * Salvages a partly damaged snapshot, keeping every run that is consistent with the rest. Claims of
 * unknown sessions are dropped.
 * @throws SkeinError LOG_DAMAGED or LOG_NEWER, if the header cannot be read.
 */
export function fromPieces(
  header: EncodedValue,
  pieces: readonly EncodedValue[],
  hooks: CellHooks,
): CellState {
  const runs = pieces.filter((piece) => !isBacklogSection(piece));
  const attempt = (some: readonly EncodedValue[]): CellState => {
    const state = createCell(hooks);
    const { requests } = runToCompletion((slice) =>
      readHeader(state, new EncodedReader(header, 'header'), slice, 'pieces'),
    );
    runToCompletion((slice) => readRequests(state, requests, slice));
    for (const plain of some) {
      const run = runToCompletion((slice) =>
        readRun(state, new EncodedReader(plain, 'run'), slice),
      );
      for (const module of run.modules) giveUpLost(state, module);
      state.runs.set(run.number, run);
    }
    for (const [key, { run }] of state.requests)
      if (!state.runs.has(run)) state.requests.delete(key);
    runToCompletion((slice) => derive(state, slice));
    return state;
  };
  const fits = (some: readonly EncodedValue[]): boolean => {
    try {
      attempt(some);
      return true;
    } catch {
      return false;
    }
  };
  // Bisect to find the damaged runs, because they are few and every attempt rereads the possibly
  // large header.
  const fitting = (some: readonly EncodedValue[]): readonly EncodedValue[] => {
    if (fits(some)) return some;
    if (some.length <= 1) return [];
    const middle = some.length >> 1;
    const [first, second] = [fitting(some.slice(0, middle)), fitting(some.slice(middle))];
    const both = [...first, ...second];
    if (fits(both)) return both;
    return first.length < second.length ? second : first;
  };
  const state = attempt(inOrder(fitting(runs)));
  salvageBacklog(state, pieces.filter(isBacklogSection));
  return state;
}

function salvageBacklog(state: CellState, sections: readonly EncodedValue[]): void {
  const reader = new BacklogReader(state.backlog);
  for (const section of sections)
    try {
      runToCompletion((slice) => reader.read(section, slice, true));
    } catch (error) {
      if (!(error instanceof SkeinError)) throw error;
    }
  reader.end();
}

/** Sorts run sections by run number, which is their first field. */
function inOrder(runs: readonly EncodedValue[]): readonly EncodedValue[] {
  const numberOf = (run: EncodedValue): number => new EncodedReader(run, 'run').count();
  return runs.toSorted((a, b) => numberOf(a) - numberOf(b));
}

function giveUpLost(state: CellState, module: ModuleRecord): void {
  const writable = module as Writable<ModuleRecord>;
  if (module.hedge !== null && !state.sessions.has(module.hedge.session)) writable.hedge = null;
  if (module.session === 0 || state.sessions.has(module.session)) return;
  writable.session = 0;
  writable.hedge = null;
  initPhase(module, 'ready');
}

function* each(list: readonly EncodedValue[], what: string): Generator<EncodedReader> {
  for (const item of list) yield new EncodedReader(item, what);
}

/**
 * Reads a snapshot's header into `state`.
 * @param of With `pieces`, the claims in the header are skipped, because the runs that they refer
 * to may be lost.
 * @returns The number of runs in the snapshot, and the request keys for `readRequests`.
 */
function* readHeader(
  state: CellState,
  reader: EncodedReader,
  slice: Slice,
  of: 'whole' | 'pieces' = 'whole',
): Generator<undefined, { readonly runs: number; readonly requests: readonly EncodedValue[] }> {
  readFormat(reader);
  state.cellId = reader.text() as CellId;
  state.clusterName = reader.text();
  state.createdAt = reader.count();
  state.founder = reader.text() as NodeId;
  state.appliedIndex = reader.count();
  state.now = reader.count();
  state.established = reader.flag();
  state.closedFor = reader.text() as CellId;
  readSessions(state, reader.list());
  for (const node of reader.list()) state.drained.add(node as NodeId);
  state.queuePaused = readPause(reader.listOrNull());
  const ending = reader.list();
  const awaitingCopies = reader.list();
  if (of === 'whole') {
    for (const item of each(ending, 'ending claim')) readEnding(state, item);
    for (const fence of awaitingCopies) state.awaitingCopies.add(fence as Fence);
  }
  for (const item of each(reader.list(), 'node name'))
    state.nodeNames.set(item.text() as NodeId, item.text());
  const requests = reader.list();
  state.requestHorizon = reader.count();
  readUnfinished(state, reader.list());
  for (const item of each(reader.list(), 'learned pipeline')) {
    const averages = new Map<string, number>();
    state.learned.set(item.text(), averages);
    for (const pair of each(item.list(), 'learned module'))
      averages.set(pair.text(), pair.number());
  }
  const runs = reader.count();
  state.level = reader.count();
  if (state.level < LEVEL_MIN) throw damaged(`level ${state.level} must be converted first`);
  if (state.level > LEVEL)
    throw newer(`has level ${state.level}, but this version supports levels up to ${LEVEL}`);
  const lineage = reader.remaining > 0 ? reader.listOrNull() : null;
  if (lineage !== null) readLineage(state, lineage);
  if (reader.remaining > 0) {
    state.sharedRevision = reader.count();
    Object.assign(state.tables, yield* readTablesInSlices(reader.list(), slice));
    for (const [write, reply] of readWrites(reader.list())) state.writes.set(write, reply);
    for (const entry of readAuditEntries(reader)) addAuditEntry(state.audit, entry);
    state.rates.merge(readRates(reader));
  }
  reader.end();
  return { runs, requests };
}

function* readRequests(
  state: CellState,
  list: readonly EncodedValue[],
  slice: Slice,
): Generator<undefined, void> {
  for (const item of each(list, 'request')) {
    const key = item.text();
    const run = item.count();
    const at = item.count();
    const isJoined = item.remaining === 3;
    const home =
      item.remaining < 2
        ? undefined
        : { cell: item.text() as CellId, number: item.count() as RunNumber };
    const isGenerated = item.remaining === 1 && item.flag();
    if (mutant(state.hooks, 'dedupe-not-restored')) continue;
    const entry = requestEntry(state, { key, run, at, home });
    state.requests.set(key, {
      ...entry,
      ...(isGenerated && { isGenerated }),
      ...(isJoined && { isJoined }),
    });
    if (slice.spent(MODULE_STEPS)) yield undefined;
  }
}

function readFormat(reader: EncodedReader): void {
  const format = reader.count();
  if (format > SNAPSHOT_FORMAT)
    throw newer(`has format ${format}, but this version reads formats up to ${SNAPSHOT_FORMAT}`);
  if (format < SNAPSHOT_FORMAT) throw damaged(`format ${format} must be converted first`);
}

/**
 * Returns the error for a snapshot from a newer version. The snapshot is not damaged, since that
 * version can read it.
 */
function newer(what: string): SkeinError {
  return new SkeinError(
    'LOG_NEWER',
    `The log was written by a newer version: its snapshot ${what}`,
  );
}

export function readPause(plain: readonly EncodedValue[] | null): Pause | null {
  if (plain === null) return null;
  const reader = new EncodedReader(plain, 'pause');
  const pause = { reason: reader.text(), at: reader.count() };
  reader.end();
  return pause;
}

function readEnding(state: CellState, reader: EncodedReader): void {
  const claim = {
    run: reader.count(),
    module: reader.count(),
    fence: reader.count(),
    session: reader.count(),
  };
  const keys = textsOf(reader.list());
  reader.end();
  if (
    !state.sessions.has(claim.session) ||
    state.ending.has(claim.fence) ||
    keys.length === 0 ||
    new Set(keys).size !== keys.length
  )
    throw damaged(`the stopping claim ${claim.fence} is invalid`);
  state.ending.set(claim.fence, { ...claim, keys });
  for (const key of keys) addPermit(state, key, claim);
}

function readSessions(state: CellState, list: readonly EncodedValue[]): void {
  for (const item of each(list, 'session')) {
    const id = item.count();
    const nodeId = item.text() as NodeId;
    const member = item.text() as MemberId | '';
    const bootId = item.text();
    const name = item.text();
    const capabilities = item.json() as Capabilities;
    const openedAt = item.count();
    item.end();
    if (!capabilitiesFit(capabilities))
      throw damaged(`the capabilities of session ${id} are invalid`);
    if (state.sessions.has(id) || state.sessionOfNode.has(nodeId))
      throw damaged(`node ${nodeId} has two sessions`);
    state.sessions.set(id, {
      id,
      nodeId,
      member,
      bootId,
      name,
      capabilities,
      openedAt,
      milliCpuUsed: 0,
      memoryUsed: 0,
      claims: new Map(),
      fitsMemo: new Map(),
    });
    state.sessionOfNode.set(nodeId, id);
  }
}

function readUnfinished(state: CellState, list: readonly EncodedValue[]): void {
  for (const item of each(list, 'unfinished submit')) {
    const key = item.text();
    const parts = item.count();
    const at = item.count();
    const received = item.list().map((part) => (part instanceof Uint8Array ? part : undefined));
    if (received.length !== parts)
      throw damaged(`the unfinished submit ${key} has the wrong number of parts`);
    const bytes = received.reduce((sum, part) => sum + (part?.length ?? 0), 0);
    state.unfinished.set(key, { parts, received, bytes, at });
    state.unfinishedBytes += bytes;
  }
}

function pick<T>(values: readonly T[], ordinal: number, what: string): T {
  const value = values[ordinal];
  if (value === undefined) throw damaged(`unknown ${what} ${ordinal}`);
  return value;
}

/** The origin of an imported run, and its number in this cell. */
export interface Place {
  readonly home: Origin;
  readonly number: RunNumber;
}

/** An index higher than any log can reach. */
const INDEX_MAX = 2 ** 41 - 1;

/**
 * Decodes a run from another cell's snapshot section, and drops its claims.
 * @throws SkeinError LOG_DAMAGED
 */
export function readForeignRun(
  { hooks, level }: CellState,
  plain: readonly EncodedValue[],
  place: Place,
): RunRecord {
  const source = createCell(hooks);
  source.level = level;
  source.cellId = place.home.cell;
  source.appliedIndex = INDEX_MAX;
  const run = runToCompletion((slice) =>
    readRun(source, new EncodedReader(plain, 'run'), slice, place),
  );
  if (run.waves !== null) deriveWaves(run, run.waves);
  for (const module of run.modules) {
    (module as Writable<ModuleRecord>).waitingOn = countUnmet(module);
    if (module.reusedFrom !== 0) (module as Writable<ModuleRecord>).reusedFrom = place.number;
    giveUpLost(source, module);
  }
  for (const module of run.modules)
    if (module.phase === 'ready' || module.phase === 'waiting')
      initPhase(module, restPhase(module));
  // `rerunOf` is a run number of the source cell, which has no meaning in this cell.
  return Object.assign(run, { rerunOf: 0, rerunOfId: '' });
}

/** Adds a run from another cell to the state. */
export function insertRun(state: CellState, run: RunRecord): void {
  Object.assign(run, { revision: state.appliedIndex, shared: !isRunFinal(run.phase) });
  state.runs.set(run.number, run);
  // If both cells have cached the same work, the local result keeps the cache key.
  const keys = new Set<string>();
  for (const module of run.modules as readonly Writable<ModuleRecord>[]) {
    const { cacheKey, phase } = module;
    if (phase !== 'succeeded' || state.cache.has(cacheKey) || keys.has(cacheKey))
      module.cacheKey = '';
    keys.add(cacheKey);
  }
  runToCompletion((slice) => deriveRun(state, run, slice));
  if (isRunFinal(run.phase)) addFinished(state, run);
}

export function* readRun(
  state: CellState,
  reader: EncodedReader,
  slice: Slice,
  place?: Place,
): Generator<undefined, RunRecord> {
  if (slice.spent(RUN_STEPS)) yield undefined;
  const stored = reader.count();
  const revision = reader.count();
  const { home, number } = place ?? { home: originOf(state, stored), number: stored };
  if (stored < 1 || stored > lastNumber(state) || revision > state.appliedIndex)
    throw damaged(`run ${stored} at revision ${revision} is newer than the snapshot`);
  const requestKey = reader.text();
  const phase = pick(runPhases, reader.count(), 'run phase');
  const submittedAt = reader.count();
  const startedAt = reader.count();
  const finishedAt = reader.count();
  const reason = reader.text();
  const paused = readPause(reader.listOrNull());
  const summary = reader.flag();
  const spec = yield* readSpecInSlices(reader.list(), summary, slice);
  const checked = yield* checkInSlices(spec, slice);
  if ('code' in checked) throw damaged(`the spec of run ${number} is invalid: ${checked.message}`);
  if (state.cellId === '') throw damaged('there are runs but no cell id');
  const given = { home, number, spec, requestKey, at: submittedAt, revision };
  const run: Writable<RunRecord> = yield* newRunInSlices(given, checked, slice);
  if ((phase === 'paused') !== (paused !== null))
    throw damaged(
      `run ${number} is ${phase}, but has ${paused === null ? 'no' : 'a'} pause record`,
    );
  Object.assign(run, {
    phase,
    startedAt,
    finishedAt,
    reason,
    paused,
    summary,
    ...(summary ? { waves: null } : {}),
  });
  const expansions = reader.list();
  const modules = reader.list();
  readExpansions(run, expansions, modules.length);
  if (slice.spent(run.modules.length)) yield undefined;
  if (modules.length !== run.modules.length)
    throw damaged(
      `run ${number} has ${modules.length} modules, but its spec has ${run.modules.length}`,
    );
  const nodes = textsOf(reader.list()) as NodeId[];
  for (const module of run.modules) {
    readModule(state, module, modules[module.index]!, nodes);
    const valueSteps = opaqueLength(module.outcome?.values) / VALUE_LENGTH_PER_STEP;
    if (slice.spent(2 * MODULE_STEPS + valueSteps)) yield undefined;
  }
  run.source = reader.bytesOrNull();
  run.rerunOf = reader.count();
  if (run.rerunOf !== 0) run.rerunOfId = publicIdOf(state, run.rerunOf);
  for (const index of reader.list()) readUnconfirmed(run, index as number);
  if (isRunFinal(phase)) run.flow = null;
  if (run.flow !== null)
    run.flow = readRunConditions(run, new EncodedReader(reader.list(), 'flow'));
  if (reader.remaining > 0) run.shared = reader.flag();
  if (reader.remaining > 0) readMergeFields(run, reader.list());
  reader.end();
  if (summary) state.sharedParts.share(run);
  return run;
}

function readRunConditions(
  { number, spec, modules }: RunRecord,
  reader: EncodedReader,
): RunConditions {
  const standings = reader.bytesOrNull();
  const pairs = reader.list() as readonly number[];
  const ending = reader.listOrNull();
  reader.end();
  if (standings?.length !== spec.modules.length || standings.some((one) => one > ALL_STATUSES_MASK))
    throw damaged(`the module statuses of run ${number} are invalid`);
  const answers = new Map<number, number>();
  for (let at = 0; at < pairs.length; at += 2) {
    const [position, under] = [pairs[at]!, pairs[at + 1]];
    if (modules[position] === undefined || under === undefined)
      throw damaged(`the condition results of run ${number} are invalid`);
    answers.set(position, under);
  }
  return {
    statuses: standings.slice(),
    answers,
    ending: ending === null ? null : readEnd(ending),
  };
}

function readEnd(plain: readonly EncodedValue[]): Ending {
  const reader = new EncodedReader(plain, 'ending');
  const phase = reader.flag() ? 'failed' : 'cancelled';
  const ending = { phase, reason: reader.text(), cancelled: reader.flag() } as const;
  reader.end();
  return ending;
}

function readUnconfirmed({ number, phase, modules, unconfirmed }: RunRecord, index: number): void {
  const module = modules[index];
  if (
    isRunFinal(phase) ||
    module?.phase !== 'succeeded' ||
    module.reusedFrom === 0 ||
    module.outcome?.files === undefined
  )
    throw damaged(`run ${number} lists unconfirmed files for a module that reused none`);
  unconfirmed.add(index);
}

/**
 * Recreates the items of a run's `foreach` modules.
 * @param modulesMax The number of modules in the section, which bounds how many records are
 * created.
 */
function readExpansions(run: RunRecord, list: readonly EncodedValue[], modulesMax: number): void {
  for (const item of each(list, 'expansion')) {
    const template = run.modules[item.count()];
    const count = item.count();
    const readNodes = (): ListedNode[] => Array.from(each(item.list(), 'node'), readListedNode);
    const [nodes, leftOut] = item.remaining > 0 ? [readNodes(), readNodes()] : [undefined, []];
    item.end();
    const foreach = template === undefined ? undefined : run.spec.modules[template.index]?.foreach;
    if (
      template === undefined ||
      template.item !== -1 ||
      (!run.summary && foreach === undefined) ||
      (!run.summary && (foreach?.source.type === 'nodes') !== (nodes !== undefined)) ||
      (nodes !== undefined && nodes.length !== count) ||
      count > FOREACH_ITEMS_MAX ||
      run.modules.length + count > modulesMax ||
      run.expansions.has(template.index)
    )
      throw damaged(`the foreach items of run ${run.number} are invalid`);
    const expansion = appendItems(run, template, count, nodes);
    if (leftOut.length > 0) expansion.leftOut = leftOut;
    run.counts[phaseOrdinal.ready]! += count;
  }
}

function readListedNode(reader: EncodedReader): ListedNode {
  const node = {
    nodeId: reader.text() as NodeId,
    name: reader.text(),
    hasMatched: reader.flag(),
    wasOnline: reader.flag(),
  };
  reader.end();
  return node;
}

function readModule(
  state: CellState,
  module: ModuleRecord,
  plain: EncodedValue,
  nodes: readonly NodeId[],
): void {
  if (typeof plain === 'number')
    return initPhase(module, pick(modulePhases, plain, 'module phase'));
  const reader = new EncodedReader(plain, 'module');
  initPhase(module, pick(modulePhases, reader.count(), 'module phase'));
  const writable = module as Writable<ModuleRecord>;
  writable.generation = reader.count();
  writable.attempt = reader.count();
  writable.failures = reader.count();
  writable.losses = reader.count();
  writable.fence = reader.count();
  if (module.fence > fenceAt(state, state.appliedIndex, CLAIMS_PER_BATCH_MAX - 1))
    throw damaged(`fence ${module.fence} is newer than the snapshot`);
  writable.countedFence = reader.count();
  writable.lostFence = reader.count();
  writable.acceptedFence = reader.count();
  writable.session = reader.count();
  writable.nodeId = reader.text() as NodeId;
  const earlier: { fence: Fence; nodeId: NodeId }[] = [];
  for (const item of each(reader.list(), 'earlier claim'))
    earlier.push({ fence: item.count(), nodeId: item.text() as NodeId });
  writable.earlier = earlier;
  const hedge = reader.listOrNull();
  writable.hedge = hedge === null ? null : readHedge(new EncodedReader(hedge, 'hedge'));
  writable.hedged = reader.flag();
  writable.notBefore = reader.count();
  writable.startedAt = reader.count();
  writable.finishedAt = reader.count();
  const outcome = reader.listOrNull();
  writable.outcome = outcome === null ? null : readOutcome(new EncodedReader(outcome, 'outcome'));
  writable.note = reader.text();
  writable.checkpoint = readCheckpoint(reader.listOrNull());
  writable.cacheKey = reader.text();
  writable.reusedFrom = reader.count();
  writable.executions = Array.from(each(reader.list(), 'execution'), readExecution);
  writable.holders = reader.list().map((number) => pick(nodes, number as number, 'holder'));
  writable.staleFence = reader.count();
  writable.inputsMissed = reader.count();
  if (reader.remaining > 0) {
    writable.readyAt = reader.count();
    writable.past = Array.from(each(reader.list(), 'past execution'), readPast);
  }
  const memoryRaised = reader.remaining > 0 ? reader.count() : 0;
  if (memoryRaised > 0) raiseMemory(module, memoryRaised);
  const claim = reader.remaining > 0 ? reader.listOrNull() : null;
  if (claim !== null)
    writable.workerClaim = readWorkerClaim(new EncodedReader(claim, 'claim of a worker'));
  writable.noteCodes =
    reader.remaining > 0 ? reader.count() : codesOfOldNote(module.phase, module.note);
  reader.end();
}

function readWorkerClaim(reader: EncodedReader): WorkerClaim {
  const claim = {
    key: reader.text(),
    inputsHash: reader.text(),
    logBytes: reader.count(),
    logTail: reader.text(),
    logReport: reader.text(),
  };
  reader.end();
  return claim;
}

function readPast(reader: EncodedReader): PastExecution {
  const execution = {
    fence: reader.count(),
    attempt: reader.count(),
    nodeId: reader.text() as NodeId | '',
    end: pick(executionEnds, reader.count(), 'end of an execution'),
    code: reader.text(),
    readyAt: reader.count(),
    claimedAt: reader.count(),
    endedAt: reader.count(),
    durationMs: reader.number(),
    beginning: readBeginning(reader),
    ...readMemory(reader),
  };
  reader.end();
  return execution;
}

function readExecution(reader: EncodedReader): EarlierExecution {
  const execution = {
    fence: reader.count(),
    attempt: reader.count(),
    nodeId: reader.text() as NodeId,
    code: reader.text(),
    tail: reader.text(),
    log: readLogRef(reader.listOrNull()),
    ...(reader.remaining === 0 ? {} : { logIndex: reader.text() }),
  };
  const packedLog = readPackRef(reader);
  reader.end();
  return packedLog === undefined ? execution : { ...withoutTail(execution), packedLog };
}

function readHedge(reader: EncodedReader): HedgeClaim {
  const hedge = {
    fence: reader.count(),
    session: reader.count(),
    nodeId: reader.text() as NodeId,
    startedAt: reader.count(),
  };
  reader.end();
  return hedge;
}

/**
 * Rebuilds all derived fields, and checks them against the stored fields where the two could
 * disagree.
 */
function* derive(state: CellState, slice: Slice): Generator<undefined, void> {
  let awaitingCopies = 0;
  for (const run of state.runs.values()) {
    if (run.waves !== null) deriveWaves(run, run.waves);
    yield* deriveRun(state, run, slice);
    awaitingCopies += run.awaitingCopies;
  }
  for (const run of state.runs.values()) {
    const holder = holderOfRun(state, run);
    if (holder === undefined) continue;
    state.held.set(run.number, holder.number);
    leaveGroup(state, run, []);
  }
  for (const group of state.groups.values()) sortGroup(group);
  if (awaitingCopies !== state.awaitingCopies.size)
    throw damaged('a claim that is waiting for copies does not exist');
  const finished = [...state.runs.values()].filter((run) => isRunFinal(run.phase));
  for (const run of finished.sort((a, b) => a.finishedAt - b.finishedAt || a.number - b.number))
    addFinished(state, run);
}

function* deriveRun(state: CellState, run: RunRecord, slice: Slice): Generator<undefined, void> {
  indexRun(state, run);
  for (const module of run.modules) {
    deriveModule(state, run, module);
    if (slice.spent(MODULE_STEPS)) yield undefined;
  }
  const final = isRunFinal(run.phase);
  if (run.source !== null && !final)
    throw damaged(
      `run ${run.number} is ${run.phase} but has a stored spec, which only finished runs have`,
    );
  if (final !== isDone(run) || final !== run.summary)
    throw damaged(`run ${run.number} is ${run.phase} with ${openModules(run)} open modules`);
  if (final) return;
  state.liveModules += run.modules.length;
  indexLiveRun(state, run);
  joinGroup(state, run);
}

function addFinished(state: CellState, run: RunRecord): void {
  state.finished.set(run.number, run);
  indexFinishedRepair(state, run);
  if (run.source !== null) addSource(state, run);
  state.finishedModules += run.modules.length;
  state.finishedBytes += weightOf(run, 'bytes');
}

function deriveWaves({ modules }: RunRecord, waves: Waves): void {
  for (const { phase, index, item } of modules)
    if (isFinal(phase) && item === -1) waves.open[waves.of[index]!]!--;
  nextWave(waves);
}

function deriveModule(state: CellState, run: RunRecord, module: ModuleRecord): void {
  const writable = module as Writable<ModuleRecord>;
  const isItem = module.item !== -1;
  writable.waitingOn = countUnmet(module);
  const where = `module ${module.index} of run ${run.number}`;
  if (module.cacheKey !== '') {
    if (module.phase !== 'succeeded' || state.cache.has(module.cacheKey))
      throw damaged(`${where} has a cache key without a result, or shares its cache key`);
    state.cache.set(module.cacheKey, module);
  }
  // Check only waiting and ready modules. A claimed module keeps running when a dependency, or a
  // module of an earlier wave, has to run again.
  if (
    (module.phase === 'waiting' || module.phase === 'ready') &&
    module.phase !== restPhase(module) &&
    !(module.phase === 'ready' && worksInRounds(module))
  )
    throw damaged(`${where} is ${module.phase} with ${module.waitingOn} open dependencies`);
  if (isItem) deriveItem(module, where);
  // A finished run's spec no longer records which modules had `foreach`, so only the phase is
  // checked.
  else if (module.phase === 'expanded' && !run.expansions.has(module.index))
    throw damaged(`${where} is expanded but has no items`);
  if ((module.phase === 'claimed') !== (module.session !== 0))
    throw damaged(`${where} is ${module.phase} in session ${module.session}`);
  const totals = run as Writable<RunRecord>;
  totals.remade += module.generation - 1;
  totals.valuesBytes += valuesBytes(module.outcome);
  totals.tailsLength += storedLength(module.outcome) + tailsOf(module.executions);
  if (module.session === 0) {
    if (module.hedge !== null) throw damaged(`${where} has a hedge but no claim`);
    return;
  }
  deriveClaim(state, module, module.fence, module.session, module.nodeId, where);
  const { hedge } = module;
  if (hedge === null) return;
  if (
    !isHedgeable(module) ||
    !module.hedged ||
    hedge.nodeId === module.nodeId ||
    hedge.fence <= module.fence
  )
    throw damaged(`the hedge of ${where} is invalid`);
  totals.hedges++;
  deriveClaim(state, module, hedge.fence, hedge.session, hedge.nodeId, where);
}

function deriveItem(item: ModuleRecord, where: string): void {
  const expansion = expansionOf(item);
  const { phase } = item.run.modules[item.template]!;
  if (isFinal(item.phase)) expansion.open--;
  else if (phase !== 'expanded')
    throw damaged(`${where} is ${item.phase}, but its foreach module is ${phase}`);
  if (item.phase === 'failed') expansion.failed++;
  if (item.phase === 'claimed') expansion.claimed++;
}

function deriveClaim(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  id: SessionId,
  node: NodeId | '',
  where: string,
): void {
  const session = sessionById(state, id);
  const isWorker = session === state.workerSession;
  const isOwn = isWorker ? isWorkerHolder(node) : session?.nodeId === node;
  if (session === undefined || !isOwn || session.claims.has(fence))
    throw damaged(`${where} has a claim without a matching session`);
  if (state.ending.has(fence)) throw damaged(`${where} has a claim that is both live and stopping`);
  const holder = session as Writable<typeof session>;
  session.claims.set(fence, module);
  if (isWorker) indexWorkerClaim(state, module, true);
  if (state.awaitingCopies.has(fence)) {
    (module.run as Writable<RunRecord>).awaitingCopies++;
    return;
  }
  holder.milliCpuUsed += module.requirement.milliCpu;
  holder.memoryUsed += module.requirement.memory;
  (module.run as Writable<RunRecord>).milliCpuUsed += module.requirement.milliCpu;
  chargeUser(state, module, 1);
  takePermits(state, module, id, fence);
}
