/**
 * Encodes the backlog as sections of a snapshot: a summary, the lanes, and pages of jobs and of
 * kept keys. Each begins with a text, whereas the section of a run begins with a number.
 */
import { limit } from '../../../records/module.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { versionOf } from '../../lib/collections/sorted-blocks.ts';
import { damaged, EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import type { CellId, NodeId, RunNumber } from '../../lib/ids.ts';
import type { Slice } from '../../lib/slice.ts';
import { decodeStoredRun } from '../occasions/stored-run.ts';
import { textsOf } from '../spec/encoding/record-encoding.ts';
import { fitOf } from '../spec/record-check.ts';
import { specProblem } from '../spec/run-spec.ts';
import { submittedTaskOf } from '../spec/submitted-task.ts';
import type { Limit } from '../spec/types.ts';
import type { Origin } from '../state/lineage/lineage-state.ts';
import { Backlog } from '../state/backlog/backlog.ts';
import {
  Lane,
  type JobExtras,
  type Postponement,
  type StoredJob,
  type Template,
} from '../state/backlog/lane.ts';
import { keyClasses, type JobCancel, type KeptKey } from '../state/backlog/kept-keys.ts';

/** Reading and indexing one job costs this many `Slice` steps. */
const JOB_STEPS = 10;

const isLimit = fitOf(limit);

export interface BacklogSection {
  /** Stays the same object while the section is unchanged. */
  readonly version: object;
  /** Call it before the next `apply`. It is quick, and returns an encoder that may run later. */
  readonly freeze: () => () => EncodedValue;
}

/** Returns no sections for a cell that has never stored a job. */
export function backlogSections(backlog: Backlog): BacklogSection[] {
  if (!backlog.isUsed) return [];
  const { revision, size, seen, lanes, jobs, keptKeys } = backlog;
  return [
    { version: {}, freeze: () => constant(['backlog', revision, size, encodeSeen(seen)]) },
    ...Array.from(lanes.values(), (lane) => ({
      version: lane.version,
      freeze: () => constant(encodeLane(lane)),
    })),
    ...jobs.blocks.map((page) => ({
      version: versionOf(page),
      freeze: () => encodePage.bind(undefined, page.items.slice()),
    })),
    ...keptKeys.pages.map((page) => ({
      version: versionOf(page),
      freeze: () => encodeKeyPage.bind(undefined, page.items.slice()),
    })),
  ];
}

function constant(plain: EncodedValue): () => EncodedValue {
  return () => plain;
}

function encodePage(jobs: readonly StoredJob[]): EncodedValue {
  return ['jobs', jobs.map((job) => [job.number, job.lane.id, ...encodeJob(job)])];
}

function encodeKeyPage(keys: readonly KeptKey[]): EncodedValue {
  return ['keys', ...encodeKeys(keys)];
}

/**
 * Returns a table of cells, the keys, which refer to it, and a table of their cancels if they have
 * any. An explicit key without a cancel has the form of the previous release.
 */
export function encodeKeys(keys: readonly KeptKey[]): EncodedValue[] {
  const cells = [...new Set(keys.map(({ cell }) => cell))];
  const cancels: EncodedValue[] = [];
  // Members must agree on the table, so equal cancels are found by their content.
  const positions = new Map<string, number>();
  const positionOf = ({ task, reason, at }: JobCancel): number =>
    getOrCreate(positions, `${at} ${task} ${reason}`, () => cancels.push([task, reason, at]) - 1);
  const rows = keys.map(({ digest, until, addedAt, cell, number, keyClass, cancel }) => {
    const row = [digest, until, addedAt, cells.indexOf(cell), number];
    if (keyClass !== 'explicit' || cancel !== undefined) row.push(keyClasses.indexOf(keyClass));
    if (cancel !== undefined) row.push(positionOf(cancel));
    return row;
  });
  return cancels.length === 0 ? [cells, rows] : [cells, rows, cancels];
}

/** @throws SkeinError LOG_DAMAGED */
export function readKeys(reader: EncodedReader): KeptKey[] {
  const cells = textsOf(reader.list()) as CellId[];
  const rows = reader.list();
  const cancels = reader.remaining > 0 ? reader.list().map(readCancel) : [];
  return rows.map((plain) => {
    const row = new EncodedReader(plain, 'kept key');
    const [digest, until, addedAt] = [row.text(), row.count(), row.count()];
    const [cell, number] = [entryOf(cells, row.count()), row.count()];
    const keyClass = row.remaining > 0 ? entryOf(keyClasses, row.count()) : 'explicit';
    const cancel = row.remaining > 0 ? entryOf(cancels, row.count()) : undefined;
    return { digest, until, addedAt, cell, number, keyClass, cancel };
  });
}

function readCancel(plain: EncodedValue): JobCancel {
  const reader = new EncodedReader(plain, 'cancel of jobs');
  return { task: reader.text(), reason: reader.text(), at: reader.count() };
}

function entryOf<T>(table: readonly T[], position: number): T {
  const entry = table[position];
  if (entry === undefined) throw damaged('a kept key refers to a missing entry');
  return entry;
}

/**
 * Reads one section without the others.
 * @throws SkeinError LOG_DAMAGED
 */
export function* checkBacklogSection(
  plain: EncodedValue,
  slice: Slice,
): Generator<undefined, void> {
  yield* new BacklogReader(new Backlog()).read(plain, slice, true);
}

export function isBacklogSection(plain: EncodedValue): boolean {
  return Array.isArray(plain) && typeof plain[0] === 'string';
}

export function encodeSeen(seen: ReadonlyMap<CellId, RunNumber>): EncodedValue {
  return Array.from(seen, ([cell, number]) => [cell, number]);
}

function encodeLane({ id, template, isShared, source }: Lane): EncodedValue {
  const from = source === undefined ? null : [source.cell, source.id];
  return ['lane', id, isShared, from, encodeTemplate(template)];
}

export function encodeTemplate(template: Template): EncodedValue {
  const { name, trigger, version, spec, isTrusted, hasLegacyKeys, hasDelay, isTimed } = template;
  const starter = [template.startedBy, template.tokenId, template.slotsMax, template.user];
  return [
    name,
    trigger,
    version.id,
    version.count,
    spec,
    isTrusted,
    hasLegacyKeys,
    hasDelay,
    isTimed,
    ...starter,
    ...(template.isPostponed ? [true] : []),
  ];
}

/** @throws SkeinError LOG_DAMAGED */
export function readTemplate(plain: readonly EncodedValue[]): Template {
  const reader = new EncodedReader(plain, 'template of jobs');
  const template = {
    name: reader.text(),
    trigger: reader.text(),
    version: { id: reader.text(), count: reader.count() },
    spec: reader.text(),
    isTrusted: reader.flag(),
    hasLegacyKeys: reader.flag(),
    hasDelay: reader.flag(),
    isTimed: reader.flag(),
    startedBy: reader.text(),
    tokenId: reader.text(),
    slotsMax: reader.count(),
    user: reader.text(),
    ...(reader.remaining > 0 && reader.flag() && { isPostponed: true as const }),
  };
  reader.end();
  const spec = decodeStoredRun(template.spec);
  if (spec === undefined || specProblem(spec) !== undefined || submittedTaskOf(spec) === undefined)
    throw damaged(`the stored jobs of ${template.name} have no valid task`);
  return { ...template, task: spec.name };
}

/** The fields of a job that are the same in every cell. */
export type JobFields = Omit<StoredJob, 'number' | 'lane'>;

/** The times are differences, which are short. */
export function encodeJob(job: JobFields): EncodedValue[] {
  const { at, time, dueAt, delayMs, occasion, input = null, extras } = job;
  const fields = [at, time - at, dueAt - time - delayMs, delayMs, occasion, input];
  if (extras === undefined) return fields;
  const { debounce = '', unique = '', limits = [], earlierRuns = [], homes = [] } = extras;
  const { inputFile, postponement } = extras;
  return [
    ...fields,
    debounce,
    unique,
    limits.map(({ key, max, perMs }) => (perMs === undefined ? [key, max] : [key, max, perMs])),
    earlierRuns,
    homes.map(({ cell, number }) => [cell, number]),
    ...(inputFile || postponement ? [inputFile?.cid ?? '', inputFile?.size ?? 0] : []),
    ...(postponement ? [encodePostponement(postponement)] : []),
  ];
}

function encodePostponement(postponement: Postponement): EncodedValue {
  const { storedAt, firstDueAt, runStartedAt, notBefore, failures, losses } = postponement;
  const { attempt, fence, nodeId, claimedAt, endedAt } = postponement;
  const execution = [attempt, fence, nodeId, claimedAt, endedAt];
  return [storedAt, firstDueAt, runStartedAt, notBefore, failures, losses, ...execution];
}

function readPostponement(plain: EncodedValue): Postponement {
  const reader = new EncodedReader(plain, 'postponement of a job');
  return {
    storedAt: reader.count(),
    firstDueAt: reader.number(),
    runStartedAt: reader.count(),
    notBefore: reader.count(),
    failures: reader.count(),
    losses: reader.count(),
    attempt: reader.count(),
    fence: reader.count(),
    nodeId: reader.text() as NodeId | '',
    claimedAt: reader.count(),
    endedAt: reader.count(),
  };
}

/**
 * Reads the rest of a list as a job.
 * @throws SkeinError LOG_DAMAGED
 */
export function readJob(reader: EncodedReader): JobFields {
  const at = reader.count();
  const time = at + reader.number();
  const dueOffset = reader.number();
  const delayMs = reader.count();
  const occasion = reader.text();
  const input = reader.textOrNull() ?? undefined;
  const extras = reader.remaining > 0 ? readExtras(reader) : undefined;
  reader.end();
  return { at, time, dueAt: time + delayMs + dueOffset, delayMs, occasion, input, extras };
}

function readExtras(reader: EncodedReader): JobExtras {
  const [debounce, unique] = [reader.text(), reader.text()];
  const limits = reader.list().map(readLimit);
  const earlierRuns = textsOf(reader.list());
  const homes = reader.list().map(readOrigin);
  const [cid, size] = reader.remaining > 0 ? [reader.text(), reader.count()] : ['', 0];
  return {
    ...(debounce !== '' && { debounce }),
    ...(unique !== '' && { unique }),
    ...(limits.length > 0 && { limits }),
    ...(earlierRuns.length > 0 && { earlierRuns }),
    ...(homes.length > 0 && { homes }),
    ...(cid !== '' && { inputFile: { cid, size } }),
    ...(reader.remaining > 0 && { postponement: readPostponement(reader.list()) }),
  };
}

function readLimit(plain: EncodedValue): Limit {
  const reader = new EncodedReader(plain, 'limit of a job');
  const read = {
    key: reader.text(),
    max: reader.count(),
    ...(reader.remaining > 0 && { perMs: reader.count() }),
  };
  if (!isLimit(read)) throw damaged('a stored job has an invalid limit');
  return read;
}

/** The jobs of one cell share its ID, instead of each having a copy. */
let lastCell = '' as CellId;

export function readOrigin(plain: EncodedValue): Origin {
  const reader = new EncodedReader(plain, 'origin of a job');
  const cell = reader.text() as CellId;
  if (cell !== lastCell) lastCell = cell;
  return { cell: lastCell, number: reader.count() };
}

/** Gives every job the same layout in memory, with all fields inside the object. */
export function newJob(number: RunNumber, lane: Lane, fields: JobFields): StoredJob {
  const { at, time, dueAt, delayMs, occasion, input, extras } = fields;
  return { number, lane, at, time, dueAt, delayMs, occasion, input, extras };
}

/** Reads the sections of a backlog, in the order in which they were written. */
export class BacklogReader {
  readonly #backlog: Backlog;
  #expected = 0;

  constructor(backlog: Backlog) {
    this.#backlog = backlog;
  }

  /**
   * Changes nothing if the section is damaged.
   * @param mayLackLanes Whether jobs are left out if their lane is missing, as in a salvage.
   * @throws SkeinError LOG_DAMAGED
   */
  *read(plain: EncodedValue, slice: Slice, mayLackLanes = false): Generator<undefined, void> {
    const reader = new EncodedReader(plain, 'backlog');
    const kind = reader.text();
    if (kind === 'backlog') this.#readSummary(reader);
    else if (kind === 'lane') this.#readLane(reader);
    else if (kind === 'jobs') yield* this.#readPage(reader.list(), slice, mayLackLanes);
    else if (kind === 'keys') yield* this.#readKeyPage(readKeys(reader), slice);
    else throw damaged(`unknown section ${kind}`);
    this.#backlog.isUsed = true;
  }

  /** Drops the lanes without jobs, and returns how many jobs are missing. */
  end(): number {
    for (const lane of this.#backlog.lanes.values())
      if (lane.jobs.size === 0) this.#backlog.deleteLane(lane);
    return this.#expected - this.#backlog.size;
  }

  #readSummary(reader: EncodedReader): void {
    const [revision, size, seen] = [reader.count(), reader.count(), reader.list().map(readOrigin)];
    reader.end();
    this.#backlog.revision = revision;
    this.#expected = size;
    for (const { cell, number } of seen) this.#backlog.seen.set(cell, number);
  }

  #readLane(reader: EncodedReader): void {
    const [id, isShared, from] = [reader.count(), reader.flag(), reader.listOrNull()];
    const template = readTemplate(reader.list());
    reader.end();
    if (this.#backlog.lanes.has(id)) throw damaged(`lane ${id} appears twice`);
    const source = from === null ? undefined : readOrigin(from);
    this.#backlog.addLane(
      new Lane(id, template, isShared, source && { cell: source.cell, id: source.number }),
    );
  }

  *#readKeyPage(keys: KeptKey[], slice: Slice): Generator<undefined, void> {
    if (!this.#backlog.keptKeys.addPage(keys))
      throw damaged('a page of kept keys is empty or out of order');
    if (slice.spent(JOB_STEPS * keys.length)) yield undefined;
  }

  *#readPage(
    rows: readonly EncodedValue[],
    slice: Slice,
    mayLackLanes: boolean,
  ): Generator<undefined, void> {
    const backlog = this.#backlog;
    const jobs: StoredJob[] = [];
    for (const row of rows) {
      const reader = new EncodedReader(row, 'stored job');
      const [number, lane] = [reader.count(), backlog.lanes.get(reader.count())];
      if (number <= ((jobs.at(-1) ?? backlog.jobs.last)?.number ?? 0))
        throw damaged(`the stored job ${number} is out of order`);
      const fields = readJob(reader);
      if (lane !== undefined) jobs.push(newJob(number, lane, fields));
      else if (!mayLackLanes) throw damaged(`the stored job ${number} has no lane`);
    }
    if (jobs.length > 0) backlog.jobs.appendBlock(jobs);
    for (const job of jobs) backlog.index(job);
    if (slice.spent(JOB_STEPS * rows.length)) yield undefined;
  }
}
