/** The stored jobs that share a version of a task and a starter, in the order in which they fall due. */
import { SortedBlocks } from '../../../lib/collections/sorted-blocks.ts';
import type { CellId, Fence, LogIndex, NodeId, RunNumber } from '../../../lib/ids.ts';
import { utf8Length } from '../../../lib/json-text.ts';
import type { Limit } from '../../spec/types.ts';
import type { Origin } from '../lineage/lineage-state.ts';
import type { Version } from '../../tables/table.ts';
import type { InputFile } from '../../../../records/automation/job-settings.ts';

/** What the jobs of a lane have in common. */
export interface Template {
  /** The name of the trigger. */
  readonly name: string;
  /** The name of the task, and so of its runs. */
  readonly task: string;
  /** The ID of the trigger. */
  readonly trigger: string;
  readonly version: Pick<Version, 'id' | 'count'>;
  /** The run of that version, as `encodeStoredRun` returns it. */
  readonly spec: string;
  /** Whether the runs may use the limited secrets of the trigger. */
  readonly isTrusted: boolean;
  readonly hasLegacyKeys: boolean;
  readonly hasDelay: boolean;
  /** Whether that delay is longer than 0. Otherwise the jobs are due whatever the clocks say. */
  readonly isTimed: boolean;
  /** Set if the jobs have a `postponement`. They are timed, but fall due by log time. */
  readonly isPostponed?: true;
  /** This and the following fields are those of `RunRecord`. */
  readonly startedBy: string;
  readonly tokenId: string;
  readonly slotsMax: number;
  readonly user: string;
}

/** What a job keeps of its run when it returns to the backlog. */
export interface Postponement {
  /** The entry that stored the job again, or imported it. */
  readonly storedAt: LogIndex;
  /** The `dueAt` that the job had before. */
  readonly firstDueAt: number;
  readonly runStartedAt: number;
  /** This and the next two fields are those of its task's `ModuleRecord`. */
  readonly notBefore: number;
  readonly failures: number;
  readonly losses: number;
  /** This and the following fields describe the execution that threw `RetryLater`. */
  readonly attempt: number;
  readonly fence: Fence;
  readonly nodeId: NodeId | '';
  readonly claimedAt: number;
  readonly endedAt: number;
}

/** The fields that most jobs lack. */
export interface JobExtras {
  readonly debounce?: string;
  readonly unique?: string;
  /** The job's `mutex` and `limit`, in that order. */
  readonly limits?: readonly Limit[];
  readonly inputFile?: InputFile;
  readonly earlierRuns?: readonly string[];
  /** Set like `Lineage.origins`, if the job was imported or may have another ID elsewhere. */
  readonly homes?: readonly Origin[];
  readonly postponement?: Postponement;
}

/** A record never changes, so a snapshot can encode it later. */
export interface StoredJob {
  /** The number that its run will have. */
  readonly number: RunNumber;
  readonly lane: Lane;
  /** The log time at which it was accepted, in ms. */
  readonly at: number;
  /** The same by the wall clock. */
  readonly time: number;
  /**
   * When its delay ends by the wall clock. Without a delay it equals `at`, and only orders the job.
   * For a postponed job, it is the log time at which the job continues or misses its `deadline`.
   */
  readonly dueAt: number;
  readonly delayMs: number;
  /** The caller's key. */
  readonly occasion: string;
  readonly input: string | undefined;
  readonly extras: JobExtras | undefined;
}

/** Where a lane has come from in a merge. */
export interface LaneSource {
  readonly cell: CellId;
  /** A digest of the template that the jobs had in that cell. */
  readonly id: number;
}

export function byDueTime(a: StoredJob, b: StoredJob): number {
  return a.dueAt - b.dueAt || a.number - b.number;
}

/** Returns the limit that puts a job into a chain. */
export function chainLimitOf({ extras }: StoredJob): Limit | undefined {
  return extras?.limits?.[0];
}

