/** The blobs of one node: which are here, which are being fetched, and the messages about both. */
import type { BlobRef } from '../../core/cell/spec/files.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import type { BlobStore, StoredBlob } from '../../ports/blobs.ts';
import type { BlobMessage, CacheMessage } from '../../protocol/blob-codec.ts';
import { readCid } from '../../protocol/cid.ts';
import { TREE_BYTES_MAX } from '../../protocol/limits.ts';
import type { NodeContext } from '../context.ts';
import { Asks } from './transfer/chunk-requests.ts';
import { CopyRequests } from './copy-requests.ts';
import { Fetch } from './transfer/fetch.ts';
import { InventoryRequests } from './inventory-requests.ts';
import { Inventory } from './inventory.ts';
import { Keeper } from './keeper.ts';
import { COMPARED_MAX, REPAIR_BYTES_PER_SECOND } from './limits.ts';
import type { BlobProgress, FetchOptions, LocalBlobs } from './local-blobs.ts';
import { Packs } from './transfer/packs.ts';
import { recentMsOf, type BlobRoom } from './quota.ts';
import { RateLimit } from './transfer/rate-limit.ts';
import { BlobServer } from './transfer/server.ts';
import { Verifier, type VerifyDone } from './verifier.ts';
import { Wishes, type FetchDone, type Memory, type Urgency } from './transfer/wanted-blobs.ts';

export type { FetchDone, Urgency };

const TICK_MS = 250;
/** How many blobs are marked as used in one go, after the clock was set. */
const TOUCHED_AT_ONCE = 500;

export class Blobs implements LocalBlobs {
  readonly #context: NodeContext;
  readonly #store: BlobStore;
  readonly #asks: Asks;
  readonly #server: BlobServer;
  /** Requests to other nodes to keep copies. */
  readonly requests: CopyRequests;
  readonly #keeper: Keeper;
  /** Requests to other nodes to report which blobs they have. */
  readonly inventories: InventoryRequests;
  readonly #inventory: Inventory;
  readonly repairRate = new RateLimit(REPAIR_BYTES_PER_SECOND);
  /** Blobs that are being fetched for a repair and for nothing else. */
  readonly #repairing = new Set<Cid>();
  /** How many blobs were removed since this process started, and how many of them had not expired. */
  removals = 0;
  losses = 0;
  readonly #here = new Map<Cid, StoredBlob>();
  readonly #packs: Packs;
  readonly #wishes: Wishes;
  readonly #verifier: Verifier;
  /** Blobs that were stored anew while they were being verified. */
  readonly #renewed = new Set<Cid>();
  /**
   * Blobs that were damaged or taken away and did not come back. The housekeeper forgets those that
   * nobody needs.
   */
  readonly lost = new Set<Cid>();
  /** Blobs that are compared without their seal, and who waits until that is over. */
  readonly #comparing = new Map<Cid, ((error?: Error) => void)[]>();
  /**
   * How many times a blob was pinned. The housekeeper judges all blobs again when it has changed,
   * since a pinned list keeps its files, too.
   */
  pinned = 0;
  #ticking = false;
  #bytes = 0;
  /**
   * When this process started, by the clock of this machine, moved along when that is set. Blobs
   * that were used later than this were used by this process.
   */
  #startedWall: number;
  /** Makes room on the disk. The housekeeper puts itself here. */
  room: BlobRoom = {
    make: (_bytes, _written, done) => done(),
    squeeze: (_bytes, done) => done(false),
    spare: (done) => done(Infinity),
  };
  /** Adds to the error of a failed download which offline nodes have the blob. The runtime sets it. */
  explain = (error: Error, done: (error: Error) => void): void => done(error);

