/**
 * Uploads the files of a run's lists in order, and reports the progress to the cluster. The node's
 * answer says where to continue, so files that were lost with a node are sent again. See
 * src/io/blobs/upload/DESIGN.md.
 */
import { outliersOf } from '../../../core/plan/batches/outliers.ts';
import { errorMessage, SkeinError } from '../../../errors.ts';
import { UPLOAD_FAILURES_MAX, UPLOAD_PROBLEM_LENGTH_MAX } from '../../../records/upload.ts';
import type { UploadReport } from '../../../runtime/blobs/run-uploads.ts';
import { UPLOAD_HEARTBEAT_MS } from '../../../runtime/blobs/upload-limits.ts';
import type { BlobClient } from './blob-client.ts';
import { sendMissing, type ListedBlob, type UnsentList } from './deferred-uploads.ts';
import { groupEnd, GROUPS_IN_FLIGHT } from './groups.ts';
import { patiently } from './patience.ts';

/** The number of times in a row that the node may lack the same file after it was uploaded. */
const RESENDS_MAX = 5;

export type ListReport = Omit<UploadReport, 'requestKey'>;

export interface ListSenderInit {
  readonly node: BlobClient;
  readonly lists: readonly UnsentList[];
  /** Returns how far each list has arrived, or undefined if the cluster cannot wait for files. */
  readonly report: (report: ListReport) => Promise<readonly number[] | undefined>;
  readonly isTransient: (error: unknown) => boolean;
  /** Receives the reason why one file is not uploaded. The other files still are. */
  readonly onFailure: (error: Error) => void;
  /** Whether another sender continues after this error, so that the cluster must not learn of it. */
  readonly isHandedOver?: (error: unknown) => boolean;
}

/** Positions count the files of all lists together. */
export class ListSender {
  readonly #init: ListSenderInit;
  readonly #blobs: readonly ListedBlob[];
  /** The position of each list's first file. */
  readonly #starts: number[] = [];
  /** For each list, the positions within it of the files that cannot be uploaded. */
  readonly #failed: Set<number>[];
  /** The positions of the files that have yet to be sent before their turn. */
  readonly #outliers: number[] = [];
  /** Those that are being sent. */
  readonly #early = new Map<number, Promise<void>>();
  /** The groups being sent. An outlier's `first` is Infinity, since its turn is still to come. */
  readonly #inFlight = new Set<{ readonly first: number }>();
  readonly #stop = new AbortController();
  #sequence = 0;
  #next = 0;
  /** Every file before this position was uploaded at some time, to some node. */
  #furthest = 0;
  #arrived = 0;
  /** Resolves when there is something to report. */
  #news = Promise.withResolvers<void>();

  constructor(init: ListSenderInit) {
    this.#init = init;
    this.#blobs = init.lists.flatMap(({ blobs }) => blobs);
    this.#failed = init.lists.map(() => new Set());
    let start = 0;
    for (const { blobs, mayReorder } of init.lists) {
      if (mayReorder === true)
        for (const at of outliersOf(Float64Array.from(blobs, ({ size }) => size)))
          this.#outliers.push(start + at);
      this.#starts.push(start);
      start += blobs.length;
    }
  }

  /** The number of files that have not arrived yet. */
  get left(): number {
    return this.#blobs.length - this.#arrived;
  }

