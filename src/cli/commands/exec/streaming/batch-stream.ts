/**
 * Lets a batch stream if it does not fit on the nodes: inputs are uploaded through a window, and
 * each saved item is confirmed. See src/core/cell/streams/DESIGN.md.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isOutOfSpace, outOfSpaceText } from '../delivery/local-space.ts';
import type { Cid } from '../../../../core/lib/ids.ts';
import { totalSize } from '../../../../core/lib/total-size.ts';
import { BATCH_STREAMS } from '../../../../core/text/streaming.ts';
import { errorMessage, isSkeinError, usageError } from '../../../../errors.ts';
import type { RunJson } from '../../../../http/views/runs.ts';
import type { NamedBlob } from '../../../../pipeline/files/params/param-files.ts';
import type { DeferredUploads } from '../../../../io/blobs/upload/deferred-uploads.ts';
import { WindowSender } from '../../../../io/blobs/upload/window-sender.ts';
import type { AwaitingItem } from '../../../../http/routes/deliveries.ts';
import { RunUpload } from '../../../client/submission/run-upload.ts';
import { say } from '../batches/resume.ts';
import type { Compiled, Plan } from '../compile.ts';
import { OrderedStdout } from '../delivery/stdout.ts';
import { filesOfItem, type Item } from '../inputs/local-files.ts';
import { confirm, confirmRest, isSaved, syncSaved, type BatchReceiver } from './confirm.ts';
import {
  askCapacity,
  checkItemSizes,
  itemSizes,
  largeItemsWarning,
  type BatchFit,
  type Capacity,
} from './capacity.ts';
import { streamedFiles, type BatchFiles } from './streamed-files.ts';

/** The time between two checks whether the leader has made the run stream. */
const CHECK_MS = 2000;
/** The same while some results are on their way, and the least time between two confirmations. */
const BUSY_CHECK_MS = 200;
const CONFIRMATION_GAP_MS = 25;
/** The node's capacity is measured again after the run has stood still for this long, and otherwise this often. */
const STALL_MS = 3000;
const REVIEW_MS = 30_000;
/** A failover explains a failed confirmation or two. This many in a row are reported. */
const FAILED_CONFIRMATIONS_MAX = 3;

export interface BatchStreamInit extends BatchReceiver {
  readonly stdout: OrderedStdout;
  readonly plan: Plan;
  readonly upload: RunUpload;
}

export class BatchStream {
  readonly #init: BatchStreamInit;
  readonly #place: DeferredUploads;
  readonly #fit: BatchFit;
  /** The items that fail instead of waiting if the node still has no space when their turn comes. */
  readonly #oversized = new Set<Item>();
  readonly #numbers: ReadonlyMap<string, number>;
  readonly #stop = new AbortController();
  /** The reasons for waiting that have been shown. */
  readonly #shownReasons = new Set<string>();
  /** The confirmed items that the sender does not know of. */
  readonly #unreported: AwaitingItem[] = [];
  #capacity: Capacity;
  #submission!: { readonly compiled: Compiled; readonly requestKey: string };
  /** It is set once the run streams. */
  #inputs: { readonly files: BatchFiles; readonly sender: WindowSender } | undefined;
  #isNodeFull = false;
  #failedConfirmations = 0;
  #busyAt = performance.now();
  #reviewedAt = performance.now();
  #following: Promise<void> = Promise.resolve();
  #news = Promise.withResolvers<void>();

  /** Call this before any file is uploaded. The batch must have a journal, and make up its key. */
  constructor(init: BatchStreamInit, fit: BatchFit) {
    const { bytes, capacity, large } = fit;
    this.#init = init;
    this.#fit = fit;
    this.#place = init.upload.place as DeferredUploads;
    this.#place.defersAll = bytes > capacity.bytes || large.size > 0 ? 'always' : 'when-full';
    this.#place.batchId = init.batch.journal!.id;
    this.#capacity = capacity;
    this.#numbers = new Map(init.plan.tasks.map(({ module, item }) => [module, item!.number]));
    init.upload.onFull = () => {
      this.#isNodeFull = true;
      this.#news.resolve();
    };
  }

  get requestKey(): string {
    return this.#submission.requestKey;
  }

