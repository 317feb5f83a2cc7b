/**
 * Answers inventory requests with the blobs that are complete and durable on this node. If a
 * request names a source, missing blobs are fetched first. A repair does so at a limited rate and
 * only into free space.
 */
import type { BlobFile } from '../../core/cell/spec/types.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import { stripeAt } from '../../core/plan/spread/stripes.ts';
import { BLOB_CHUNK_BYTES, INVENTORY_BLOBS_MAX } from '../../protocol/limits.ts';
import type { NodeContext } from '../context.ts';
import { all, attempt, run, wait, type Flow } from '../flow.ts';
import type { Routine } from '../routine.ts';
import type { LocalBlobs } from './local-blobs.ts';
import {
  keyOf,
  type CountedRef,
  type InventoryBlob,
  type InventoryRequest,
} from './inventory-requests.ts';
import {
  COPY_RESPONSE_MS,
  INVENTORY_CACHED_MS,
  INVENTORY_JOBS_MAX,
  REPAIR_FAILURES_MAX,
} from './limits.ts';
import { isWithinRetention, retentionMsOf } from './quota.ts';
import { readTree } from './read-tree.ts';
import { fetchAll } from './transfer/fetch-all.ts';
import { isCopiedInPacks } from './transfer/packs.ts';

/** A request in progress. It is abandoned when its sender stops repeating it. */
interface Job {
  askedAt: number;
  /** Counts finished steps, so that the sender sees progress. */
  steps: number;
  /** The number of blob groups that could not be fetched. */
  failures: number;
  /** The cancel function of each fetch in progress. */
  readonly fetching: Map<Cid, () => void>;
  /** The list that was read last. A request names the stripes of a list one after another. */
  list?: { readonly cid: Cid; readonly files: readonly BlobFile[] | Error };
}

type Missing = Pick<InventoryBlob, 'cid' | 'size' | 'ageMs'>;

export class Inventory {
  readonly #context: NodeContext;
  readonly #blobs: LocalBlobs;
  readonly #jobs = new Map<string, Job>();
  readonly #expiry: Routine;
  /**
   * Caches the files that were found intact, and the file lists whose files all were. Thousands of
   * runs may share most of their source files, which would otherwise be checked once per run.
   */
  #cache = { lists: new Set<string>(), files: new Set<Cid>(), removals: 0, until: 0 };

