/** Tracks the blobs that a node stores or is fetching, and dispatches blob messages. */
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import {
  isTransientError,
  VERIFIED_MS,
  type BlobStore,
  type StoredBlob,
} from '../../ports/blobs.ts';
import type { BlobMessage, TransferMessage } from '../../protocol/blobs/blob-codec.ts';
import { readCid } from '../../protocol/blobs/cid.ts';
import { BLOB_PIECE_BYTES, TREE_BYTES_MAX } from '../../protocol/limits.ts';
import type { LinkReport } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import { attempt, type Flow } from '../flow.ts';
import { ChunkRequests } from './transfer/chunk-requests.ts';
import { CopyRequests } from './copy-requests.ts';
import { Fetch } from './transfer/fetch.ts';
import { InventoryRequests } from './inventory-requests.ts';
import { Inventory } from './inventory.ts';
import { CopyReceiver } from './copy-receiver.ts';
import {
  VERIFY_ATTEMPTS_MAX,
  VERIFY_READS_MAX,
  REPAIR_BYTES_PER_SECOND,
  OFFERED_BLOBS_MAX,
  PEER_RATE_TTL_MS,
} from './limits.ts';
import { RoundTrip } from './links/round-trip.ts';
import type { BlobProgress, FetchOptions, LocalBlobs } from './local-blobs.ts';
import { Packs } from './transfer/packs.ts';
import { Pushes } from './transfer/pushes.ts';
import { recentMsOf, type BlobSpace } from './quota.ts';
import { RateLimit } from './transfer/rate-limit.ts';
import { RemoteBlobs } from './transfer/remote-blobs.ts';
import { BlobServer } from './transfer/server.ts';
import { VerifiedTimes } from './verified-times.ts';
import { Verifier, type VerifyDone } from './verifier.ts';
import { FetchQueue, type FetchDone, type Memory } from './transfer/fetch-queue.ts';

const TICK_MS = 250;
/** How many blobs have their last-use time updated per tick after a wall clock change. */
const TOUCHED_AT_ONCE = 500;
/** The time of an offer is stored this precisely, because it is compared with that of a deletion. */
const OFFER_RESOLUTION_MS = 1000;

export class Blobs implements LocalBlobs {
  readonly #context: NodeContext;
  /** The wall time of each blob's last offer. */
  readonly #offered = new Map<Cid, number>();
  readonly #store: BlobStore;
  readonly #asks: ChunkRequests;
  readonly #server: BlobServer;
  readonly #roundTrip = new RoundTrip();
  /** Sends requests for other nodes to store copies. */
  readonly requests: CopyRequests;
  readonly #keeper: CopyReceiver;
  /** Sends requests for other nodes to report which blobs they have. */
  readonly inventories: InventoryRequests;
  readonly #inventory: Inventory;
  /** Reads the blobs that do not fit on this node's disk. */
  readonly remote: RemoteBlobs;
  readonly repairRate = new RateLimit(REPAIR_BYTES_PER_SECOND);
  /**
   * Blobs that are being fetched only to restore a second copy (a repair), not because this node
   * needs them.
   */
  readonly #repairing = new Set<Cid>();
  /**
   * `removals` counts the blobs removed since the process started. `losses` counts only the blobs
   * that were removed before they expired.
   */
  removals = 0;
  losses = 0;
  readonly #here = new Map<Cid, StoredBlob>();
  readonly #packs: Packs;
  readonly #pushes: Pushes;
  readonly #wishes: FetchQueue;
  readonly #verifier: Verifier;
  readonly #verified: VerifiedTimes;
  /** Blobs that are being verified because they may be corrupt, and not as a matter of routine. */
  readonly #suspects = new Set<Cid>();
  /** The blobs being verified that an earlier process had not synced. A power cut may have hit them. */
  readonly #neverSynced = new Set<Cid>();
  /** Blobs that were stored again while they were being verified. */
  readonly #renewed = new Set<Cid>();
  /**
   * Blobs whose files were corrupt or deleted and have not been restored. The housekeeper drops
   * entries that are no longer needed.
   */
  readonly lost = new Set<Cid>();
  /**
   * Blobs that are being verified because their files may have been modified, with the callbacks
   * waiting for each result.
   */
  readonly #comparing = new Map<Cid, ((error?: Error) => void)[]>();
  /**
   * Counts pin operations. When it changes, the housekeeper re-evaluates all blobs, because pinning
   * a file list also protects its files.
   */
  pinned = 0;
  #ticking = false;
  #bytes = 0;
  /**
   * The wall time at which this process started, adjusted when the clock is changed. A blob with a
   * later last-use time has been used by this process.
   */
  #startedWall: number;
  /** Frees disk space. The housekeeper replaces this default. */
  room: BlobSpace = {
    make: (_bytes, _written, done) => done(),
    squeeze: (_bytes, done) => done(false),
    spare: (done) => done(Infinity),
  };
  /**
   * Adds the names of the offline nodes that store a blob to its download error. The runtime
   * replaces this default, which adds nothing.
   */
  explain = (error: Error, done: (error: Error) => void): void => done(error);