  /** Takes the place of `RunUpload.begin`. */
  async begin(compiled: Compiled, requestKey: string): Promise<void> {
    this.#submission = { compiled, requestKey };
    const { plan, upload } = this.#init;
    const isDeferred = this.#place.defersAll === 'always';
    const cidOf = (file: string): Cid => compiled.sent.get(file)!.cid;
    // The node may have many of the files from an earlier command.
    const missing = isDeferred ? await this.#place.missing() : undefined;
    if (missing !== undefined && missing.size > 0)
      checkItemSizes(plan.local, cidOf, this.#capacity);
    const goesLast = missing !== undefined && (await this.#nameLargeItems(missing, cidOf));
    try {
      if (missing === undefined || (!goesLast && (await this.#fits(missing)))) {
        await this.#place.verifyAllBut(new Set());
        return await upload.begin(compiled.spec, requestKey);
      }
    } catch (error) {
      if (!isSkeinError(error, 'BLOB_DISK_FULL')) throw error;
    }
    await this.#startStreaming();
  }

  /** Warns of the items that may not fit, and returns whether they have others to wait for. */
  async #nameLargeItems(
    missing: ReadonlyMap<Cid, NamedBlob>,
    cidOf: (file: string) => Cid,
  ): Promise<boolean> {
    const { io, plan } = this.#init;
    const { large, capacity } = this.#fit;
    const sizes = itemSizes({ ...plan.local, items: [...large.keys()] }, cidOf);
    // If no item fits, or other runs hold files, the node may be full only at present. The batch then
    // waits for space.
    const isNodeFull =
      plan.batches.every(({ excess }) => excess === 'oversized') ||
      (sizes.size > 0 && (await this.#hasOtherRuns()));
    const bytesMax = isNodeFull ? capacity.quotaBytes : capacity.bytes;
    for (const [item, size] of sizes) {
      const isMissing = filesOfItem(item).some(({ file }) => missing.has(cidOf(file)));
      if (!isMissing || 2 * size <= capacity.bytes) sizes.delete(item);
      else if (size > bytesMax) this.#oversized.add(item);
    }
    if (sizes.size === 0) return false;
    const hasOthers = large.size < plan.tasks.length;
    say(io, largeItemsWarning(sizes, this.#fit, hasOthers));
    return hasOthers;
  }

  async #hasOtherRuns(): Promise<boolean> {
    const query = { phase: 'running', limit: 1 } as const;
    return (await this.#init.client.call('GET /api/v1/runs', { query })).runs.length > 0;
  }

  async #fits(missing: ReadonlyMap<Cid, NamedBlob>): Promise<boolean> {
    const bytes = totalSize(missing.values());
    return bytes <= ((await askCapacity(this.#init.client, bytes))?.bytes ?? Infinity);
  }

  async #startStreaming(): Promise<void> {
    const { io, batch, plan, upload } = this.#init;
    const { compiled, requestKey } = this.#submission;
    const files = streamedFiles(plan, compiled, this.#place, this.#oversized);
    const common = new Set(plan.local.files.map(({ file }) => file));
    const own = plan.tasks.flatMap(({ item }) => filesOfItem(item!).map(({ file }) => file));
    await this.#place.verifyAllBut(new Set(own.filter((file) => !common.has(file))));
    const delivered = [...files.positions].filter(([name]) =>
      batch.ended.has(this.#numbers.get(name)!),
    );
    const sender = await upload.stream(compiled.spec, requestKey, {
      ...files,
      delivered: delivered.map(([, at]) => at),
      limits: () => ({ slots: this.#capacity.slots, capacityBytes: this.#capacity.bytes }),
      onBlocked: ({ message }) => this.#sayOnce('node', `waiting: ${message}`),
    });
    this.#inputs = { files, sender };
    say(io, BATCH_STREAMS);
  }

  /** Confirms items in the background, from the time that the run streams. */
  follow(runId: string): void {
    this.#following = this.#follow(runId).catch(async (error: unknown) => {
      if (this.#stop.signal.aborted) return;
      say(this.#init.io, `stopping the batch: ${errorMessage(error)}`);
      await this.#init.upload.stop();
    });
  }

  /** Call this when more items have been saved. */
  advance(): void {
    if (this.#inputs !== undefined) this.#news.resolve();
  }

  /** Resolves when nothing more is offered to the delivery. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#news.resolve();
    await this.#following;
  }

  /** Confirms the last items, after the run has ended and its results have been saved. */
  async finish({ runId, streams }: Pick<RunJson, 'runId' | 'streams'>): Promise<void> {
    if (streams !== true) return;
    if (this.#inputs === undefined) say(this.#init.io, BATCH_STREAMS);
    await confirmRest(this.#init, runId);
  }

  async #follow(runId: string): Promise<void> {
    const { signal } = this.#stop;
    let restMs = this.#inputs === undefined && !this.#isNodeFull ? CHECK_MS : 0;
    for (;;) {
      const timer = setTimeout(this.#news.resolve, restMs);
      await this.#news.promise;
      clearTimeout(timer);
      this.#news = Promise.withResolvers();
      await sleep(CONFIRMATION_GAP_MS, undefined, { signal });
      restMs = await this.#check(runId).catch((error: unknown) => {
        // The command itself reports an outage, and the next check makes up for this one.
        if (isSkeinError(error, 'OPTION_INVALID')) throw error;
        return CHECK_MS;
      });
      signal.throwIfAborted();
      if (this.#inputs !== undefined) this.#init.stdout.throwIfFailed();
    }
  }

  /** Returns the time until the next check. */
  async #check(run: string): Promise<number> {
    const { client, batch, delivery } = this.#init;
    const { signal } = this.#stop;
    const { streams, slots, running, awaiting } = await client.call(
      'GET /api/v1/runs/{run}/delivery',
      {
        run,
        signal,
        isOptional: true,
      },
    );
    this.#capacity = { ...this.#capacity, slots };
    if (!streams && !this.#isNodeFull && this.#inputs === undefined) return CHECK_MS;
    if (this.#inputs === undefined) await this.#startStreaming();
    if (batch.journal?.isOpen !== true)
      throw usageError('the record of the batch cannot be written');
    await delivery.limitOriginals();
    const { saved = [], unsaved = [] } = Object.groupBy(awaiting, (item) =>
      isSaved(this.#init, this.#numbers.get(item.name)!, item) ? 'saved' : 'unsaved',
    );
    const stuck = unsaved.filter((item) => this.#pursue(item) === 'stuck');
    if (saved.length > 0) {
      await syncSaved(this.#init);
      // The confirmation may take effect even if its answer is lost.
      for (const item of saved) this.#unreported.push(item);
      await this.#confirm(run, saved);
    }
    const { files, sender } = this.#inputs!;
    // An item without files has no position, but also makes the cluster run further items.
    const positionOf = ({ name }: AwaitingItem): number => files.positions.get(name) ?? -1;
    sender.update(this.#unreported.splice(0).map(positionOf), new Set(stuck.map(positionOf)));
    await this.#reviewCapacity(sender, running === 0 && saved.length === 0);
    return unsaved.length > 0 ? BUSY_CHECK_MS : CHECK_MS;
  }

  async #confirm(run: string, saved: readonly AwaitingItem[]): Promise<void> {
    try {
      await confirm(this.#init, run, saved, this.#stop.signal);
      this.#failedConfirmations = 0;
    } catch (error) {
      if (++this.#failedConfirmations >= FAILED_CONFIRMATIONS_MAX)
        this.#sayOnce(
          'confirmation',
          `waiting: saved results cannot be confirmed: ${errorMessage(error)}`,
        );
      throw error;
    }
  }

  /**
   * Follows the space that the node has for inputs. If the run stands still, they may be what fills
   * the disk, so the window shrinks.
   */
  async #reviewCapacity(sender: WindowSender, isIdle: boolean): Promise<void> {
    const now = performance.now();
    if (!isIdle) this.#busyAt = now;
    const isStalled = now - Math.max(this.#busyAt, this.#reviewedAt) >= STALL_MS;
    if (!isStalled && now - this.#reviewedAt < REVIEW_MS) return;
    this.#reviewedAt = now;
    const capacity = await askCapacity(this.#init.client, this.#capacity.bytes);
    const bytes = sender.sentBytes + (capacity?.bytes ?? 0);
    if (capacity === undefined || (bytes < this.#capacity.bytes && !isStalled)) return;
    this.#capacity = { ...capacity, bytes };
    if (isStalled) sender.shrink();
  }

  /** Tries again to save an item. It is stuck if that needs other items to end first. */
  #pursue(item: AwaitingItem): 'stuck' | 'saving' {
    const { batch, delivery, stdout } = this.#init;
    const number = this.#numbers.get(item.name)!;
    const ended = batch.ended.get(number);
    if (ended === undefined) {
      const phase = item.hasSucceeded ? 'succeeded' : 'failed';
      const obstacle = delivery.offerAgain({ name: item.name, phase, files: undefined });
      if (obstacle instanceof Error)
        this.#sayOnce(
          'results',
          isOutOfSpace(obstacle)
            ? `waiting: the disk for the results ${outOfSpaceText(obstacle)}, so no more can be saved; the batch continues when there is space`
            : `waiting: a result cannot be saved: ${errorMessage(obstacle)}`,
        );
      return obstacle === 'postponed' ? 'stuck' : 'saving';
    }
    // After a merge has overruled the item's result, the end of the command reports that.
    if (ended.hasSucceeded !== item.hasSucceeded) return 'stuck';
    return stdout.keep(number) ? 'saving' : 'stuck';
  }

  #sayOnce(reason: string, text: string): void {
    if (!this.#shownReasons.has(reason)) say(this.#init.io, text);
    this.#shownReasons.add(reason);
  }
}