  /** @param bytesPerSecond most bytes of blobs that this node sends in a second; 0 = no limit. */
  constructor(context: NodeContext, store: BlobStore, bytesPerSecond: number) {
    this.#context = context;
    this.#store = store;
    this.#startedWall = context.ports.clock.wall();
    this.#asks = new Asks(context, store, this.#send);
    this.#verifier = new Verifier(store);
    this.#packs = new Packs({
      context,
      store,
      asks: this.#asks,
      send: this.#send,
      room: () => this.room,
      isWanted: (cid) => this.#wishes.has(cid),
      added: (cid, size) => this.#arrived(cid, size),
      ended: (node, rest) => this.#wishes.unpacked(node, rest),
    });
    this.#wishes = new Wishes(context, this.#packs, (cid, holders, memory) => {
      const done = (error: SkeinError | undefined, size: number): void =>
        error === undefined ? this.#arrived(cid, size) : this.#wishes.end(cid, error);
      return new Fetch({
        context,
        store,
        asks: this.#asks,
        cid,
        holders,
        send: this.#send,
        ...memory,
        take: (bytes) => this.#takeChunk(cid, bytes, memory),
        room: {
          ...this.room,
          squeeze: (bytes, freed) =>
            this.#repairing.has(cid) ? freed(false) : this.room.squeeze(bytes, freed),
        },
        done,
      });
    });
    this.requests = new CopyRequests(context);
    this.#keeper = new Keeper(context, this);
    this.inventories = new InventoryRequests(context);
    this.#inventory = new Inventory(context, this);
    this.#server = new BlobServer({
      context,
      store,
      rate: new RateLimit(bytesPerSecond),
      send: this.#send,
      size: (cid, chunk, repair) => this.#sizeWith(cid, chunk, repair),
      // Somebody took the file away, or damaged it. It is verified and then forgotten, so that
      // others are not told again that it is here.
      unread: (cid) => this.verify(cid, () => undefined),
      manifest: (cid) => this.#wishes.fetchOf(cid)?.manifest,
    });
  }

  /** Reads which blobs are on the disk. */
  start(): void {
    for (const blob of this.#store.list()) this.#keepInMind(blob);
    this.#context.onStop(() =>
      this.#wishes.endAll(new SkeinError('NODE_STOPPING', 'the node stops')),
    );
  }

  /** How fast this node receives blobs, as measured; 0 until a large one has come. */
  get receiveBytesPerSecond(): number {
    return this.#asks.rate.bytesPerSecond;
  }

  get sentBytes(): number {
    return this.#server.sentBytes;
  }

  /** All blobs that are here, the least recently used first. */
  list(): StoredBlob[] {
    return [...this.#here.values()].toSorted((a, b) => a.usedAt - b.usedAt);
  }

  /** Size of all blobs that are here. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The fetches that are under way. */
  fetches(): Iterable<Fetch> {
    return this.#wishes.fetches();
  }

  /** Whether the blob is being read and compared. */
  isVerifying(cid: Cid): boolean {
    return this.#verifier.isVerifying(cid);
  }

  /** Copies that other nodes asked for and that the log may not know yet. */
  unrecorded(): Iterable<BlobRef> {
    return this.#keeper.unrecorded();
  }

  isWanted(cid: Cid): boolean {
    return this.#wishes.has(cid);
  }

  #keepInMind(blob: StoredBlob): void {
    this.#forget(blob.cid);
    this.#here.set(blob.cid, blob);
    this.lost.delete(blob.cid);
    this.#bytes += blob.size;
  }

  #forget(cid: Cid): void {
    this.#bytes -= this.#here.get(cid)?.size ?? 0;
    this.#here.delete(cid);
  }

  get(cid: Cid): StoredBlob | undefined {
    return this.#here.get(cid);
  }

  /** How much there is of a blob that is here or being fetched. Its size is 0 while it is not known. */
  progress(cid: Cid): BlobProgress | undefined {
    const blob = this.#here.get(cid);
    if (blob !== undefined) return { size: blob.size, bytesHere: blob.size, whole: true };
    if (!this.#wishes.has(cid)) return undefined;
    const { bytesHere, size } = this.#wishes.fetchOf(cid)?.progress ?? { bytesHere: 0, size: 0 };
    return { size, bytesHere, whole: false };
  }

  /** Takes in a blob that is complete in the store. */
  added(cid: Cid, size: number): void {
    this.#repairing.delete(cid);
    this.#arrived(cid, size);
  }

  #arrived(cid: Cid, size: number): void {
    const before = this.#here.get(cid);
    if (this.#verifier.isVerifying(cid)) this.#renewed.add(cid);
    // The store has marked a new file as used already.
    if (before !== undefined) this.#store.touch(cid);
    this.#keepInMind({
      cid,
      size,
      usedAt: this.#context.ports.clock.wall(),
      pinned: before?.pinned === true,
    });
    this.#wishes.end(cid, undefined, size);
  }

  /**
   * Sees to it that the blob is here. A file that somebody wrote to since it was stored is compared
   * with its digests first, and fetched anew if it is damaged.
   * @returns takes the wish back. What has arrived stays for the next time.
   */
  fetch(
    cid: Cid,
    done: FetchDone,
    { urgency = 'waited', durable = true, holders = [] }: FetchOptions = {},
  ): () => void {
    this.#repairing.delete(cid);
    const synced: FetchDone = (error, size) =>
      error === undefined ? this.#whenSynced(cid, size, done) : done(error, size);
    return this.#fetch(cid, durable ? synced : done, urgency, holders);
  }

  /**
   * Fetches a second copy of a blob whose run ended `ageMs` ago. The copy counts as last used then,
   * and reading the original does not count as a use, so a repair changes neither when files expire
   * nor the order in which they are evicted.
   * @returns cancels the fetch.
   */
  fetchForRepair(
    cid: Cid,
    ageMs: number,
    source: NodeId,
    done: (error: Error | undefined) => void,
  ): () => void {
    if (this.#here.has(cid)) {
      done(undefined);
      return () => undefined;
    }
    if (!this.#wishes.has(cid)) this.#repairing.add(cid);
    const end: FetchDone = (error) => {
      const blob = this.#here.get(cid);
      if (this.#repairing.delete(cid) && blob !== undefined && ageMs > 0) {
        const usedAt = Math.max(0, blob.usedAt - ageMs);
        this.#here.set(cid, { ...blob, usedAt });
        this.#store.touch(cid, usedAt);
      }
      done(error);
    };
    const fetched: FetchDone = (error, size) =>
      error === undefined ? this.#whenSynced(cid, size, end) : end(error, size);
    const cancel = this.#wish(cid, fetched, 'background', [source]);
    return () => {
      this.#repairing.delete(cid);
      cancel();
    };
  }

  /** Limits the rate of repairs of large blobs. `Inventory` limits those of a single chunk. */
  #takeChunk(cid: Cid, bytes: number, memory: Memory): boolean {
    if (!memory.take(bytes)) return false;
    if (!this.#repairing.has(cid) || readCid(cid)?.kind === 'raw') return true;
    if (this.repairRate.take(this.#context.now(), bytes) === 0) return true;
    memory.giveBack(bytes);
    return false;
  }

  /** Reports whether the blob is here, unchanged and durable. This does not count as a use. */
  confirm(cid: Cid, done: (intact: boolean) => void): void {
    if (!this.#here.has(cid)) return done(false);
    this.#intact(cid, (intact) => {
      if (intact)
        this.#store.sync(cid, (error) => done(error === undefined && this.#here.has(cid)));
      else done(false);
    });
  }

  #whenSynced(cid: Cid, size: number, done: FetchDone): void {
    this.#store.sync(cid, (error) => {
      if (error === undefined) done(undefined, size);
      else
        done(
          new SkeinError(
            'BLOB_STORE_FAILED',
            `${cid} could not be synced: ${error.message}`,
            { cid },
            { cause: error },
          ),
          0,
        );
    });
  }

  #fetch(cid: Cid, done: FetchDone, urgency: Urgency, holders: readonly NodeId[]): () => void {
    const blob = this.#here.get(cid);
    if (blob === undefined) return this.#wish(cid, done, urgency, holders);
    this.#used(blob);
    let over = false;
    let giveUp = (): void => {
      over = true;
    };
    this.#intact(cid, (intact, error) => {
      if (over) return;
      if (error !== undefined)
        done(
          new SkeinError(
            'BLOB_STORE_FAILED',
            `${cid} could not be read: ${error.message}`,
            { cid },
            { cause: error },
          ),
          0,
        );
      else if (intact) done(undefined, blob.size);
      // The blob was damaged, and may have been stored anew meanwhile, so this begins again.
      else giveUp = this.#fetch(cid, done, urgency, holders);
    });
    return () => giveUp();
  }

  #wish(cid: Cid, done: FetchDone, urgency: Urgency, holders: readonly NodeId[]): () => void {
    const giveUp = this.#wishes.add(cid, done, urgency, holders);
    this.#tickLater();
    return giveUp;
  }

  /**
   * Calls back with whether the file is as it was stored, and compares it with its digests if that
   * is not certain.
   * @param looks how often it was compared for this reader so far: somebody may go on writing to
   * it.
   */
  #intact(cid: Cid, done: VerifyDone, looks = 0): void {
    this.#store.sealed(cid, (seal) => {
      if (this.#context.stopped) return;
      const again = (error?: Error): void =>
        error === undefined ? this.#intact(cid, done, looks) : done(false, error);
      const comparing = this.#comparing.get(cid);
      if (!this.#here.has(cid)) done(false);
      // Somebody else is comparing it. After that the seal is looked at again, since a later write
      // breaks it.
      else if (comparing !== undefined) comparing.push(again);
      else if (this.isVerifying(cid)) this.verify(cid, (_fits, error) => again(error));
      else if (seal === 'whole') done(true);
      else if (looks === COMPARED_MAX)
        done(false, new Error('it is written to while it is compared, or its disk keeps no times'));
      else {
        if (seal === 'broken')
          this.#context.note(
            'warn',
            'blob-written',
            `somebody wrote to the file of ${cid}: it is checked before it is used`,
            { cid },
          );
        this.#compare(cid, (error) =>
          error === undefined ? this.#intact(cid, done, looks + 1) : done(false, error),
        );
      }
    });
  }

  /**
   * Compares a file that has lost its seal. Only one comparison runs at a time: a second one would
   * take the seal off in the middle of the first, and hide what was written since.
   */
  #compare(cid: Cid, done: (error?: Error) => void): void {
    const waiting = [done];
    this.#comparing.set(cid, waiting);
    const end = (error?: Error): void => {
      this.#comparing.delete(cid);
      for (const each of waiting) each(error);
    };
    // Without its seal the blob is not trusted by anybody, nor by the next process, and later
    // writes are noticed.
    this.#store.unseal(cid, () =>
      this.verify(cid, (fits, error) => {
        if (fits)
          this.#store.seal(cid, (unsealed) => end(this.#here.has(cid) ? unsealed : undefined));
        else end(error);
      }),
    );
  }

  /**
   * Reads a blob that is here into memory and compares it with its digests. Meant for lists of
   * files.
   */
  readWhole(cid: Cid, done: (error: Error | undefined, bytes?: Uint8Array) => void): void {
    const blob = this.#here.get(cid);
    if (blob === undefined)
      return done(new SkeinError('BLOB_NOT_FOUND', `${cid} is not on this node`));
    if (blob.size > TREE_BYTES_MAX)
      return done(
        new SkeinError(
          'BLOB_INVALID',
          `${cid} has ${blob.size} bytes, a list of files has at most ${TREE_BYTES_MAX}`,
        ),
      );
    this.#verifier.read(blob, (error, bytes) => {
      if (error !== undefined || bytes !== undefined) return done(error, bytes);
      this.verify(cid, (_fits, failure) =>
        done(
          failure ??
            new SkeinError('BLOB_NOT_FOUND', `${cid} on this node was damaged and is removed`),
        ),
      );
    });
  }

  /** @param expired its retention is over, so the leader need not look for a missing copy. */
  remove(cid: Cid, done: (error?: Error) => void, expired = false): void {
    this.removals++;
    if (!expired) this.losses++;
    this.#forget(cid);
    this.#store.remove(cid, done);
  }

  /** Pins a blob, so that it stays until it is unpinned or removed by hand; or unpins it. */
  pin(cid: Cid, on: boolean, done: (error?: Error) => void): void {
    if (on) this.pinned++;
    this.#store.pin(cid, on, (error) => {
      const blob = this.#here.get(cid);
      if (error === undefined && blob !== undefined) this.#here.set(cid, { ...blob, pinned: on });
      done(error);
    });
  }

  /** Compares a blob that is here with all its digests, and removes it when it is damaged. */
  verify(cid: Cid, done: VerifyDone): void {
    const blob = this.#here.get(cid);
    if (blob === undefined) return done(false);
    this.#verifier.verify(blob, done, ({ fits, error, tell, again }) => {
      const renewed = this.#renewed.delete(cid);
      const now = this.#here.get(cid);
      if (fits || error !== undefined || now === undefined)
        return tell(fits && now !== undefined, error);
      // The file was replaced while it was read, so what did not fit may have been the old one.
      if (renewed) return again(now);
      this.#context.note(
        'error',
        'blob-damaged',
        `${cid} on this disk is not what it was: removed`,
        { cid },
      );
      this.discard(now, () => tell(false));
    });
  }

  /** Stops holding a blob whose file is damaged or gone. A pinned one is fetched again. */
  discard({ cid, pinned }: StoredBlob, done: () => void): void {
    this.lost.add(cid);
    this.remove(cid, () => {
      done();
      if (pinned) this.#bringBack(cid);
    });
  }

  /** Fetches a pinned blob again that was damaged and removed. */
  #bringBack(cid: Cid): void {
    const done: FetchDone = (error) => {
      if (error === undefined) this.pin(cid, true, () => undefined);
      else
        this.#context.note(
          'error',
          'pinned-lost',
          `${cid} was pinned here and is gone: ${error.message}`,
          { cid },
        );
    };
    this.fetch(cid, done, { urgency: 'background' });
  }

  // ── Messages ───────────────────────────────────────────────────────────────────────────────────────────────────

  receive(
    from: NodeId,
    message: Exclude<BlobMessage, { type: 'readLog' | 'logPiece' } | CacheMessage>,
  ): void {
    switch (message.type) {
      case 'find':
        return this.#find(from, message.cid);
      case 'have':
        return this.#wishes.fetchOf(message.cid)?.had(from, message);
      case 'haveNot':
        return this.#wishes.fetchOf(message.cid)?.hadNot(from);
      case 'gained':
        return this.#wishes.fetchOf(message.cid)?.gained(from, message.chunk);
      case 'taking':
        return this.#wishes.fetchOf(message.cid)?.takenBy(from, message.chunk);
      case 'want':
        return this.#server.wanted(from, message);
      case 'wantPack':
        return this.#server.wantedPack(from, message);
      case 'piece':
        return this.#asks.piece(from, message);
      case 'refuse':
        return this.#asks.refused(from, message);
      case 'stop':
        return this.#server.stopped(from, message.id);
      case 'doubt':
        return this.#doubted(from, message.cid);
      case 'keep':
        return this.#keeper.receive(from, message);
      case 'kept':
        return this.requests.kept(from, message);
      case 'inventory':
        return this.#inventory.receive(from, message);
      case 'inventoryReply':
        return this.inventories.answered(from, message);
    }
  }

  peerUp(): void {
    for (const fetch of this.#wishes.fetches()) fetch.tick();
  }

  peerDown(peer: NodeId): void {
    this.#server.peerDown(peer);
    this.requests.peerDown(peer);
    this.inventories.peerDown(peer);
    this.#packs.peerDown(peer);
    for (const fetch of this.#wishes.fetches()) fetch.peerDown(peer);
    this.#asks.peerDown(peer);
  }

  #find(from: NodeId, cid: Cid): void {
    const blob = this.#here.get(cid);
    if (blob !== undefined)
      return void this.#send(from, { type: 'have', cid, size: blob.size, chunks: null });
    const fetch = this.#wishes.fetchOf(cid);
    fetch?.wantedBy(from);
    const progress = fetch?.progress;
    if (progress === undefined) this.#send(from, { type: 'haveNot', cid });
    else
      this.#send(from, { type: 'have', cid, size: progress.size, chunks: progress.have.toBytes() });
  }

  /** Verifies a blob, since another node got wrong bytes of it from here. */
  #doubted(from: NodeId, cid: Cid): void {
    if (!this.#here.has(cid) || this.#verifier.isVerifying(cid)) return;
    this.#context.note(
      'warn',
      'blob-doubted',
      `${from} got bytes of ${cid} from here that do not fit: the copy is checked`,
      { cid, from },
    );
    this.verify(cid, () => undefined);
  }

  #sizeWith(cid: Cid, chunk: number, repair: boolean): number | undefined {
    const blob = this.#here.get(cid);
    if (blob !== undefined) {
      if (!repair) this.#used(blob);
      return blob.size;
    }
    const progress = this.#wishes.fetchOf(cid)?.progress;
    return progress?.have.has(chunk) === true ? progress.size : undefined;
  }

  readonly #send = (to: NodeId, message: BlobMessage): boolean =>
    this.#context.sendBlob(to, this.#markRepair(to, message));

  #markRepair(to: NodeId, message: BlobMessage): BlobMessage {
    if (message.type !== 'want' && message.type !== 'wantPack') return message;
    const cids = message.type === 'want' ? [message.cid] : message.cids;
    const isRepair = cids.every((cid) => this.#repairing.has(cid));
    return isRepair && this.inventories.canAsk(to) ? { ...message, repair: true } : message;
  }

  /**
   * Corrects when blobs were used, after the clock of this machine was set. Those that this process
   * used would seem older than they are otherwise.
   */
  clockSet(byMs: number): void {
    const since = this.#startedWall;
    this.#startedWall += byMs;
    if (byMs < recentMsOf(this.#context) / 10) return;
    const used = [...this.#here.values()].filter(({ usedAt }) => usedAt >= since);
    const touchSome = (): void => {
      for (const { cid } of used.splice(0, TOUCHED_AT_ONCE)) {
        const blob = this.#here.get(cid);
        if (blob !== undefined) this.#used(blob);
      }
      if (used.length > 0) this.#context.after(TICK_MS, touchSome);
    };
    touchSome();
  }

  /** Looks after fetches at regular intervals, as long as any blob is wanted. */
  #tickLater(): void {
    if (this.#wishes.size === 0) this.#asks.rest();
    if (this.#ticking || this.#wishes.size === 0) return;
    this.#ticking = true;
    this.#context.after(TICK_MS, () => {
      this.#ticking = false;
      this.#asks.tick();
      for (const fetch of this.#wishes.fetches()) fetch.tick();
      this.#tickLater();
    });
  }

  #used(blob: StoredBlob): void {
    const usedAt = this.#context.ports.clock.wall();
    // Times are kept to about a minute, which spares the disk.
    if (usedAt - blob.usedAt < recentMsOf(this.#context) / 10) return;
    this.#here.set(blob.cid, { ...blob, usedAt });
    this.#store.touch(blob.cid);
  }
}
