/**
 * Schedules fetches of missing blobs: tracks the callers waiting for each blob, the active fetches
 * and their memory use.
 */
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import { SkeinError } from '../../../errors.ts';
import { readCid } from '../../../protocol/blobs/cid.ts';
import { PACK_BLOBS_MAX } from '../../../protocol/limits.ts';
import type { NodeContext } from '../../context.ts';
import type { Fetch } from './fetch.ts';
import {
  FETCH_BYTES_MAX,
  FETCH_YIELDING_BYTES_MAX,
  FETCHES_MAX,
  FETCHES_RESERVED,
  FETCHES_RESERVED_WAITED,
  FETCHES_WAITING_MAX,
  HINT_MS,
  PACK_BLOBS_MIN,
  PACK_SCAN_MAX,
  PACKS_MAX,
  PACKS_RESERVED,
} from '../limits.ts';
import type { PackSource, PackRemainder } from './packs.ts';
import { mostUrgent, type Urgency } from './urgency.ts';

export type FetchDone = (error: Error | undefined, size: number) => void;

interface Wish {
  /** Whether the blob has a single chunk, and so may be small enough for a pack. */
  readonly isRaw: boolean;
  /** Whether the first caller expects the blob to fit into a pack. */
  readonly isSmall: boolean;
  readonly listeners: Map<FetchDone, Urgency>;
  /** The nodes that have the blob, according to the callers. */
  readonly holders: Set<NodeId>;
  /** `packed`: the blob was requested in a pack. `alone`: it must be fetched individually. */
  state: 'queued' | 'packed' | 'alone';
  fetch: Fetch | undefined;
}

/**
 * The concurrency limits for each urgency. A fetch or pack may start only while the total number
 * in flight, of all urgencies, is below its limit.
 */
const places: Readonly<Record<Urgency, { readonly fetches: number; readonly packs: number }>> = {
  waited: { fetches: FETCHES_MAX, packs: PACKS_MAX },
  ahead: { fetches: FETCHES_MAX - FETCHES_RESERVED_WAITED, packs: PACKS_MAX },
  background: { fetches: FETCHES_MAX - FETCHES_RESERVED, packs: PACKS_MAX - PACKS_RESERVED },
};

export interface Memory {
  /** Reserves memory. Returns false if not enough is available. */
  readonly take: (bytes: number) => boolean;
  readonly giveBack: (bytes: number) => void;
}