  /** @param bytesPerSecond The node's upload rate limit for blobs; 0 means unlimited. */
  constructor(context: NodeContext, store: BlobStore, bytesPerSecond: number) {
    this.#context = context;
    this.#store = store;
    this.#startedWall = context.ports.clock.wall();
    this.#asks = new ChunkRequests(context, store, this.#send, (cid) =>
      this.#wishes.urgencyOf(cid),
    );
    this.remote = new RemoteBlobs({
      context,
      send: this.#send,
      asks: {
        ask: (request) => {
          this.#asks.ask(request);
          this.#tickLater();
        },
      },
    });
    this.#verifier = new Verifier(store);
    const verifiedMs = context.init.storage?.blobVerifiedMs ?? VERIFIED_MS;
    this.#verified = new VerifiedTimes(context.ports.clock, verifiedMs);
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
    this.#wishes = new FetchQueue(context, this.#packs, (cid, holders, memory) => {
      const done = (error: SkeinError | undefined, size: number): void =>
        error === undefined ? this.#arrived(cid, size) : this.#wishes.end(cid, error);
      return new Fetch({
        context,
        store,
        asks: this.#asks,
        cid,
        holders,
        send: this.#send,
        isUrgent: () => this.#wishes.urgencyOf(cid) !== 'background',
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
    const rate = new RateLimit(bytesPerSecond);
    this.#pushes = new Pushes({ context, store, rate, sizeOf: (cid) => this.get(cid)?.size });
    this.requests = new CopyRequests(context, this.#pushes);
    this.#keeper = new CopyReceiver(context, this);
    this.inventories = new InventoryRequests(context);
    this.#inventory = new Inventory(context, this);
    this.#server = new BlobServer({
      context,
      store,
      rate,
      send: this.#send,
      size: (cid, chunk, repair) => this.#sizeWith(cid, chunk, repair),
      // The file was deleted or corrupted. Verification drops it from the index, so the node stops
      // advertising it to peers.
      unread: (cid) => this.verify(cid, () => undefined),
      manifest: (cid) => this.#wishes.fetchOf(cid)?.manifest,
    });
  }

  /** Loads the index of blobs from disk. */
  start(): void {
    for (const blob of this.#store.list()) this.#keepInMind(blob);
    this.#context.onStop(() =>
      this.#wishes.endAll(new SkeinError('NODE_STOPPING', 'the node is shutting down')),
    );
  }

  /** The measured download rate; 0 until a large blob has been received. */
  get receiveBytesPerSecond(): number {
    return this.#asks.rate.bytesPerSecond;
  }