  /** The number of the next report. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Sends the first report. Returns whether the run may be submitted before `send` has finished. */
  async announce(): Promise<boolean> {
    return (await this.#report()) !== undefined;
  }

  /** Resolves when every file has arrived or failed. If it rejects, it has told the cluster why. */
  async send(): Promise<void> {
    try {
      await this.#sendAll();
    } catch (error) {
      this.#stop.abort(error);
      if (this.#init.isHandedOver?.(error) === true) throw error;
      // If this report is lost too, the leader notices the silence.
      await this.#report(errorMessage(error)).catch(() => undefined);
      throw error;
    }
  }

  /** Makes `send` reject with this reason. */
  stop(reason: Error): void {
    this.#stop.abort(reason);
    this.#news.resolve();
  }

  async #sendAll(): Promise<void> {
    let resends = { position: -1, count: 0 };
    while (this.left > 0) {
      this.#fill();
      const heartbeat = setTimeout(this.#news.resolve, UPLOAD_HEARTBEAT_MS);
      if (this.#inFlight.size > 0) await this.#news.promise;
      clearTimeout(heartbeat);
      this.#news = Promise.withResolvers();
      const sent = Math.min(this.#next, ...Array.from(this.#inFlight, ({ first }) => first));
      this.#furthest = Math.max(this.#furthest, sent);
      const arrived = await this.#patiently(() => this.#report());
      if (arrived === undefined)
        throw new SkeinError('VERSION_MISMATCH', 'the node cannot take files during a run');
      this.#arrived = arrived;
      if (arrived < sent || arrived > this.#next) this.#next = arrived;
      if (arrived >= sent) continue;
      resends = { position: arrived, count: resends.position === arrived ? resends.count + 1 : 1 };
      if (resends.count > RESENDS_MAX)
        throw new SkeinError(
          'BLOB_NOT_FOUND',
          `the node does not keep ${this.#blobs[arrived]!.file}, although it was uploaded ${RESENDS_MAX} times`,
        );
    }
  }

  #fill(): void {
    while (this.#inFlight.size < GROUPS_IN_FLIGHT && this.#next < this.#blobs.length) {
      if (this.#stop.signal.aborted) return;
      const outlier = this.#outliers.shift();
      const group = { first: outlier === undefined ? this.#next : Infinity };
      this.#inFlight.add(group);
      (outlier === undefined ? this.#sendNext() : this.#sendEarly(outlier)).then(
        () => {
          this.#inFlight.delete(group);
          this.#fill();
          this.#news.resolve();
        },
        (error: Error) => this.stop(error),
      );
    }
  }

  #sendEarly(position: number): Promise<void> {
    const sent = this.#sendGroup(position, position + 1).finally(() =>
      this.#early.delete(position),
    );
    this.#early.set(position, sent);
    return sent;
  }

  async #sendNext(): Promise<void> {
    const first = this.#next;
    const end = (this.#next = groupEnd(this.#blobs, first));
    // Once the node has an outlier, the group skips it.
    for (const [position, sent] of this.#early) if (position >= first && position < end) await sent;
    await this.#sendGroup(first, end);
  }

  async #sendGroup(first: number, end: number): Promise<void> {
    const group = this.#blobs.slice(first, end);
    const failures = await this.#patiently(() => sendMissing(this.#init.node, group));
    for (const [offset, { cid }] of group.entries()) {
      const failure = failures.get(cid);
      if (failure !== undefined) this.#fail(first + offset, failure);
    }
  }

  #fail(position: number, failure: Error): void {
    const list = this.#starts.findLastIndex((start) => start <= position);
    const failed = this.#failed[list]!;
    if (failed.has(position - this.#starts[list]!)) return;
    if (failed.size === UPLOAD_FAILURES_MAX)
      throw new SkeinError(
        'OPTION_INVALID',
        `more than ${UPLOAD_FAILURES_MAX} files changed or became unreadable`,
      );
    failed.add(position - this.#starts[list]!);
    this.#init.onFailure(failure);
  }

  /** Returns the position of the first file that has neither arrived nor failed. */
  async #report(problem = ''): Promise<number | undefined> {
    const { lists } = this.#init;
    const arrived = await this.#init.report({
      sequence: this.#sequence++,
      lists: lists.map(({ cid, blobs }, at) => ({
        cid,
        sent: Math.min(blobs.length, Math.max(0, this.#furthest - this.#starts[at]!)),
        failed: [...this.#failed[at]!],
      })),
      problem: problem.slice(0, UPLOAD_PROBLEM_LENGTH_MAX),
    });
    if (arrived === undefined) return undefined;
    const open = lists.findIndex(({ blobs }, at) => arrived[at]! < blobs.length);
    return open === -1 ? this.#blobs.length : this.#starts[open]! + arrived[open]!;
  }

  #patiently<T>(request: () => Promise<T>): Promise<T> {
    return patiently(request, this.#init.isTransient, this.#stop.signal);
  }
}
