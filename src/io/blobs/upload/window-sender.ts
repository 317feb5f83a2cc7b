/**
 * Uploads the files of a streaming run's items as earlier items are delivered, and reports the
 * window to the cluster. See src/core/cell/streams/DESIGN.md.
 */
import { DISK_FULL_BACKOFF_MS } from '../../../runtime/blobs/limits.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import { errorMessage, isSkeinError, SkeinError } from '../../../errors.ts';
import { UPLOAD_FAILURES_MAX, UPLOAD_PROBLEM_LENGTH_MAX } from '../../../records/upload.ts';
import { UPLOAD_HEARTBEAT_MS } from '../../../runtime/blobs/upload-limits.ts';
import { PACK_FILES_MAX } from '../pack.ts';
import { sendMissing, type ListedBlob } from './deferred-uploads.ts';
import { groupEnd, GROUPS_IN_FLIGHT, groupsOf } from './groups.ts';
import {
  ItemWindow,
  type WindowItem,
  type WindowLimits,
} from '../../../runtime/blobs/item-window.ts';
import type { ListReport, ListSenderInit } from './list-sender.ts';
import { patiently } from './patience.ts';

/** The time between two checks that the node still has the window's files, and between two uploads to a full node. */
const RECHECK_MS = 2000;
/** A full node is tried again this soon while delivered files are being dropped. */
const FULL_RETRY_MS = 500;
/** An oversized item fails once an idle node has refused uploads for longer than it repeats a refusal. */
const OVERSIZED_PATIENCE_MS = DISK_FULL_BACKOFF_MS + RECHECK_MS / 2;

export interface StreamedItem extends Omit<WindowItem, 'bytes'> {
  readonly blobs: readonly ListedBlob[];
  /** Whether the item fails if the node has no space for it, instead of waiting. */
  readonly isOversized?: boolean;
  /**
   * Returns an error if one of the item's files does not have the content that its blob stands for.
   * @param uploaded The files that the node has just hashed.
   */
  readonly verify?: (uploaded: ReadonlySet<string>) => Promise<Error | undefined>;
}

export interface StreamedFiles {
  /** The run's lists that have the files of these items. */
  readonly lists: readonly Cid[];
  /** The items that have files, in the order in which they should run. */
  readonly items: readonly StreamedItem[];
}

export interface WindowSenderInit
  extends StreamedFiles, Pick<ListSenderInit, 'node' | 'report' | 'isTransient' | 'onFailure'> {
  /** The number of the first report. */
  readonly sequence: number;
  /** The positions in `items` of the items that need their files no more. */
  readonly delivered: readonly number[];
  readonly limits: () => WindowLimits;
  /** Receives the node's refusal if it has no space, and no item of the run is about to free any. */
  readonly onBlocked: (refusal: Error) => void;
}

export class WindowSender {
  readonly #init: WindowSenderInit;
  readonly #window: ItemWindow;
  /** The items that are being uploaded. */
  readonly #sending = new Set<number>();
  readonly #stop = new AbortController();
  #groupsInFlight = 0;
  #sequence: number;
  /** The latest report that the log has. */
  #reported = { text: '', at: -Infinity };
  #checkedAt = performance.now();
  /** The node's latest refusal, until an upload succeeds. */
  #full: { readonly since: number; readonly retryAt: number } | undefined;
  #news = Promise.withResolvers<void>();