  /** The other measurements of this node's link; undefined until a large blob has crossed it. */
  get link(): LinkReport | undefined {
    const sendBytesPerSecond = this.#server.uplink.meter.bytesPerSecond;
    if (sendBytesPerSecond === 0 && this.receiveBytesPerSecond === 0) return undefined;
    return { sendBytesPerSecond, roundTripMs: this.#roundTrip.ms };
  }

  /** Calls `listener` when a rate is first measured, and whenever it has doubled or halved. */
  onRateChange(listener: () => void): void {
    for (const meter of [this.#asks.rate, this.#server.uplink.meter]) meter.onChange = listener;
  }

  /** Returns the bytes per second at which a peer has recently received blobs from this node. */
  rateTo(peer: NodeId): number | undefined {
    const rate = this.#server.uplink.meter.of(peer);
    const isRecent = rate !== undefined && this.#context.now() - rate.measuredAt < PEER_RATE_TTL_MS;
    return isRecent ? rate.bytesPerSecond : undefined;
  }

  /** Gives background copies an equal share of the uplink, because this node will soon be gone. */
  stopYielding(): void {
    this.#server.stopYielding();
  }

  /** The total size of the responses that this node has received. */
  get receivedBytes(): number {
    return this.#asks.receivedBytes;
  }

  get sentBytes(): number {
    return this.#server.sentBytes + this.#pushes.sentBytes;
  }

  /** Returns all local blobs, least recently used first. */
  list(): StoredBlob[] {
    return [...this.#here.values()].toSorted((a, b) => a.usedAt - b.usedAt);
  }

  /** The total size of all local blobs. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the fetches in progress. */
  fetches(): Iterable<Fetch> {
    return this.#wishes.fetches();
  }

  /** Whether the blob is being checked against its digests. */
  isVerifying(cid: Cid): boolean {
    return this.#verifier.isVerifying(cid);
  }

  /** The total number of stored bytes that have been checked against their digests. */
  get verifiedBytes(): number {
    return this.#verifier.checkedBytes;
  }

  /** Whether the stored file was hashed recently enough to be used without another check. */
  isVerified(cid: Cid): boolean {
    return this.#verified.isRecent(cid);
  }

  /** Records a use of a stored blob whose content was not checked. */
  touch(cid: Cid): void {
    const blob = this.#here.get(cid);
    if (blob !== undefined) this.#used(blob);
  }

  /** Returns copies requested by other nodes that may not be recorded in the log yet. */
  unrecorded(): Iterable<BlobRef> {
    return this.#keeper.unrecorded();
  }

  /**
   * Records that a client has uploaded these blobs, or relies on the local copies instead. Its run
   * may be submitted much later, so a deleted run with the same content must not take them along.
   */
  offer(cids: readonly Cid[]): void {
    for (const cid of cids) {
      const isRepeated = this.#offered.delete(cid);
      this.#offered.set(cid, this.#context.ports.clock.wall());
      const blob = this.#here.get(cid);
      if (blob !== undefined) this.#used(blob, isRepeated ? undefined : OFFER_RESOLUTION_MS);
    }
    trimOldest(this.#offered, OFFERED_BLOBS_MAX);
  }

  isOffered(cid: Cid, since = -Infinity): boolean {
    return (this.#offered.get(cid) ?? -Infinity) > since;
  }

  /**
   * Whether an earlier process may have been offered the blob after this wall time. Only the time of
   * the last use survives a restart.
   */
  mayHaveBeenOffered(cid: Cid, since: number): boolean {
    const blob = this.#here.get(cid);
    return blob !== undefined && Math.min(blob.usedAt, this.#startedWall) > since;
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
    this.#verified.forget(cid);
  }

  get(cid: Cid): StoredBlob | undefined {
    return this.#here.get(cid);
  }

  /**
   * Returns how much of a stored or partly fetched blob is present. The size is 0 until it is
   * known.
   */
  progress(cid: Cid): BlobProgress | undefined {
    const blob = this.#here.get(cid);
    if (blob !== undefined) return { size: blob.size, bytesHere: blob.size, whole: true };
    if (!this.#wishes.has(cid)) return undefined;
    const { bytesHere, size } = this.#wishes.fetchOf(cid)?.progress ?? { bytesHere: 0, size: 0 };
    return { size, bytesHere, whole: false };
  }

  /** Registers a blob whose file has just been written from hashed bytes, or compared with them. */
  added(cid: Cid, size: number): void {
    this.#repairing.delete(cid);
    this.#arrived(cid, size);
  }

  #arrived(cid: Cid, size: number): void {
    const before = this.#here.get(cid);
    if (this.#verifier.isVerifying(cid)) this.#renewed.add(cid);
    // The store already sets the last-use time of a new file.
    if (before !== undefined) this.#store.touch(cid);
    this.#keepInMind({
      cid,
      size,
      usedAt: this.#context.ports.clock.wall(),
      pinned: before?.pinned === true,
    });
    this.#verified.record(cid);
    this.#wishes.end(cid, undefined, size);
  }

  /**
   * Ensures that the blob is stored locally. A file that was modified, or not hashed recently, is
   * verified first, and fetched again if it is corrupt.
   * @returns A function that cancels the request. Data already received is kept for the next fetch.
   */
  fetch(cid: Cid, done: FetchDone, options: FetchOptions = {}): () => void {
    this.#repairing.delete(cid);
    const synced: FetchDone = (error, size) =>
      error === undefined ? this.#whenSynced(cid, size, done) : done(error, size);
    return this.#fetch(cid, options.durable === false ? done : synced, options);
  }

  /**
   * Fetches a blob that is only to be read.
   * @returns `remote` if the disk is full, in which case `remote` can read it.
   */
  *fetchToRead(cid: Cid, options?: FetchOptions): Flow<'stored' | 'remote' | Error> {
    if (!this.#here.has(cid) && this.remote.isRecent(cid)) return 'remote';
    const size = yield* attempt<number>((done) => this.fetch(cid, done, options));
    if (isSkeinError(size, 'BLOB_DISK_FULL')) return 'remote';
    return size instanceof Error ? size : 'stored';
  }

  /**
   * Fetches a second copy of a blob whose run finished `ageMs` ago. This must not change when the
   * blob expires or is evicted. The copy therefore counts as last used `ageMs` before this request,
   * and the source node does not count the read as a use.
   * @returns A function that cancels the fetch.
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
    const requestedAt = this.#context.now();
    const end: FetchDone = (error) => {
      const blob = this.#here.get(cid);
      if (this.#repairing.delete(cid) && blob !== undefined) {
        const waitedMs = Math.ceil(this.#context.now() - requestedAt);
        const usedAt = Math.max(0, blob.usedAt - waitedMs - ageMs);
        this.#here.set(cid, { ...blob, usedAt });
        this.#store.touch(cid, usedAt);
      }
      done(error);
    };
    const fetched: FetchDone = (error, size) =>
      error === undefined ? this.#whenSynced(cid, size, end) : end(error, size);
    const cancel = this.#wish(cid, fetched, { urgency: 'background', holders: [source] });
    return () => {
      this.#repairing.delete(cid);
      cancel();
    };
  }

  /**
   * Reserves memory for a chunk, and returns whether the chunk may be requested now. When a second
   * copy of a multi-chunk blob is being restored, the repair rate limit also applies. For
   * single-chunk blobs, `Inventory` applies that limit.
   */
  #takeChunk(cid: Cid, bytes: number, memory: Memory): boolean {
    if (!memory.take(bytes)) return false;
    if (!this.#repairing.has(cid) || readCid(cid)?.kind === 'raw') return true;
    if (this.repairRate.take(this.#context.now(), bytes) === 0) return true;
    memory.giveBack(bytes);
    return false;
  }

  /**
   * Reports whether the blob is stored locally, unmodified and durable. The blob's last-use time is
   * not updated.
   */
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
      else done(storeFailed(cid, 'synced', error), 0);
    });
  }

  #fetch(cid: Cid, done: FetchDone, options: FetchOptions): () => void {
    const blob = this.#here.get(cid);
    if (blob === undefined) return this.#wish(cid, done, options);
    this.#used(blob);
    let over = false;
    let giveUp = (): void => {
      over = true;
    };
    const checked: VerifyDone = (intact, error) => {
      if (over) return;
      if (error !== undefined) done(storeFailed(cid, 'read', error), 0);
      else if (intact) done(undefined, blob.size);
      // The blob was corrupt, but may have been stored again in the meantime, so start over.
      else giveUp = this.#fetch(cid, done, options);
    };
    if (options.trustsSeal === true) this.#intact(cid, checked);
    else this.verifyIfDue(cid, checked);
    return () => giveUp();
  }

  /** Reports whether a local blob may be read, and hashes it unless that was done recently. */
  verifyIfDue(cid: Cid, done: VerifyDone): void {
    this.#intact(cid, (intact, error) => {
      if (!intact || this.isVerified(cid)) return done(intact, error);
      // The second look at the seal detects a write during the check.
      this.scrub(cid, (fits, failure) => (fits ? this.#intact(cid, done) : done(false, failure)));
    });
  }

  #wish(cid: Cid, done: FetchDone, options: FetchOptions): () => void {
    const { urgency = 'waited', holders = [], isSmall = false } = options;
    if (this.#wishes.has(cid)) this.#asks.hurry(cid, urgency);
    const giveUp = this.#wishes.add(cid, done, urgency, holders, isSmall);
    this.#tickLater();
    return giveUp;
  }

  /**
   * Reports whether a blob's file is unchanged since it was stored. The store's seal on the file
   * normally proves this. If the seal is missing or broken, the content is checked against its
   * digests.
   * @param looks The number of digest checks made for this caller so far. It is bounded because
   * another process may keep modifying the file.
   */
  #intact(cid: Cid, done: VerifyDone, looks = 0): void {
    this.#store.sealed(cid, (seal) => {
      if (this.#context.stopped) return;
      const again = (error?: Error): void =>
        error === undefined ? this.#intact(cid, done, looks) : done(false, error);
      const comparing = this.#comparing.get(cid);
      if (!this.#here.has(cid)) done(false);
      // The file is already being verified. Check its seal again when that finishes, to detect any
      // write made in the meantime.
      else if (comparing !== undefined) comparing.push(again);
      else if (seal === 'whole' && !this.#suspects.has(cid)) done(true);
      else if (this.isVerifying(cid)) this.verify(cid, (_fits, error) => again(error));
      else if (looks === VERIFY_ATTEMPTS_MAX)
        done(
          false,
          new Error(
            'the file keeps changing during verification, or its file system does not record modification times',
          ),
        );
      else {
        if (seal === 'unsynced') this.#neverSynced.add(cid);
        if (seal === 'broken')
          this.#context.note(
            'warn',
            'blob-written',
            `the file of blob ${cid} was modified on disk; verifying it before use`,
            { cid },
          );
        this.#compare(cid, (error) =>
          error === undefined ? this.#intact(cid, done, looks + 1) : done(false, error),
        );
      }
    });
  }

  /**
   * Verifies a file that may have been modified, and seals it again if it is intact. Only one such
   * check runs per blob: a second one would reset the seal during the first and hide any writes
   * made in between.
   */
  #compare(cid: Cid, done: (error?: Error) => void): void {
    const waiting = [done];
    this.#comparing.set(cid, waiting);
    const end = (error?: Error): void => {
      this.#comparing.delete(cid);
      for (const each of waiting) each(error);
    };
    // Unseal the file first. An unsealed blob is not trusted, even after a restart, and writes
    // during the check can be detected.
    this.#store.unseal(cid, () =>
      this.verify(cid, (fits, error) => {
        if (fits)
          this.#store.seal(cid, (unsealed) => end(this.#here.has(cid) ? unsealed : undefined));
        else end(error);
      }),
    );
  }

  /** Reads a local blob into memory and verifies its digests. Intended for file lists and small files. */
  readWhole(cid: Cid, done: (error: Error | undefined, bytes?: Uint8Array) => void): void {
    const blob = this.#here.get(cid);
    if (blob === undefined)
      return done(new SkeinError('BLOB_NOT_FOUND', `${cid} is not on this node`));
    if (blob.size > TREE_BYTES_MAX)
      return done(
        new SkeinError(
          'BLOB_INVALID',
          `${cid} is too large to be a file list: ${blob.size} bytes, and the limit is ${TREE_BYTES_MAX}`,
        ),
      );
    this.#verifier.read(blob, (error, bytes) => {
      if (error !== undefined || bytes !== undefined) return done(error, bytes);
      this.verify(cid, (_fits, failure) =>
        done(
          failure ??
            new SkeinError(
              'BLOB_NOT_FOUND',
              `${cid} was corrupt on this node and has been removed`,
            ),
        ),
      );
    });
  }

  /**
   * Removes a blob from this node.
   * @param expired Whether the blob's retention period has ended. If so, the leader need not
   * replace this copy.
   */
  remove(cid: Cid, done: (error?: Error) => void, expired = false): void {
    this.removals++;
    if (!expired) this.losses++;
    this.#forget(cid);
    this.#store.remove(cid, done);
  }

  /** Pins or unpins a blob. A pinned blob is kept until it is unpinned or removed manually. */
  pin(cid: Cid, on: boolean, done: (error?: Error) => void): void {
    if (on) this.pinned++;
    this.#store.pin(cid, on, (error) => {
      const blob = this.#here.get(cid);
      if (error === undefined && blob !== undefined) this.#here.set(cid, { ...blob, pinned: on });
      done(error);
    });
  }

  /** Like `scrub`, for a blob that may be corrupt. Its readers and audits wait for the result. */
  verify(cid: Cid, done: VerifyDone): void {
    if (this.#here.has(cid)) this.#suspects.add(cid);
    this.scrub(cid, done);
  }

  /** Checks a local blob against all its digests, and removes it if it is corrupt. */
  scrub(cid: Cid, done: VerifyDone): void {
    const blob = this.#here.get(cid);
    if (blob === undefined) return done(false);
    this.#store.sealed(cid, (seal) => {
      if (seal === 'unsynced' && this.isVerifying(cid)) this.#neverSynced.add(cid);
    });
    let failedReads = 0;
    this.#verifier.verify(blob, done, ({ fits, error, report, again }) => {
      const tell: VerifyDone = (isIntact, failure) => {
        this.#suspects.delete(cid);
        this.#neverSynced.delete(cid);
        if (isIntact) this.#verified.record(cid);
        report(isIntact, failure);
      };
      // A stopping node closes its files, so a failed read proves nothing.
      if (this.#context.stopped)
        return tell(false, new SkeinError('NODE_STOPPING', 'the node is shutting down'));
      const renewed = this.#renewed.delete(cid);
      const now = this.#here.get(cid);
      if (now === undefined) return tell(false);
      if (fits || (error !== undefined && isTransientError(error))) return tell(fits, error);
      // The file was replaced during the check, so the mismatch may have come from the old file.
      if (renewed) return again(now);
      if (error !== undefined) {
        failedReads++;
        if (failedReads < VERIFY_READS_MAX) return again(now);
        this.#withdraw(now, error);
        return tell(false);
      }
      this.#noteMismatch(cid);
      this.discard(now, () => tell(false));
    });
  }

  /** A copy that was never synced was never counted on, so losing it says nothing about the disk. */
  #noteMismatch(cid: Cid): void {
    const [level, event, why] = this.#neverSynced.has(cid)
      ? (['debug', 'blob-unsynced', 'the node stopped before it was written to disk'] as const)
      : (['error', 'blob-damaged', 'its content on disk does not match its CID'] as const);
    this.#context.note(level, event, `removed blob ${cid} because ${why}`, { cid });
  }

  /**
   * Treats an unreadable blob as missing, so that another copy replaces it. Its file may be intact
   * and the only copy, so it stays on disk, where the next start finds it.
   */
  #withdraw({ cid, pinned }: StoredBlob, error: Error): void {
    this.#context.note(
      'error',
      'blob-damaged',
      `blob ${cid} cannot be read, and counts as missing: ${error.message}. Its file was kept; check the disk and the file's permissions, then restart the node`,
      { cid },
    );
    this.removals++;
    this.losses++;
    this.#forget(cid);
    this.lost.add(cid);
    if (pinned) this.#bringBack(cid);
  }

  /** Drops a blob whose file is corrupt or missing. A pinned blob is fetched again. */
  discard({ cid, pinned }: StoredBlob, done: () => void): void {
    this.lost.add(cid);
    this.remove(cid, () => {
      done();
      if (pinned) this.#bringBack(cid);
    });
  }

  /** Refetches a pinned blob that was removed because it was corrupt. */
  #bringBack(cid: Cid): void {
    const done: FetchDone = (error) => {
      if (error === undefined) this.pin(cid, true, () => undefined);
      else
        this.#context.note(
          'error',
          'pinned-lost',
          `pinned blob ${cid} was lost and could not be fetched again: ${error.message}`,
          { cid },
        );
    };
    this.fetch(cid, done, { urgency: 'background' });
  }

  // ── Messages ───────────────────────────────────────────────────────────────────────────────────────────────────

  receive(from: NodeId, message: TransferMessage): void {
    switch (message.type) {
      case 'find':
        return this.#find(from, message.cid);
      case 'have':
        this.#roundTrip.answered(from, message.cid, this.#context.now());
        this.remote.had(from, message);
        return this.#wishes.fetchOf(message.cid)?.had(from, message);
      case 'haveNot':
        this.#roundTrip.answered(from, message.cid, this.#context.now());
        return this.#wishes.fetchOf(message.cid)?.hadNot(from);
      case 'gained':
        return this.#wishes.fetchOf(message.cid)?.gained(from, message.chunk);
      case 'taking':
        return this.#wishes.fetchOf(message.cid)?.takenBy(from, message.chunk);
      case 'want':
        return this.#server.wanted(from, message);
      case 'wantPack':
        for (const cid of message.repair ? [] : message.cids)
          this.requests.readers.requested(from, cid);
        return this.#server.wantedPack(from, message);
      case 'piece':
        return this.#asks.piece(from, message);
      case 'refuse':
        return this.#asks.refused(from, message);
      case 'stop':
        return this.#server.stopped(from, message.id);
      case 'hurry':
        return this.#server.hurried(from, message);
      case 'receipt':
        return this.#server.uplink.confirmed(from, message, this.#context.now());
      case 'doubt':
        return this.#doubted(from, message.cid);
      case 'keep':
        return this.#keeper.receive(from, message);
      case 'push':
        return this.#pushed(from, message);
      case 'kept':
        return this.requests.receive(from, message);
      case 'inventory':
        return this.#inventory.receive(from, message);
      case 'inventoryReply':
        return this.inventories.receive(from, message);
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

  /** Stores the pushed blobs and then handles the copy requests, which fetch whatever is missing. */
  #pushed(from: NodeId, { refs, holders, blobs }: Extract<BlobMessage, { type: 'push' }>): void {
    const absent = blobs.filter(({ cid }) => !this.#here.has(cid));
    this.#packs.pushed(from, absent, () => this.#keeper.receiveResult(from, refs, holders));
  }

  #find(from: NodeId, cid: Cid): void {
    this.requests.readers.requested(from, cid);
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

  /** Verifies a blob after a peer reported receiving corrupt data for it from this node. */
  #doubted(from: NodeId, cid: Cid): void {
    if (!this.#here.has(cid) || this.#verifier.isVerifying(cid)) return;
    this.#context.note(
      'warn',
      'blob-doubted',
      `${this.#context.nameOf(from)} received corrupt data for blob ${cid} from this node; verifying the local copy`,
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

  readonly #send = (to: NodeId, message: BlobMessage): boolean => {
    if (message.type === 'find' && this.#isLinkIdle(to))
      this.#roundTrip.asked(to, message.cid, this.#context.now());
    return this.#context.sendBlob(to, this.#markRepair(message));
  };

  /** Whether a request to the peer, and its reply, would not queue behind files. */
  #isLinkIdle(peer: NodeId): boolean {
    return (
      this.#asks.isIdle && this.#context.ports.transport.queued(peer, 'blob') < BLOB_PIECE_BYTES
    );
  }

  #markRepair(message: BlobMessage): BlobMessage {
    if (message.type !== 'want' && message.type !== 'wantPack') return message;
    const cids = message.type === 'want' ? [message.cid] : message.cids;
    const isRepair = cids.every((cid) => this.#repairing.has(cid));
    return isRepair ? { ...message, repair: true } : message;
  }

  /**
   * Updates last-use times after the wall clock was set forward. Otherwise blobs used by this
   * process would appear older than they are.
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

  /** Schedules the next periodic check of the fetches, as long as any blob is requested. */
  #tickLater(): void {
    if (this.#wishes.size === 0) this.#asks.rest();
    if (this.#ticking || (this.#wishes.size === 0 && this.#asks.isIdle)) return;
    this.#ticking = true;
    this.#context.after(TICK_MS, () => {
      this.#ticking = false;
      this.#asks.tick();
      for (const fetch of this.#wishes.fetches()) fetch.tick();
      this.#tickLater();
    });
  }

  /** @param resolutionMs The default is about a minute, to reduce disk writes. */
  #used(blob: StoredBlob, resolutionMs = recentMsOf(this.#context) / 10): void {
    const usedAt = this.#context.ports.clock.wall();
    if (usedAt - blob.usedAt < resolutionMs) return;
    this.#here.set(blob.cid, { ...blob, usedAt });
    this.#store.touch(blob.cid);
  }
}

function storeFailed(cid: Cid, action: 'read' | 'synced', cause: Error): SkeinError {
  const message = `${cid} could not be ${action}: ${cause.message}`;
  return new SkeinError('BLOB_STORE_FAILED', message, { cid }, { cause });
}
