/** The stored jobs of a cell, with their indexes. See src/core/cell/backlog/DESIGN.md. */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { MultiIndex } from '../../../lib/collections/multi-index.ts';
import { SortedBlocks } from '../../../lib/collections/sorted-blocks.ts';
import type { CellId, Cid, LogIndex, RunNumber } from '../../../lib/ids.ts';
import { utf8Length } from '../../../lib/json-text.ts';
import type { Origin } from '../lineage/lineage-state.ts';
import { occasionKey } from '../../spec/occasion-key.ts';
import { jobBytes, type Lane, type LaneSource, type StoredJob, type Template } from './lane.ts';
import { KeptKeys, type KeptKey } from './kept-keys.ts';
import { Hasher } from '../../../lib/hash.ts';

/** The hexadecimal digits of a request key's digest that index it. They fit in a small integer. */
const KEY_DIGITS = 7;

export function requestKeyOf({ lane, occasion }: StoredJob): string {
  return occasionKey(lane.template.trigger, 'manual', occasion);
}

export class Backlog {
  /** Whether this cell, or one that it has merged with, has ever stored a job or kept a key. */
  isUsed = false;
  /** The index of the last entry that added or removed a job, or kept a key. */
  revision: LogIndex = 0;
  /** The highest number of each other cell up to which this one has had, or lost, every job. */
  readonly seen = new Map<CellId, RunNumber>();
  /** All jobs, by number. Each block is a page of the snapshot. */
  readonly jobs = new SortedBlocks<StoredJob>((a, b) => a.number - b.number);
  readonly keptKeys = new KeptKeys();
  /** The lanes by ID, oldest first. None is empty between entries. */
  readonly lanes = new Map<number, Lane>();
  /** Derived: increases whenever a lane is added or removed, or gets other code. */
  laneChanges = 0;
  /** Derived: the size of the jobs and their templates. */
  bytes = 0;
  /** Derived: the jobs that have `homes`, by each of them. */
  readonly byOrigin = new Map<CellId, Map<RunNumber, StoredJob>>();
  /** Derived: the blobs with large inputs, each with the number of jobs that have it. */
  readonly inputFiles = new Map<Cid, { readonly size: number; jobs: number }>();
  readonly #lanesByName = new Map<string, Lane>();
  readonly #lanesByTrigger = new Map<string, Set<Lane>>();
  readonly #byKey = new MultiIndex<number, StoredJob>();
  readonly #byDigest = {
    debounce: new MultiIndex<string, StoredJob>(),
    unique: new MultiIndex<string, StoredJob>(),
  };

  get size(): number {
    return this.jobs.size;
  }

  get(number: RunNumber): StoredJob | undefined {
    if (this.jobs.size === 0) return undefined;
    const job = this.jobs.firstFrom((other) => other.number < number);
    return job?.number === number ? job : undefined;
  }

  /** Returns the jobs with a request key, oldest first. Only a merge can make that several. */
  withKey(requestKey: string): StoredJob[] {
    if (this.jobs.size === 0) return [];
    const candidates = this.#byKey.get(shortKey(requestKey));
    return oldestFirst(candidates.filter((job) => requestKeyOf(job) === requestKey));
  }

  /** Returns the jobs with the digest of a `debounce` or `unique` value, oldest first. */
  withDigest(option: 'debounce' | 'unique', digest: string): StoredJob[] {
    return oldestFirst(this.#byDigest[option].get(digest));
  }

  /** Returns the job that has this origin among its `homes`. */
  withHome({ cell, number }: Origin): StoredJob | undefined {
    return this.byOrigin.get(cell)?.get(number);
  }

  /** Returns the `homes` of the job with this number, if there is one and it has any. */
  homesOf(number: RunNumber): readonly Origin[] | undefined {
    return this.byOrigin.size === 0 ? undefined : this.get(number)?.extras?.homes;
  }

  /** Returns the lanes of the trigger with this ID, oldest first. */
  lanesOf(trigger: string): Iterable<Lane> {
    return this.#lanesByTrigger.get(trigger) ?? [];
  }

  countOf(trigger: string): number {
    let count = 0;
    for (const { jobs } of this.lanesOf(trigger)) count += jobs.size;
    return count;
  }

  /** Returns the lane that takes new jobs with this template. `spec` follows from the version. */
  openLane(template: Omit<Template, 'spec'>): Lane | undefined {
    return this.#lanesByName.get(templateName(template));
  }

  /** Returns the lane that takes postponed jobs with this template. */
  postponedLane(template: Template, isShared: boolean): Lane | undefined {
    const name = templateName(template);
    return [...this.lanesOf(template.trigger)].find(
      (lane) =>
        lane.template.isPostponed === true &&
        lane.source === undefined &&
        lane.isShared === isShared &&
        lane.template.spec === template.spec &&
        templateName(lane.template) === name,
    );
  }

  /** Returns the lanes of the postponed jobs. */
  postponedLanes(): Lane[] {
    return [...this.lanes.values()].filter(({ template }) => template.isPostponed);
  }

  importedLane(source: LaneSource): Lane | undefined {
    return this.#lanesByName.get(sourceName(source));
  }

  /** Adds a lane, which must get a job in the same entry. */
  addLane(lane: Lane): Lane {
    this.lanes.set(lane.id, lane);
    const name = laneName(lane);
    if (name !== undefined) this.#lanesByName.set(name, lane);
    getOrCreate(this.#lanesByTrigger, lane.template.trigger, () => new Set<Lane>()).add(lane);
    this.bytes += utf8Length(lane.template.spec);
    this.laneChanges++;
    return lane;
  }

  /** Gives a lane other code. Its trigger is being removed, so it takes no further jobs. */
  setTemplate(lane: Lane, template: Template): void {
    if (lane.source === undefined) this.#forgetName(lane);
    this.bytes += utf8Length(template.spec) - utf8Length(lane.template.spec);
    lane.template = template;
    lane.version = {};
    this.laneChanges++;
  }

  /** Marks all lanes as shared, when this cell becomes the successor of another. */
  share(): void {
    for (const lane of this.lanes.values()) {
      this.#forgetName(lane);
      lane.isShared = true;
      lane.version = {};
      if (lane.source !== undefined) this.#lanesByName.set(sourceName(lane.source), lane);
    }
  }

  /** Adds a job. Unless it is postponed, its number is higher than all others. */
  add(job: StoredJob, index: LogIndex): void {
    this.isUsed = true;
    this.revision = index;
    this.jobs.add(job);
    this.index(job);
  }

  keep(key: KeptKey): void {
    this.isUsed = true;
    this.revision = key.addedAt;
    this.keptKeys.add(key);
  }

  /** Adds a job of `jobs` to its lane and to the indexes. */
  index(job: StoredJob): void {
    const { debounce, unique } = job.extras ?? {};
    job.lane.add(job);
    this.bytes += jobBytes(job);
    this.#byKey.add(shortKeyOf(job), job);
    if (debounce !== undefined) this.#byDigest.debounce.add(debounce, job);
    if (unique !== undefined) this.#byDigest.unique.add(unique, job);
    this.#indexHomes(job);
    this.#countInputFile(job, 1);
  }

  delete(job: StoredJob, index: LogIndex): void {
    this.revision = index;
    this.jobs.delete(job);
    this.#unindex(job);
    if (job.lane.jobs.size === 0) this.deleteLane(job.lane);
  }

  #unindex(job: StoredJob): void {
    const { debounce, unique } = job.extras ?? {};
    job.lane.delete(job);
    this.bytes -= jobBytes(job);
    this.#byKey.delete(shortKeyOf(job), job);
    if (debounce !== undefined) this.#byDigest.debounce.delete(debounce, job);
    if (unique !== undefined) this.#byDigest.unique.delete(unique, job);
    this.#unindexHomes(job);
    this.#countInputFile(job, -1);
  }

  #countInputFile({ extras }: StoredJob, by: 1 | -1): void {
    if (extras?.inputFile === undefined) return;
    const [cid, size] = [extras.inputFile.cid as Cid, extras.inputFile.size];
    const file = getOrCreate(this.inputFiles, cid, () => ({ size, jobs: 0 }));
    file.jobs += by;
    if (file.jobs === 0) this.inputFiles.delete(cid);
  }

  /** Removes a lane that has no jobs. */
  deleteLane(lane: Lane): void {
    const { trigger, spec } = lane.template;
    this.lanes.delete(lane.id);
    this.#forgetName(lane);
    const others = this.#lanesByTrigger.get(trigger)!;
    others.delete(lane);
    if (others.size === 0) this.#lanesByTrigger.delete(trigger);
    this.bytes -= utf8Length(spec);
    this.laneChanges++;
  }

  /** Replaces a job with one that has these origins. No other job may have any of them. */
  setHomes(job: StoredJob, homes: readonly Origin[]): void {
    const renamed = { ...job, extras: { ...job.extras, homes } };
    this.#unindex(job);
    this.jobs.replace(renamed);
    this.index(renamed);
  }

  #forgetName(lane: Lane): void {
    const name = laneName(lane);
    if (name !== undefined) this.#lanesByName.delete(name);
  }

  #indexHomes(job: StoredJob): void {
    for (const { cell, number } of job.extras?.homes ?? [])
      getOrCreate(this.byOrigin, cell, () => new Map<RunNumber, StoredJob>()).set(number, job);
  }

  #unindexHomes(job: StoredJob): void {
    for (const { cell, number } of job.extras?.homes ?? []) {
      const jobs = this.byOrigin.get(cell);
      jobs?.delete(number);
      if (jobs?.size === 0) this.byOrigin.delete(cell);
    }
  }
}