  constructor(init: WindowSenderInit) {
    this.#init = init;
    this.#sequence = init.sequence;
    this.#window = new ItemWindow(
      init.items.map((item) => ({ ...item, bytes: totalSize(item.blobs) })),
    );
    for (const at of init.delivered) this.#window.deliver(at);
  }

  /** Sends a report now. Returns whether the cluster has accepted it. */
  announce(): Promise<boolean> {
    this.#window.admit(this.#init.limits());
    return this.#report();
  }

  /**
   * @param delivered The positions in `items` of the items that the cluster now knows to be delivered.
   * @param stuck Those of all items that cannot be delivered before other items have ended.
   */
  update(delivered: readonly number[], stuck: ReadonlySet<number>): void {
    for (const at of delivered) this.#window.deliver(at);
    this.#window.setStuck(stuck);
    this.#news.resolve();
  }

  get sentBytes(): number {
    return this.#window.sentBytes;
  }

  /** Call this if the limits have become lower. */
  shrink(): void {
    this.#window.shrink(this.#init.limits());
    this.#news.resolve();
  }

  /** Continues until `stop`, because the reports also show that the client is there. */
  async send(): Promise<void> {
    try {
      for (;;) await this.#step();
    } catch (error) {
      this.#stop.abort(error);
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

  async #step(): Promise<void> {
    this.#stop.signal.throwIfAborted();
    this.#news = Promise.withResolvers();
    if (performance.now() - this.#checkedAt >= RECHECK_MS) await this.#findLost();
    this.#window.admit(this.#init.limits());
    const unsent = this.#window.unsent;
    // The log must have the window before the node has its files, which would otherwise be spent.
    const isDue = performance.now() - this.#reported.at >= UPLOAD_HEARTBEAT_MS;
    if (isDue || JSON.stringify(this.#state()) !== this.#reported.text)
      if (!(await this.#patiently(() => this.#report())))
        throw new SkeinError('VERSION_MISMATCH', 'the node cannot take files during a run');
    this.#fill(unsent.filter((at) => this.#window.isUnsent(at) && !this.#sending.has(at)));
    const timer = setTimeout(this.#news.resolve, this.#full ? FULL_RETRY_MS : RECHECK_MS);
    await this.#news.promise;
    clearTimeout(timer);
  }

  /** Files disappear with their node, or when a sweep has not seen the latest report yet. */
  async #findLost(): Promise<void> {
    const { node, items } = this.#init;
    const sent = this.#window.sent;
    const cids = [...new Set(sent.flatMap((at) => items[at]!.blobs.map(({ cid }) => cid)))];
    const missing = new Set<Cid>();
    for (let first = 0; first < cids.length; first += PACK_FILES_MAX) {
      const part = cids.slice(first, first + PACK_FILES_MAX);
      for (const cid of await this.#patiently(() => node.missing(part))) missing.add(cid);
    }
    for (const at of sent)
      if (items[at]!.blobs.some(({ cid }) => missing.has(cid))) this.#window.lose(at);
    this.#checkedAt = performance.now();
  }

  /** A full node gets one item at a time, so that later items do not take the space of the next one. */
  #fill(waiting: readonly number[]): void {
    if (this.#full !== undefined && performance.now() < this.#full.retryAt) return;
    const sized = waiting.map((at) => ({ size: totalSize(this.#init.items[at]!.blobs) }));
    const groupsMax = this.#full === undefined ? GROUPS_IN_FLIGHT : 1;
    for (let first = 0; first < waiting.length && this.#groupsInFlight < groupsMax;) {
      const end = this.#full === undefined ? groupEnd(sized, first) : first + 1;
      const group = waiting.slice(first, end);
      first = end;
      this.#groupsInFlight++;
      for (const at of group) this.#sending.add(at);
      void this.#sendItems(group)
        .catch((error: Error) => this.#refused(error, group))
        .catch((error: Error) => this.stop(error))
        .finally(() => {
          this.#groupsInFlight--;
          for (const at of group) this.#sending.delete(at);
          this.#news.resolve();
        });
    }
  }

  async #sendItems(group: readonly number[]): Promise<void> {
    const { node, items } = this.#init;
    const blobs = group.flatMap((at) => items[at]!.blobs);
    const failures = new Map<Cid, Error>();
    const uploaded = new Set<string>();
    for (const { first, end } of groupsOf(blobs))
      for (const [cid, failure] of await this.#patiently(() =>
        sendMissing(node, blobs.slice(first, end), uploaded),
      ))
        failures.set(cid, failure);
    this.#full = undefined;
    for (const at of group) {
      const failed = items[at]!.blobs.find(({ cid }) => failures.has(cid));
      const failure = (await items[at]!.verify?.(uploaded)) ?? (failed && failures.get(failed.cid));
      if (failure === undefined) this.#window.arrive(at);
      else if (this.#window.isUnsent(at)) this.#fail(at, failure);
    }
  }

  #fail(at: number, failure: Error): void {
    if (this.#window.failures === UPLOAD_FAILURES_MAX)
      throw new SkeinError(
        'OPTION_INVALID',
        `more than ${UPLOAD_FAILURES_MAX} files changed, became unreadable or did not fit`,
      );
    this.#window.fail(at);
    this.#init.onFailure(failure);
  }

  #refused(error: Error, [at, ...others]: readonly number[]): void {
    if (!isSkeinError(error, 'BLOB_DISK_FULL')) return this.stop(error);
    const now = performance.now();
    const since = this.#window.hasWorkInProgress ? now : (this.#full?.since ?? now);
    const isBlocked = now - since >= 2 * RECHECK_MS;
    this.#full = { since, retryAt: now + (isBlocked ? RECHECK_MS : FULL_RETRY_MS) };
    if (others.length > 0 || this.#init.items[at!]!.isOversized !== true) {
      if (isBlocked) this.#init.onBlocked(error);
    } else if (now - since >= OVERSIZED_PATIENCE_MS && this.#window.isUnsent(at!)) {
      this.#fail(at!, error);
      this.#full = undefined;
    }
  }

  #state(): Pick<ListReport, 'windows' | 'awaitsItems'> {
    return { windows: this.#window.report(), awaitsItems: this.#window.awaitsItems };
  }

  async #report(problem = ''): Promise<boolean> {
    const state = this.#state();
    const answer = await this.#init.report({
      ...state,
      sequence: this.#sequence++,
      lists: this.#init.lists.map((cid) => ({ cid, sent: 0, failed: [] })),
      problem: problem.slice(0, UPLOAD_PROBLEM_LENGTH_MAX),
    });
    this.#reported = { text: JSON.stringify(state), at: performance.now() };
    return answer !== undefined;
  }

  #patiently<T>(request: () => Promise<T>): Promise<T> {
    return patiently(request, this.#init.isTransient, this.#stop.signal);
  }
}