/** Returns the bytes of a job that its caller has chosen. They count against `BACKLOG_BYTES_MAX`. */
export function jobBytes(job: Pick<StoredJob, 'occasion' | 'input' | 'extras'>): number {
  let bytes = utf8Length(job.occasion) + utf8Length(job.input ?? job.extras?.inputFile?.cid ?? '');
  for (const { key } of job.extras?.limits ?? []) bytes += utf8Length(key);
  return bytes;
}

/** The present, in ms since 1970, in log time and by the wall clock. */
export interface DueTimes {
  readonly now: number;
  readonly wall: number;
}

export class Lane {
  /** The number of the job that opened the lane. */
  readonly id: number;
  /** Only `Backlog` changes this and `isShared`. It then replaces `version`. */
  template: Template;
  version: object = {};
  readonly source: LaneSource | undefined;
  /** Whether another cell may have these jobs too. Such a lane takes no new jobs from clients. */
  isShared: boolean;
  readonly jobs = new SortedBlocks(byDueTime);
  /** The jobs that are in no chain. */
  readonly free = new SortedBlocks(byDueTime);
  /** The first job of each chain. */
  readonly heads = new SortedBlocks(byDueTime);
  /** The jobs by the key of their limit. Most chains have one job, and need no list. */
  readonly #chains = new Map<string, StoredJob | SortedBlocks<StoredJob>>();

  constructor(id: number, template: Template, isShared: boolean, source?: LaneSource) {
    this.id = id;
    this.template = template;
    this.isShared = isShared;
    this.source = source;
  }

  /** Whether a job's delay has ended. A postponed job waits by log time, as its run did. */
  isDue({ dueAt }: StoredJob, { now, wall }: DueTimes): boolean {
    return !this.template.isTimed || dueAt <= (this.template.isPostponed ? now : wall);
  }

  countDue(times: DueTimes): number {
    return this.jobs.countBefore((job) => this.isDue(job, times));
  }

  /** Returns the jobs of a chain, earliest first. */
  chain(key: string): Iterable<StoredJob> {
    const chain = this.#chains.get(key);
    return chain instanceof SortedBlocks ? chain.from() : chain === undefined ? [] : [chain];
  }

  /** Whether a chain has more than one job. */
  hasSeveral(key: string): boolean {
    return this.#chains.get(key) instanceof SortedBlocks;
  }

  add(job: StoredJob): void {
    this.jobs.add(job);
    const key = chainLimitOf(job)?.key;
    if (key === undefined) return this.free.add(job);
    const known = this.#chains.get(key);
    if (known === undefined) {
      this.#chains.set(key, job);
      return this.heads.add(job);
    }
    const chain = known instanceof SortedBlocks ? known : this.#startList(key, known);
    const head = chain.first!;
    chain.add(job);
    if (chain.first === head) return;
    this.heads.delete(head);
    this.heads.add(job);
  }

  delete(job: StoredJob): void {
    this.jobs.delete(job);
    const key = chainLimitOf(job)?.key;
    if (key === undefined) return this.free.delete(job);
    const chain = this.#chains.get(key);
    if (!(chain instanceof SortedBlocks)) {
      this.#chains.delete(key);
      return this.heads.delete(job);
    }
    const wasHead = chain.first === job;
    chain.delete(job);
    if (chain.size === 1) this.#chains.set(key, chain.first!);
    if (!wasHead) return;
    this.heads.delete(job);
    this.heads.add(chain.first);
  }

  #startList(key: string, job: StoredJob): SortedBlocks<StoredJob> {
    const chain = new SortedBlocks(byDueTime);
    chain.appendBlock([job]);
    this.#chains.set(key, chain);
    return chain;
  }
}

/** Whether a lane has come in a merge from one of these cells. */
export function isFrom({ source }: Lane, cells: ReadonlySet<string>): boolean {
  return source !== undefined && cells.has(source.cell);
}
