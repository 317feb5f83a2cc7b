/**
 * Serves local blobs to other nodes. The next piece for a peer is read only when the network has
 * accepted the previous one, so a slow peer does not consume memory. `ResponseQueue` orders the
 * responses for one peer, and `Uplink` decides between peers.
 */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import type { BlobStore } from '../../../ports/blobs.ts';
import type { BlobMessage } from '../../../protocol/blobs/blob-codec.ts';
import { needsManifest } from '../../../protocol/blobs/blob-manifest.ts';
import { BLOB_CHUNK_BYTES, BLOB_PIECE_BYTES } from '../../../protocol/limits.ts';
import { encodePack, type PackedFile } from '../../../protocol/blobs/pack-codec.ts';
import type { NodeContext } from '../../context.ts';
import { Compression, type Compressible } from './compression.ts';
import {
  LANE_SIZE_FACTOR,
  PACK_RESPONSE_BYTES_MAX,
  PACK_FILE_BYTES_MAX,
  READ_TOGETHER_MAX,
  SEND_AGAIN_MS,
  SERVED_PER_PEER_MAX,
  YIELD_AGAIN_MS,
} from '../limits.ts';
import { Uplink } from '../links/uplink.ts';
import type { RateLimit } from './rate-limit.ts';
import { ResponseQueue, type QueuedResponse, type Turn } from './send-queue.ts';

export interface ServerInit {
  readonly context: NodeContext;
  readonly store: BlobStore;
  readonly rate: RateLimit;
  readonly send: (to: NodeId, message: BlobMessage) => boolean;
  /**
   * Returns the blob's size if this chunk is stored locally, otherwise undefined. The call counts
   * as a use of the blob, except for repairs.
   */
  readonly size: (cid: Cid, chunk: number, repair: boolean) => number | undefined;
  /** Called when a blob in the index could not be read. */
  readonly unread: (cid: Cid) => void;
  /** Returns the manifest of a blob that is still being fetched, which exists only in memory. */
  readonly manifest: (cid: Cid) => Uint8Array | undefined;
}

/** A blob requested in a pack, with its size or the reason it is omitted. */
interface Packed {
  readonly cid: Cid;
  readonly size: number | 'absent' | 'large';
}

/** Packs share one lane and manifests another, so only one of each per urgency is in memory. */
interface Answer extends Compressible, QueuedResponse {
  /** The blob being sent; for a pack, its first blob. */
  readonly cid: Cid;
  /** The file offset of the first byte to send. */
  readonly start: number;
  /**
   * Loads a manifest or pack into memory when it is next to be sent. `done` receives undefined on
   * failure.
   */
  readonly load?: (done: (whole: Uint8Array | undefined) => void) => void;
  total: number;
  /** The complete response, if it is in memory. */
  whole: Uint8Array | undefined;
  sent: number;
}

/** A piece of a response that is ready to send. */
interface Ready {
  readonly answer: Answer;
  readonly length: number;
  /** The bytes of the piece; undefined if the read failed. */
  bytes: Uint8Array | undefined;
  /** The compressed bytes; undefined if the piece is sent uncompressed. */
  compressed: Uint8Array | undefined;
}

export class BlobServer {
  readonly uplink = new Uplink();
  readonly #init: ServerInit;
  readonly #answers = new Map<NodeId, ResponseQueue<Answer>>();
  /**
   * The peers for which sending is waiting on the disk or the network. Each maps to the responses
   * whose next pieces are being read.
   */
  readonly #reading = new Map<NodeId, Set<Answer>>();
  readonly #compression: Compression;
  #sentBytes = 0;
  #mayYield = true;

  constructor(init: ServerInit) {
    this.#init = init;
    this.#compression = new Compression(init.context, init.rate, this.uplink.meter);
  }

  /** The bytes sent since the node started, before compression. */
  get sentBytes(): number {
    return this.#sentBytes;
  }

