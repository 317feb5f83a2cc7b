/**
 * Sends requests for chunks, manifests and packs to other nodes, and reassembles the pieces of each
 * response.
 */
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import type { BlobStore } from '../../../ports/blobs.ts';
import type { BlobMessage } from '../../../protocol/blobs/blob-codec.ts';
import type { Piece } from '../../../protocol/blobs/piece-codec.ts';
import type { NodeContext } from '../../context.ts';
import { RATE_RESPONSE_BYTES_MIN, RESPONSE_STALL_MS, RESPONSE_WAIT_MS_MAX } from '../limits.ts';
import { DownloadTimer } from '../links/download-timer.ts';
import { RateMeter, type Receipt } from '../links/rate-meter.ts';
import { ChunkBuffers } from './chunk-buffers.ts';
import { ChunkHasher } from './chunk-hasher.ts';
import { PieceQueue } from './piece-queue.ts';
import { isMoreUrgent, mostUrgent, type Urgency } from './urgency.ts';

interface AskOf {
  readonly node: NodeId;
  /**
   * The maximum response size. A larger response is rejected, because memory is reserved in
   * advance.
   */
  readonly bytesMax: number;
  /** Whether the response is only read, so that the end of the blob's fetch does not cancel it. */
  readonly isUnstored?: boolean;
  /** Called exactly once. */
  readonly done: (answer: ChunkResponse | ChunkRequestFailure) => void;
}

/** A request for one chunk of a blob, for its manifest (chunk -1), or for a pack of small blobs. */
export type ChunkRequest = AskOf &
  ({ readonly cid: Cid; readonly chunk: number } | { readonly cids: readonly Cid[] });

/** A complete response. A pack has no digest, because each blob in it has its own. */
export interface ChunkResponse {
  readonly bytes: Uint8Array;
  readonly digest: Uint8Array;
  readonly tookMs: number;
}

/**
 * Why a request failed. `invalid`: the response does not match the request. `damaged`: it could not
 * be decompressed.
 */
export type ChunkRequestFailure = 'gone' | 'busy' | 'stalled' | 'invalid' | 'damaged' | 'down';

interface UnderWay {
  readonly ask: ChunkRequest;
  readonly askedAt: number;
  urgency: Urgency;
  movedAt: number;
  bytes: Uint8Array;
  received: number;
}