function oldestFirst(jobs: readonly StoredJob[]): StoredJob[] {
  return jobs.toSorted((a, b) => a.number - b.number);
}

function shortKey(requestKey: string): number {
  return Number.parseInt(requestKey.slice(-KEY_DIGITS), 16) | 0;
}

/** Equals `shortKey(requestKeyOf(job))`, without the text that a restart would make for every job. */
function shortKeyOf({ occasion }: StoredJob): number {
  return (new Hasher().text(occasion).digest()[3] % 16 ** KEY_DIGITS) | 0;
}

/** Returns the name under which a lane is looked up for a further job, if it takes any. */
function laneName({ source, isShared, template }: Lane): string | undefined {
  if (source !== undefined) return sourceName(source);
  return isShared || template.isPostponed ? undefined : templateName(template);
}

function sourceName({ cell, id }: LaneSource): string {
  return `${id} ${cell}`;
}

function templateName(template: Omit<Template, 'spec'>): string {
  const { trigger, version, isTrusted, hasLegacyKeys, hasDelay, isTimed } = template;
  const starter = [template.startedBy, template.tokenId, template.slotsMax];
  return JSON.stringify([
    trigger,
    version.id,
    isTrusted,
    hasLegacyKeys,
    hasDelay,
    isTimed,
    ...starter,
  ]);
}