export class FetchQueue {
  readonly #context: NodeContext;
  readonly #begin: (cid: Cid, holders: ReadonlySet<NodeId>, memory: Memory) => Fetch;
  /** All requested blobs, oldest first. */
  readonly #wishes = new Map<Cid, Wish>();
  /** Requested blobs whose fetch has not started. */
  readonly #queues: Readonly<Record<Urgency, Set<Cid>>> = {
    waited: new Set(),
    ahead: new Set(),
    background: new Set(),
  };
  /** Blobs that are being fetched individually. */
  readonly #active = new Map<Cid, Wish>();
  readonly #packs: PackSource;
  /**
   * Set when too few blobs of a queue could be combined into a pack. Its next `left` attempts are
   * skipped, unless the preferred source node (`giver`) changes.
   */
  readonly #vain: Record<Urgency, { readonly giver: NodeId | undefined; left: number }> = {
    waited: { giver: undefined, left: 0 },
    ahead: { giver: undefined, left: 0 },
    background: { giver: undefined, left: 0 },
  };
  #bytesTaken = 0;
  #isStartPlanned = false;

  constructor(
    context: NodeContext,
    packs: PackSource,
    begin: (cid: Cid, holders: ReadonlySet<NodeId>, memory: Memory) => Fetch,
  ) {
    this.#context = context;
    this.#packs = packs;
    this.#begin = begin;
  }

  get size(): number {
    return this.#wishes.size;
  }

  has(cid: Cid): boolean {
    return this.#wishes.has(cid);
  }

  /** Returns the urgency of the blob's most urgent request. */
  urgencyOf(cid: Cid): Urgency {
    const wish = this.#wishes.get(cid);
    return wish === undefined ? 'background' : urgencyOf(wish);
  }

  /** Returns the blob's fetch, if it has started. */
  fetchOf(cid: Cid): Fetch | undefined {
    return this.#active.get(cid)?.fetch;
  }

  *fetches(): Generator<Fetch> {
    for (const { fetch } of this.#active.values()) if (fetch !== undefined) yield fetch;
  }

  /** Requests a blob. Returns a function that cancels the request. */
  add(
    cid: Cid,
    done: FetchDone,
    urgency: Urgency,
    holders: readonly NodeId[],
    isSmall = false,
  ): () => void {
    let wish = this.#wishes.get(cid);
    if (wish === undefined) {
      if (this.#wishes.size >= FETCHES_WAITING_MAX) {
        this.#context.defer(() =>
          done(
            new SkeinError(
              'LIMIT_EXCEEDED',
              `the download queue is full (${FETCHES_WAITING_MAX} blobs)`,
            ),
            0,
          ),
        );
        return () => undefined;
      }
      wish = {
        isRaw: readCid(cid)?.kind === 'raw',
        isSmall,
        listeners: new Map(),
        holders: new Set(),
        state: 'queued',
        fetch: undefined,
      };
      this.#wishes.set(cid, wish);
    }
    const { listeners } = wish;
    for (const holder of holders) wish.holders.add(holder);
    // Wrap the callback, because the same function may be passed twice and must then be called
    // twice.
    const listener: FetchDone = (error, size) => done(error, size);
    listeners.set(listener, urgency);
    this.#enqueue(cid, wish);
    if (urgency !== 'background') wish.fetch?.hurry();
    if (isSmall) this.#startSoon();
    else this.#start();
    return () => {
      listeners.delete(listener);
      if (this.#wishes.get(cid) !== wish) return;
      if (listeners.size === 0) this.end(cid);
      else this.#enqueue(cid, wish);
    };
  }

  end(cid: Cid, error?: Error, size = 0): void {
    const wish = this.#wishes.get(cid);
    if (wish === undefined) return;
    this.#wishes.delete(cid);
    this.#active.delete(cid);
    for (const queue of Object.values(this.#queues)) queue.delete(cid);
    wish.fetch?.stop();
    for (const done of wish.listeners.keys()) done(error, size);
    this.#start();
  }

  endAll(error: Error): void {
    // No queued fetch starts during this loop, because the node is already marked as stopped.
    for (const cid of this.#wishes.keys()) this.end(cid, error);
  }

  /**
   * Puts a request in the queue for its current urgency. The urgency can change when a caller is
   * added or cancels.
   */
  #enqueue(cid: Cid, wish: Wish): void {
    if (wish.fetch !== undefined || wish.state === 'packed') return;
    const own = this.#queues[urgencyOf(wish)];
    for (const queue of Object.values(this.#queues)) if (queue !== own) queue.delete(cid);
    own.add(cid);
  }

  /** Requeues the blobs that a pack did not contain. */
  unpacked(node: NodeId, { left, absent, failed }: PackRemainder): void {
    for (const cid of left) this.#requeue(cid, () => 'queued');
    // A node listed as a holder may lack some files, because the holders of all of a module's
    // inputs are listed together. Remove the node from that file's holders, so the retries
    // terminate.
    for (const cid of absent)
      this.#requeue(cid, ({ holders }) =>
        holders.delete(node) && holders.size > 0 ? 'queued' : 'alone',
      );
    for (const cid of failed) this.#requeue(cid, () => 'alone');
    this.#start();
  }

  #requeue(cid: Cid, stateOf: (wish: Wish) => Wish['state']): void {
    const wish = this.#wishes.get(cid);
    // The request may have been cancelled and made again in the meantime.
    if (wish?.state !== 'packed') return;
    wish.state = stateOf(wish);
    this.#enqueue(cid, wish);
  }

  /** Starts fetches at the end of the turn, so that its small blobs share one pack. */
  #startSoon(): void {
    if (this.#isStartPlanned) return;
    this.#isStartPlanned = true;
    this.#context.settle(() => {
      this.#isStartPlanned = false;
      this.#start();
    });
  }

  get #isUrgentQueued(): boolean {
    return this.#queues.waited.size + this.#queues.ahead.size > 0;
  }

  #start(): void {
    for (const urgency of ['waited', 'ahead'] as const) {
      if (this.#queues[urgency].size > 0) this.#startPacks(urgency);
      this.#startThose(urgency);
    }
    // Background blobs are fetched in packs too, but only while no urgent blob is queued.
    if (!this.#isUrgentQueued) this.#startPacks('background');
    this.#startThose('background');
  }

  #startPacks(urgency: Urgency): void {
    const queue = this.#queues[urgency];
    const vain = this.#vain[urgency];
    if (vain.giver === this.#packs.giver && vain.left > 0) {
      vain.left--;
      return;
    }
    while (
      (queue.size >= PACK_BLOBS_MIN || [...queue].some((cid) => this.#isPackedAnyway(cid))) &&
      this.#packs.underWay < places[urgency].packs &&
      !this.#context.stopped
    ) {
      const pack = this.#nextPack(urgency);
      if (pack === undefined) return;
      for (const cid of pack.cids) {
        queue.delete(cid);
        this.#wishes.get(cid)!.state = 'packed';
      }
      this.#packs.ask(pack.node, pack.cids);
      // A short pack only saves the search, so a silent node must not delay urgent blobs for long.
      // Other blobs wait, because the link may only be slow and would then carry them twice.
      if (urgency !== 'background' && pack.cids.length < PACK_BLOBS_MIN)
        this.#context.after(HINT_MS, () =>
          this.unpacked(pack.node, { left: [], absent: [], failed: pack.cids }),
        );
    }
  }

  /** Whether a queued blob is requested in a pack even if few others are. */
  #isPackedAnyway(cid: Cid): boolean {
    const { isRaw, isSmall, state } = this.#wishes.get(cid)!;
    return isRaw && isSmall && state === 'queued';
  }

  /**
   * Selects queued blobs that can be requested from one node together. The node is an expected
   * holder of the first blob or, if no holder is known, the node that most recently served a small
   * file.
   */
  #nextPack(
    urgency: Urgency,
  ): { readonly node: NodeId; readonly cids: readonly Cid[] } | undefined {
    const peers = new Set(this.#packs.givers());
    const { giver } = this.#packs;
    let node: NodeId | undefined;
    const cids: Cid[] = [];
    let looked = 0;
    for (const cid of this.#queues[urgency]) {
      if (cids.length === PACK_BLOBS_MAX || ++looked > PACK_SCAN_MAX) break;
      const { isRaw, holders, state } = this.#wishes.get(cid)!;
      if (!isRaw || state !== 'queued') continue;
      const known = [...holders].filter((holder) => peers.has(holder));
      node ??=
        known.length === 0
          ? giver
          : known[Math.floor(this.#context.ports.random.float() * known.length)];
      if (node !== undefined && (known.length === 0 ? node === giver : known.includes(node)))
        cids.push(cid);
    }
    const packed =
      cids.length >= PACK_BLOBS_MIN ? cids : cids.filter((cid) => this.#isPackedAnyway(cid));
    if (node !== undefined && packed.length > 0) return { node, cids: packed };
    this.#vain[urgency] = { giver, left: looked };
    return undefined;
  }

  #startThose(urgency: Urgency): void {
    const { fetches, packs } = places[urgency];
    for (const cid of this.#queues[urgency]) {
      if (this.#active.size >= fetches || this.#context.stopped) return;
      const wish = this.#wishes.get(cid)!;
      // The maximum number of packs is in flight. Leave this small blob queued, so that it can go
      // in the next pack.
      if (
        this.#packs.underWay >= packs &&
        wish.isRaw &&
        wish.state === 'queued' &&
        this.#queues[urgency].size >= PACK_BLOBS_MIN
      )
        return;
      this.#queues[urgency].delete(cid);
      this.#active.set(cid, wish);
      const memory: Memory = {
        take: (bytes) => this.#take(bytes, wish),
        giveBack: (bytes) => {
          this.#bytesTaken -= bytes;
        },
      };
      wish.fetch = this.#begin(cid, wish.holders, memory);
    }
  }

  /**
   * Reserves memory for a chunk, and returns whether that succeeded. The memory limit never blocks
   * the first chunk. While an urgent blob is pending, background fetches may have only one chunk in
   * flight in total, so they make progress without delaying the urgent blob.
   */
  #take(bytes: number, wish: Wish): boolean {
    const bytesMax = urgencyOf(wish) === 'waited' ? FETCH_BYTES_MAX : FETCH_YIELDING_BYTES_MAX;
    if (this.#bytesTaken > 0 && this.#bytesTaken + bytes > bytesMax) return false;
    if (urgencyOf(wish) === 'background' && this.#isInTheWay()) return false;
    this.#bytesTaken += bytes;
    return true;
  }

  #isInTheWay(): boolean {
    let background = 0;
    let waited = this.#isUrgentQueued;
    for (const wish of this.#active.values()) {
      if (urgencyOf(wish) !== 'background') waited = true;
      else background += wish.fetch?.bytesTaken ?? 0;
    }
    return waited && background > 0;
  }
}

function urgencyOf({ listeners }: Wish): Urgency {
  return mostUrgent(listeners.values());
}