export class ChunkRequests {
  /** Measures this node's downlink. */
  readonly rate = new RateMeter();
  /** The bytes received since the node started, after decompression. */
  receivedBytes = 0;
  /**
   * The connected node that most recently served a small file or a pack of small files. Nodes that
   * served large files are ignored: they need not have the small files, and their links are busy.
   */
  giver: NodeId | undefined;
  readonly #context: NodeContext;
  readonly #hasher: ChunkHasher;
  readonly #send: (to: NodeId, message: BlobMessage) => boolean;
  readonly #underWay = new Map<number, UnderWay>();
  readonly #pieces: PieceQueue;
  /**
   * When the last piece arrived from each node. Responses from one node share a link, so a response
   * does not count as stalled while another one from that node is making progress.
   */
  readonly #heardAt = new Map<NodeId, number>();
  readonly #urgencyOf: (cid: Cid) => Urgency;
  readonly #timer = new DownloadTimer((peer, receipt, isUrgent) =>
    this.#measured(peer, receipt, isUrgent),
  );
  #nextId: number;
  readonly #buffers = new ChunkBuffers();

  constructor(
    context: NodeContext,
    store: Pick<BlobStore, 'hasher' | 'digest'>,
    send: (to: NodeId, message: BlobMessage) => boolean,
    urgencyOf: (cid: Cid) => Urgency = () => 'waited',
  ) {
    this.#urgencyOf = urgencyOf;
    this.#context = context;
    this.#hasher = new ChunkHasher(store);
    this.#send = send;
    this.#nextId = context.firstId();
    this.#pieces = new PieceQueue(context, (from, piece) => this.#take(from, piece));
  }

  get isIdle(): boolean {
    return this.#underWay.size === 0;
  }

  ask(ask: ChunkRequest): void {
    const id = this.#nextId++;
    const now = this.#context.now();
    const urgency = this.#urgencyOfRequest(ask);
    this.#underWay.set(id, {
      ask,
      urgency,
      askedAt: now,
      movedAt: now,
      bytes: nothing,
      received: 0,
    });
    if (this.#counts(ask)) this.#timer.requested(ask.node, id, urgency === 'waited', now);
    const priority = urgency === 'waited' ? {} : { urgency };
    const zstd = this.#context.ports.compressor !== undefined;
    const question: BlobMessage =
      'cids' in ask
        ? { type: 'wantPack', id, cids: ask.cids, zstd, ...priority }
        : { type: 'want', id, cid: ask.cid, chunk: ask.chunk, zstd, ...priority };
    if (!this.#send(ask.node, question)) this.#context.defer(() => this.#end(id, 'down'));
  }

  /** Raises the urgency of the requests for a blob that is now needed sooner. */
  hurry(cid: Cid, wanted: Urgency): void {
    for (const [id, under] of this.#underWay) {
      const { ask } = under;
      const urgency = urgencyFor(ask, wanted);
      if (!isMoreUrgent(urgency, under.urgency) || !cidsOf(ask).includes(cid)) continue;
      under.urgency = urgency;
      if (this.#counts(ask))
        this.#timer.requested(ask.node, id, urgency === 'waited', this.#context.now());
      this.#send(ask.node, { type: 'hurry', id, urgency });
    }
  }

  #urgencyOfRequest(ask: ChunkRequest): Urgency {
    if (ask.isUnstored === true) return 'waited';
    return urgencyFor(ask, mostUrgent(cidsOf(ask).map(this.#urgencyOf)));
  }

  #measured(peer: NodeId, receipt: Receipt, isUrgent: boolean): void {
    // Other responses may have been paused, so they can only show that the link is faster.
    const isFaster = (receipt.bytes / receipt.ms) * 1000 > this.rate.bytesPerSecond;
    if (isUrgent || isFaster) this.rate.record(peer, receipt, this.#context.now());
    if (this.#context.ports.transport.isConnected(peer))
      this.#send(peer, { type: 'receipt', ...receipt });
  }

  /**
   * Whether the response counts toward the download rate. Packs do not, because they are limited by
   * the sender's disk.
   */
  #counts(ask: ChunkRequest): boolean {
    return 'cid' in ask && ask.bytesMax >= RATE_RESPONSE_BYTES_MIN;
  }

  piece(from: NodeId, piece: Piece): void {
    if (this.#underWay.get(piece.id)?.ask.node !== from || this.#pieces.add(from, piece)) return;
    // The decompression queue is full, so this piece was dropped and the rest of the response is
    // useless.
    this.#send(from, { type: 'stop', id: piece.id });
    this.#end(piece.id, 'stalled');
  }

  #take(from: NodeId, message: Piece): void {
    // The request may have ended while the piece was queued.
    const under = this.#underWay.get(message.id);
    if (under === undefined || under.ask.node !== from) return;
    const { offset, total, rawBytes } = message;
    const length = rawBytes ?? message.bytes.byteLength;
    // The channel preserves order, so a gap means that the connection was replaced.
    if (offset !== under.received || total > under.ask.bytesMax || offset + length > total)
      return this.#end(message.id, 'invalid');
    // Reject empty pieces, because a peer could use them to keep a response from ever timing out.
    if (length === 0 && total > 0) return this.#end(message.id, 'invalid');
    if (offset > 0 && total !== under.bytes.byteLength) return this.#end(message.id, 'invalid');
    const bytes =
      rawBytes === null
        ? message.bytes
        : this.#context.ports.compressor?.decompress(message.bytes, rawBytes);
    if (bytes === undefined) return this.#end(message.id, 'damaged');
    if (offset === 0) under.bytes = this.#buffers.take(total);
    under.bytes.set(bytes, offset);
    under.received += length;
    under.movedAt = this.#context.now();
    this.#heardAt.set(from, under.movedAt);
    // Count decompressed bytes, because the planner needs to estimate when a file will arrive.
    // Counting compressed bytes would make the link look slow for a file of zeros.
    this.#timer.received(from, message.id, length, under.received === total, under.movedAt);
    this.receivedBytes += length;
    if (under.received < total) return;
    if ('cids' in under.ask) this.#complete(message.id, nothing);
    else this.#hasher.digest(under.bytes, (digest) => this.#complete(message.id, digest));
  }

  /** Returns a response buffer to the pool. The caller must not use it afterwards. */
  reuse(bytes: Uint8Array): void {
    this.#buffers.giveBack(bytes);
  }

  /** Releases the pooled buffers. It is called when no requests are expected for a while. */
  rest(): void {
    this.#buffers.clear();
  }

  refused(from: NodeId, { id, reason }: Extract<BlobMessage, { type: 'refuse' }>): void {
    if (this.#underWay.get(id)?.ask.node === from) this.#end(id, reason);
  }

  peerDown(peer: NodeId): void {
    this.#heardAt.delete(peer);
    if (this.giver === peer) this.giver = undefined;
    for (const [id, { ask }] of this.#underWay) if (ask.node === peer) this.#end(id, 'down');
  }

  /** Cancels the requests of this blob's fetch. */
  forget(cid: Cid): void {
    for (const [id, { ask }] of this.#underWay) {
      if (!('cid' in ask) || ask.cid !== cid || ask.isUnstored === true) continue;
      this.#drop(id, ask);
      this.#send(ask.node, { type: 'stop', id });
    }
  }

  tick(): void {
    const now = this.#context.now();
    for (const [id, { ask, movedAt, bytes, received }] of this.#underWay) {
      // The sender is not to blame if this node's threads are busy.
      const isBeingHashed = received > 0 && received === bytes.byteLength;
      if (isBeingHashed) continue;
      const heardAt = this.#heardAt.get(ask.node) ?? -Infinity;
      if (
        now - Math.max(movedAt, heardAt) < RESPONSE_STALL_MS &&
        now - movedAt < RESPONSE_WAIT_MS_MAX
      )
        continue;
      this.#send(ask.node, { type: 'stop', id });
      this.#end(id, 'stalled');
    }
  }

  #drop(id: number, ask: ChunkRequest): void {
    this.#underWay.delete(id);
    this.#timer.ended(ask.node, id);
  }

  #end(id: number, failure: ChunkRequestFailure): void {
    const under = this.#underWay.get(id);
    if (under === undefined) return;
    this.#drop(id, under.ask);
    under.ask.done(failure);
  }

  #complete(id: number, digest: Uint8Array): void {
    // The request may have ended while its response was being hashed.
    const under = this.#underWay.get(id);
    if (under === undefined || this.#context.stopped) return;
    this.#drop(id, under.ask);
    if (!this.#counts(under.ask)) this.giver = under.ask.node;
    under.ask.done({
      bytes: under.bytes,
      digest,
      tookMs: under.movedAt - under.askedAt,
    });
  }
}

/**
 * Packs and manifests for queued claims do not yield. Nothing would keep them from timing out, and
 * paused packs would use up the few that may be in flight.
 */
function urgencyFor(ask: ChunkRequest, wanted: Urgency): Urgency {
  const isChunk = 'cid' in ask && ask.chunk >= 0;
  return wanted === 'ahead' && !isChunk ? 'waited' : wanted;
}

function cidsOf(ask: ChunkRequest): readonly Cid[] {
  return 'cids' in ask ? ask.cids : [ask.cid];
}

const nothing = new Uint8Array(0);