  wanted(
    from: NodeId,
    {
      id,
      cid,
      chunk,
      zstd,
      repair = false,
      urgency = 'waited',
    }: Extract<BlobMessage, { type: 'want' }>,
  ): void {
    const { send, size, store } = this.#init;
    if (this.#isBusy(from)) return void send(from, { type: 'refuse', id, reason: 'busy' });
    if (chunk < 0) {
      const known = this.#init.manifest(cid);
      // A manifest consists almost entirely of digests, which are incompressible.
      const manifest = {
        to: from,
        id,
        lane: 'manifests',
        urgency,
        cid,
        start: 0,
        sent: 0,
        zstd: false,
        plainUntil: 0,
      };
      if (known !== undefined)
        return this.#add({ ...manifest, total: known.byteLength, whole: known });
      const bytes = size(cid, 0, repair);
      if (bytes === undefined || !needsManifest(bytes))
        return void send(from, { type: 'refuse', id, reason: 'gone' });
      return this.#add({
        ...manifest,
        total: 0,
        whole: undefined,
        load: (done) => store.manifest(cid, (_error, read) => done(read)),
      });
    }
    const bytes = size(cid, chunk, repair);
    const start = chunk * BLOB_CHUNK_BYTES;
    if (bytes === undefined || (start >= bytes && start > 0))
      return void send(from, { type: 'refuse', id, reason: 'gone' });
    this.#add({
      to: from,
      id,
      lane: laneOfFile(bytes),
      file: cid,
      urgency,
      cid,
      start,
      total: Math.min(BLOB_CHUNK_BYTES, bytes - start),
      whole: undefined,
      sent: 0,
      zstd,
      plainUntil: 0,
    });
  }

  wantedPack(
    from: NodeId,
    {
      id,
      cids,
      zstd,
      repair = false,
      urgency = 'waited',
    }: Extract<BlobMessage, { type: 'wantPack' }>,
  ): void {
    if (this.#isBusy(from))
      return void this.#init.send(from, { type: 'refuse', id, reason: 'busy' });
    const files: Packed[] = [];
    let bytes = 0;
    for (const cid of cids) {
      const size = this.#init.size(cid, 0, repair) ?? 'absent';
      const fits = typeof size === 'number' && size <= PACK_FILE_BYTES_MAX;
      if (fits && bytes + size > PACK_RESPONSE_BYTES_MAX) break;
      bytes += fits ? size : 0;
      files.push({ cid, size: fits || size === 'absent' ? size : 'large' });
    }
    this.#add({
      to: from,
      id,
      lane: 'packs',
      urgency,
      cid: cids[0]!,
      start: 0,
      total: 0,
      whole: undefined,
      sent: 0,
      zstd,
      plainUntil: 0,
      load: (done) => this.#pack(files, done),
    });
  }

  #pack(files: readonly Packed[], done: (pack: Uint8Array) => void): void {
    const read: PackedFile[] = files.map(() => 'absent');
    let unread = files.length;
    const end = (at: number, file: PackedFile): void => {
      read[at] = file;
      if (--unread === 0) done(encodePack(read));
    };
    for (const [at, { cid, size }] of files.entries()) {
      if (typeof size === 'string') end(at, size);
      else {
        this.#init.store.read(cid, 0, size, (error, bytes) => {
          if (error === undefined && bytes?.byteLength === size) return end(at, bytes);
          this.#init.unread(cid);
          end(at, 'absent');
        });
      }
    }
  }

  #isBusy(peer: NodeId): boolean {
    return (this.#answers.get(peer)?.count ?? 0) >= SERVED_PER_PEER_MAX;
  }

  hurried(from: NodeId, { id, urgency }: Extract<BlobMessage, { type: 'hurry' }>): void {
    const answer = this.#answers.get(from)?.get(id);
    if (answer !== undefined) answer.urgency = urgency;
  }

  stopYielding(): void {
    this.#mayYield = false;
  }

  stopped(from: NodeId, id: number): void {
    this.#answers.get(from)?.remove(id);
    // Cancel any piece of this response that is currently being read from disk, so that it is not
    // sent.
    const reading = this.#reading.get(from) ?? [];
    for (const answer of reading) if (answer.id === id) this.#reading.get(from)!.delete(answer);
  }

  peerDown(peer: NodeId): void {
    this.#answers.delete(peer);
    this.#reading.get(peer)?.clear();
    this.#compression.peerDown(peer);
    this.uplink.peerDown(peer);
  }

  #add(answer: Answer): void {
    const queue = getOrCreate(this.#answers, answer.to, () => new ResponseQueue<Answer>());
    queue.add(answer, this.#init.context.now());
    // Start reading at the end of the event loop turn, so that requests from the same turn are
    // batched.
    if (!this.#reading.has(answer.to)) {
      this.#reading.set(answer.to, new Set());
      this.#init.context.settle(() => this.#goOn(answer.to));
    }
  }

  #goOn(peer: NodeId): void {
    this.#reading.delete(peer);
    this.#serve(peer);
  }

  #serve(peer: NodeId): void {
    const queue = this.#answers.get(peer);
    if (queue === undefined || this.#reading.has(peer)) return;
    const { context, rate } = this.#init;
    const now = context.now();
    const next = queue.next(now, this.#mayYield);
    if (next === undefined) return;
    const { response, urgency } = next;
    if (response.load !== undefined && response.whole === undefined)
      return this.#load(response, response.load);
    const queued = context.ports.transport.queued(peer, 'blob');
    if (queued >= this.#compression.look(peer, queued)) return this.#wait(peer, SEND_AGAIN_MS);
    if (this.uplink.mustYield(peer, urgency, now)) {
      this.uplink.paused(peer, now);
      queue.yielded(now);
      return this.#wait(peer, YIELD_AGAIN_MS);
    }
    const waitMs = rate.take(now, pieceBytes(next));
    if (waitMs > 0) this.#wait(peer, waitMs);
    else this.#read(peer, queue, now);
  }

  #wait(peer: NodeId, ms: number): void {
    this.#reading.set(peer, new Set());
    this.#init.context.after(ms, () => this.#goOn(peer));
  }

  /**
   * Reads and sends the next pieces. Small blobs are read concurrently, so that each does not wait
   * for the disk separately.
   */
  #read(peer: NodeId, queue: ResponseQueue<Answer>, now: number): void {
    const { rate, store } = this.#init;
    const reading = new Set<Answer>();
    const batch: Ready[] = [];
    this.#reading.set(peer, reading);
    let left = BLOB_PIECE_BYTES;
    for (
      let next = queue.next(now, this.#mayYield);
      next !== undefined && batch.length < READ_TOGETHER_MAX;
      next = queue.next(now, this.#mayYield)
    ) {
      const answer = next.response;
      const length = pieceBytes(next);
      const mustLoad = answer.load !== undefined && answer.whole === undefined;
      if (batch.length > 0 && (length > left || mustLoad)) break;
      // `#serve` has charged the batch's first piece to the rate limit. Charge the other pieces
      // here, which delays the next batch.
      if (batch.length > 0) rate.add(length);
      left -= length;
      reading.add(answer);
      queue.take(answer, now);
      batch.push({ answer, length, bytes: undefined, compressed: undefined });
    }
    let unread = batch.length;
    const end = (): void => {
      if (--unread > 0) return;
      this.#reading.delete(peer);
      for (const ready of batch) if (reading.has(ready.answer)) this.#send(ready);
      this.#serve(peer);
    };
    for (const each of batch) {
      const { answer, length } = each;
      const read = (bytes: Uint8Array | undefined): void => {
        each.bytes = bytes;
        if (bytes === undefined || !reading.has(answer)) return end();
        this.#compression.compress(answer, bytes, (compressed) => {
          each.compressed = compressed;
          end();
        });
      };
      if (answer.whole !== undefined)
        read(answer.whole.subarray(answer.sent, answer.sent + length));
      else
        store.read(answer.cid, answer.start + answer.sent, length, (error, bytes) =>
          read(error === undefined && bytes?.byteLength === length ? bytes : undefined),
        );
    }
  }

  /** Loads a whole response into memory. It is then sent in pieces like any other. */
  #load(answer: Answer, load: NonNullable<Answer['load']>): void {
    const { to } = answer;
    const reading = new Set([answer]);
    this.#reading.set(to, reading);
    load((whole) => {
      const wanted = reading.has(answer);
      this.#reading.delete(to);
      if (!wanted) return this.#serve(to);
      if (whole === undefined) this.#refuse(answer);
      else {
        answer.whole = whole;
        answer.total = whole.byteLength;
      }
      this.#serve(to);
    });
  }

  #refuse({ to, id }: Answer): void {
    this.#answers.get(to)?.remove(id);
    this.#init.send(to, { type: 'refuse', id, reason: 'gone' });
  }

  #send({ answer, bytes, compressed }: Ready): void {
    const { to, id, cid, total } = answer;
    if (bytes === undefined) {
      this.#init.unread(cid);
      return this.#refuse(answer);
    }
    const wire = compressed ?? bytes;
    const sent = this.#init.send(to, {
      type: 'piece',
      id,
      offset: answer.sent,
      total,
      bytes: wire,
      rawBytes: compressed === undefined ? null : bytes.byteLength,
    });
    // The limit applies to bytes on the wire, but the piece was charged at its uncompressed size.
    this.#init.rate.add(wire.byteLength - bytes.byteLength);
    this.#compression.sent(to, wire.byteLength);
    const { context } = this.#init;
    // The transport's queue omits what is in flight, which is about one more piece.
    const pendingBytes = context.ports.transport.queued(to, 'blob') + wire.byteLength;
    this.uplink.sent(to, answer.urgency, pendingBytes, context.now());
    answer.sent += bytes.byteLength;
    this.#sentBytes += bytes.byteLength;
    // If the message was dropped, the rest of the response is useless. The peer will repeat its
    // request.
    if (sent && answer.sent < total) this.#answers.get(to)?.putBack(id);
    else this.#answers.get(to)?.remove(id);
  }
}

/** Files of a similar size share a lane, and so do all that fit into one piece. */
function laneOfFile(size: number): string {
  const pieces = Math.max(1, size / BLOB_PIECE_BYTES);
  return `files ${Math.ceil(Math.log2(pieces) / Math.log2(LANE_SIZE_FACTOR))}`;
}

function pieceBytes({ response, bytesMax }: Turn<Answer>): number {
  return Math.min(bytesMax, response.total - response.sent);
}