  constructor(context: NodeContext, blobs: LocalBlobs) {
    this.#context = context;
    this.#blobs = blobs;
    this.#expiry = context.routine(
      () => COPY_RESPONSE_MS,
      () => this.#dropAbandoned(),
    );
  }

  receive(from: NodeId, request: InventoryRequest): void {
    const key = `${from} ${request.id}`;
    const reply = (progress: number, result?: { has: number[]; spareBytes: number }): void =>
      void this.#context.sendBlob(from, {
        type: 'inventoryReply',
        id: request.id,
        done: result !== undefined,
        progress,
        has: result?.has ?? [],
        spareBytes: wholeNumber(result?.spareBytes ?? 0),
        retentionMs: wholeNumber(retentionMsOf(this.#context)),
      });
    const known = this.#jobs.get(key);
    if (known !== undefined) {
      known.askedAt = this.#context.now();
      return reply(this.#progressOf(known));
    }
    if (this.#jobs.size >= INVENTORY_JOBS_MAX) return reply(0);
    const job: Job = { askedAt: this.#context.now(), steps: 0, failures: 0, fetching: new Map() };
    this.#jobs.set(key, job);
    this.#expiry.wake();
    run(this.#answer(job, request), {
      wanted: () => this.#jobs.get(key) === job && !this.#context.stopped,
      done: (result) => {
        this.#jobs.delete(key);
        reply(job.steps, result);
      },
    });
  }

  #progressOf({ steps, fetching }: Job): number {
    // A copy may be waiting for more urgent transfers, so those count as its progress.
    let progress = steps + (fetching.size > 0 ? this.#blobs.receivedBytes : 0);
    for (const cid of fetching.keys()) progress += this.#blobs.progress(cid)?.bytesHere ?? 0;
    return progress;
  }

  /**
   * Cancels jobs whose sender stopped repeating the request.
   * @returns Whether any job is left.
   */
  #dropAbandoned(): boolean {
    for (const [key, { askedAt, fetching }] of this.#jobs) {
      if (this.#context.now() - askedAt < 2 * COPY_RESPONSE_MS) continue;
      this.#jobs.delete(key);
      // Queued fetches are cancelled first, or cancelling an active one would start them.
      for (const cancel of [...fetching.values()].toReversed()) cancel();
    }
    return this.#jobs.size > 0;
  }

  *#answer(job: Job, { blobs, source, live }: InventoryRequest) {
    if (source !== '' && live === true) yield* this.#fetchStripes(job, blobs, source);
    else if (source !== '') yield* this.#fetchMissing(job, blobs, source);
    const intact = yield* all(blobs.map(({ cid }) => this.#isIntact(cid)));
    const has: number[] = [];
    for (const [position, blob] of blobs.entries())
      if (intact[position] === true && (!blob.tree || (yield* this.#hasFilesOf(job, blob))))
        has.push(position);
    return { has, spareBytes: yield* this.#spareBytes() };
  }

  #spareBytes(): Flow<number> {
    return wait((done) => this.#blobs.room.spare(done));
  }

  #isIntact(cid: Cid): Flow<boolean> {
    return wait((done) => this.#blobs.confirm(cid, done));
  }

  *#filesOf(job: Job, { cid, stripe }: CountedRef): Flow<readonly BlobFile[] | Error> {
    const files =
      job.list?.cid === cid
        ? job.list.files
        : yield* attempt<readonly BlobFile[]>((done) =>
            readTree(this.#context, this.#blobs, cid, done),
          );
    job.list = { cid, files };
    if (files instanceof Error || stripe === undefined) return files;
    return files.filter((_, position) => stripeAt(position) === stripe);
  }

  *#hasFilesOf(job: Job, list: CountedRef): Flow<boolean> {
    const { removals } = this.#blobs;
    const now = this.#context.now();
    if (this.#cache.removals !== removals || this.#cache.until <= now)
      this.#cache = {
        lists: new Set(),
        files: new Set(),
        removals,
        until: now + INVENTORY_CACHED_MS,
      };
    const cache = this.#cache;
    if (cache.lists.has(keyOf(list))) return true;
    const files = yield* this.#filesOf(job, list);
    job.steps++;
    if (files instanceof Error) return false;
    const unchecked = files.map(({ cid }) => cid).filter((cid) => !cache.files.has(cid));
    // Confirming a file syncs it. That is wasted on a node that has only the inputs of a few items.
    if (unchecked.some((cid) => this.#blobs.get(cid) === undefined)) return false;
    for (let from = 0; from < unchecked.length; from += INVENTORY_BLOBS_MAX) {
      const cids = unchecked.slice(from, from + INVENTORY_BLOBS_MAX);
      const intact = yield* all(cids.map((cid) => this.#isIntact(cid)));
      job.steps++;
      for (const [at, cid] of cids.entries()) if (intact[at] === true) cache.files.add(cid);
      if (intact.includes(false)) return false;
    }
    cache.lists.add(keyOf(list));
    return true;
  }

  /** Fetches the files of all stripes in the order of their list, in which the items need them. */
  *#fetchStripes(job: Job, blobs: readonly InventoryBlob[], source: NodeId): Flow {
    for (const [cid, parts] of Map.groupBy(blobs, (blob) => blob.cid)) {
      yield* this.#fetchPromptly(job, [cid], source, false);
      const files = yield* this.#filesOf(job, { cid, tree: true });
      if (files instanceof Error) continue;
      const stripes = new Set(parts.map(({ stripe }) => stripe));
      const wanted = files.filter((_, position) => stripes.has(stripeAt(position)));
      const cids = wanted.map((file) => file.cid);
      yield* this.#fetchPromptly(job, cids, source, isCopiedInPacks(wanted));
    }
  }

  /** Fetches and syncs blobs until one fails. The reply then shows what is missing. */
  *#fetchPromptly(job: Job, cids: readonly Cid[], source: NodeId, isSmall: boolean): Flow {
    const fetch: LocalBlobs['fetch'] = (cid, done, options) => {
      const cancel = this.#blobs.fetch(cid, done, options);
      job.fetching.set(cid, cancel);
      return cancel;
    };
    const stored = (cid: Cid): void => {
      job.fetching.delete(cid);
      job.steps++;
    };
    const holders = source === this.#context.self ? [] : [source];
    const options = { urgency: 'background', holders, isSmall, trustsSeal: true } as const;
    const error = yield* wait<Error | undefined>((done) =>
      fetchAll({ fetch }, cids, options, done, stored),
    );
    job.fetching.clear();
    if (error === undefined) return;
    const message = `could not store a copy of a run's input on this node: ${error.message}`;
    this.#context.note('warn', 'copy-not-made', message);
  }

  *#fetchMissing(job: Job, blobs: readonly InventoryBlob[], source: NodeId): Flow {
    const retentionMs = retentionMsOf(this.#context);
    const wanted = blobs.filter(({ ageMs }) => isWithinRetention(ageMs, retentionMs));
    // A file list's `size` is the total size of its files. Count it as 0 here, because those files
    // are counted when they are fetched below.
    const roots = wanted.map((blob) => (blob.tree ? { ...blob, size: 0 } : blob));
    yield* this.#fetchInGroups(job, roots, source);
    for (const { cid, tree, stripe, ageMs } of wanted) {
      if (!tree || this.#blobs.get(cid) === undefined) continue;
      const files = yield* this.#filesOf(job, { cid, tree, stripe });
      job.steps++;
      if (files instanceof Error) continue;
      const members = files.map((file) => ({ cid: file.cid, size: file.size, ageMs }));
      yield* this.#fetchInGroups(job, members, source);
    }
  }

  /** Fetches small blobs in groups, so that they arrive in packs, and large blobs individually. */
  *#fetchInGroups(job: Job, blobs: readonly Missing[], source: NodeId): Flow {
    const group = new Map<Cid, Missing>();
    let bytes = 0;
    for (const blob of blobs) {
      if (this.#blobs.get(blob.cid) !== undefined || group.has(blob.cid)) continue;
      if (group.size === INVENTORY_BLOBS_MAX || bytes + blob.size > BLOB_CHUNK_BYTES) {
        yield* this.#fetchGroup(job, [...group.values()], bytes, source);
        group.clear();
        bytes = 0;
      }
      group.set(blob.cid, blob);
      bytes += blob.size;
    }
    yield* this.#fetchGroup(job, [...group.values()], bytes, source);
  }

  *#fetchGroup(job: Job, group: readonly Missing[], bytes: number, source: NodeId): Flow {
    if (group.length === 0 || job.failures >= REPAIR_FAILURES_MAX) return;
    // A multi-chunk blob is rate-limited per chunk while it is fetched.
    if (bytes <= BLOB_CHUNK_BYTES) yield* this.#throttle(bytes);
    if ((yield* this.#spareBytes()) < Math.max(1, bytes)) return;
    const errors = yield* all(group.map((blob) => this.#fetch(job, blob, source)));
    if (errors.some((error) => error !== undefined)) job.failures++;
  }

  *#throttle(bytes: number): Flow {
    for (;;) {
      const delayMs = this.#blobs.repairRate.take(this.#context.now(), bytes);
      if (delayMs === 0) return;
      yield* wait((done) => void this.#context.after(Math.ceil(delayMs), done));
    }
  }

  *#fetch(job: Job, { cid, ageMs }: Missing, source: NodeId): Flow<Error | undefined> {
    const error = yield* wait<Error | undefined>((done) =>
      job.fetching.set(cid, this.#blobs.fetchForRepair(cid, ageMs, source, done)),
    );
    job.fetching.delete(cid);
    job.steps++;
    return error;
  }
}

/**
 * Clamps a value to a safe integer. Space and retention can be infinite, which messages cannot
 * encode.
 */
function wholeNumber(value: number): number {
  return Math.floor(Math.min(Math.max(0, value), Number.MAX_SAFE_INTEGER));
}
