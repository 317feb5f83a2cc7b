/**
 * Decides which pieces to compress before sending. A piece is compressed if that is faster than
 * sending it uncompressed and the link has other data to send in the meantime.
 *
 * After an incompressible piece, the next pieces of the response are not tried. After many
 * consecutive failures, the whole blob is sent uncompressed for a stretch that grows with each
 * failure. Every attempt allocates memory, so a gigabyte of video would otherwise keep the garbage
 * collector busy.
 */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import type { Compressor } from '../../../ports/compressor.ts';
import type { NodeContext } from '../../context.ts';
import { LinkRate } from './link-rate.ts';
import {
  COMPRESS_AGAIN_BYTES,
  COMPRESS_AGAIN_BYTES_MAX,
  COMPRESS_BYTES_PER_MS,
  COMPRESS_CALL_MS,
  COMPRESS_FAILURES_MAX,
  COMPRESSING_MAX,
  INCOMPRESSIBLE_BLOBS_MAX,
  SEND_AHEAD_BYTES,
  SEND_AHEAD_BYTES_MIN,
  SEND_AHEAD_MS,
  SEND_AHEAD_MS_MAX,
  SEND_AHEAD_UNKNOWN_BYTES,
  COMPRESS_SLOWDOWN_TTL_MS,
} from '../limits.ts';
import type { RateMeter } from '../links/rate-meter.ts';
import type { RateLimit } from './rate-limit.ts';

/** The fields of a response that compression reads and updates. */
export interface Compressible {
  readonly to: NodeId;
  readonly cid: Cid;
  /** Whether the requesting node supports zstd. */
  readonly zstd: boolean;
  readonly sent: number;
  /** Pieces before this offset are sent uncompressed. */
  plainUntil: number;
}

/** The back-off state of a blob whose last piece was incompressible. */
interface Plain {
  /** The number of consecutive failed attempts. */
  readonly inVain: number;
  /** The bytes to send uncompressed before the next attempt. */
  left: number;
}

export class Compression {
  readonly #context: NodeContext;
  readonly #compressor: Compressor | undefined;
  readonly #rate: RateLimit;
  readonly #lines = new Map<NodeId, LinkRate>();
  /** Incompressible blobs, least recently tried first. */
  readonly #plain = new Map<Cid, Plain>();
  /**
   * The factor by which recent compression was slower than expected because of other load. At least
   * 1.
   */
  #slowness = 1;
  #slowAt = -Infinity;
  #underWay = 0;
  /**
   * Pieces queued for compression. Each function returns false if its piece has already been sent
   * uncompressed.
   */
  readonly #waiting: ((compressor: Compressor) => boolean)[] = [];

  readonly #receipts: Pick<RateMeter, 'of'> | undefined;

  constructor(context: NodeContext, rate: RateLimit, receipts?: Pick<RateMeter, 'of'>) {
    this.#receipts = receipts;
    this.#context = context;
    this.#compressor = context.ports.compressor;
    this.#rate = rate;
  }

  /**
   * Samples the speed of the link to a peer. Call this before reading more data for the peer.
   * @param queued The bytes in the peer's send queue.
   * @returns The maximum number of bytes that should be queued.
   */
  look(peer: NodeId, queued: number): number {
    const now = this.#context.now();
    const line = getOrCreate(this.#lines, peer, () => new LinkRate());
    line.look(queued, now);
    const slowBytesPerMs = this.#slowRateOf(peer);
    if (slowBytesPerMs !== undefined) return Math.max(1, slowBytesPerMs * SEND_AHEAD_MS_MAX);
    const bytesPerMs = line.bytesPerMs(now);
    if (bytesPerMs === Infinity) return SEND_AHEAD_UNKNOWN_BYTES;
    return Math.min(SEND_AHEAD_BYTES, Math.max(SEND_AHEAD_BYTES_MIN, bytesPerMs * SEND_AHEAD_MS));
  }

  /** Returns a peer's bytes per ms from its receipts, if it is too slow for a measurable queue. */
  #slowRateOf(peer: NodeId): number | undefined {
    const bytesPerMs = (this.#receipts?.of(peer)?.bytesPerSecond ?? Infinity) / 1000;
    return bytesPerMs * SEND_AHEAD_MS_MAX < SEND_AHEAD_BYTES_MIN ? bytesPerMs : undefined;
  }

  /**
   * Records that a piece was sent to a peer, for measuring the link speed.
   * @param bytes The size of the piece on the wire.
   */
  sent(peer: NodeId, bytes: number): void {
    this.#lines.get(peer)?.sent(bytes);
  }

  peerDown(peer: NodeId): void {
    this.#lines.delete(peer);
  }

  /**
   * Compresses a piece if that is expected to save time.
   * @param done Called once with the compressed bytes, or with undefined if the piece should be
   * sent uncompressed. It is called synchronously if compression is not attempted.
   */
  compress(
    answer: Compressible,
    bytes: Uint8Array,
    done: (compressed: Uint8Array | undefined) => void,
  ): void {
    const patienceMs = this.#patienceMs(answer, bytes.byteLength);
    if (patienceMs === 0) return done(undefined);
    const end = (compressed: Uint8Array | undefined): void => {
      timer.cancel();
      over = true;
      done(compressed);
    };
    let over = false;
    const timer = this.#context.after(patienceMs, () => {
      this.#took(bytes.byteLength, patienceMs);
      end(undefined);
    });
    this.#waiting.push((compressor) => {
      if (over) return false;
      const beganAt = this.#context.now();
      compressor.compress(bytes, (compressed) => {
        this.#underWay--;
        this.#took(bytes.byteLength, this.#context.now() - beganAt);
        if (compressed === undefined) answer.plainUntil = answer.sent + COMPRESS_AGAIN_BYTES;
        this.#tried(answer.cid, compressed !== undefined);
        if (!over) end(compressed);
        this.#begin();
      });
      return true;
    });
    this.#begin();
  }

  #tried(cid: Cid, becameLess: boolean): void {
    const before = this.#plain.get(cid);
    // Concurrent attempts for several peers on the same blob count as one failure.
    if (!becameLess && before !== undefined && before.left > 0) return;
    this.#plain.delete(cid);
    if (becameLess) return;
    const inVain = (before?.inVain ?? 0) + 1;
    const over = inVain - COMPRESS_FAILURES_MAX;
    this.#plain.set(cid, {
      inVain,
      left: over < 0 ? 0 : Math.min(COMPRESS_AGAIN_BYTES * 2 ** over, COMPRESS_AGAIN_BYTES_MAX),
    });
    if (this.#plain.size > INCOMPRESSIBLE_BLOBS_MAX)
      this.#plain.delete(this.#plain.keys().next().value!);
  }

  #begin(): void {
    while (this.#underWay < COMPRESSING_MAX && this.#waiting.length > 0)
      if (this.#waiting.shift()!(this.#compressor!)) this.#underWay++;
  }

  #took(bytes: number, ms: number): void {
    const now = this.#context.now();
    const factor = ms / compressMs(bytes);
    // The slowdown estimate rises immediately but falls gradually, because compressing when it is
    // too slow costs more than skipping compression.
    this.#slowness = Math.max(1, factor, (this.#slownessAt(now) + factor) / 2);
    this.#slowAt = now;
  }

  /**
   * Returns the current slowdown factor. It expires after a while, because it is not measured while
   * nothing is compressed.
   */
  #slownessAt(now: number): number {
    return now - this.#slowAt > COMPRESS_SLOWDOWN_TTL_MS ? 1 : this.#slowness;
  }

  /** Returns how long the piece may wait for compression; 0 if compression is not worthwhile. */
  #patienceMs({ to, cid, zstd, sent, plainUntil }: Compressible, bytes: number): number {
    if (this.#compressor === undefined || !zstd || sent < plainUntil) return 0;
    const plain = this.#plain.get(cid);
    if (plain !== undefined && plain.left > 0) {
      plain.left -= bytes;
      return 0;
    }
    const now = this.#context.now();
    const lineBytesPerMs = Math.min(
      this.#rate.bytesPerMs,
      this.#lines.get(to)?.bytesPerMs(now) ?? Infinity,
      this.#slowRateOf(to) ?? Infinity,
    );
    const tookMs = compressMs(bytes);
    if (tookMs >= bytes / lineBytesPerMs) return 0;
    // The time available is the time to send the data queued ahead of this piece, plus the half of
    // the piece that compression may save. Use only half of that time, because it is an estimate.
    const patienceMs =
      (this.#context.ports.transport.queued(to, 'blob') + bytes / 2) / lineBytesPerMs / 2;
    return this.#slownessAt(now) * tookMs < patienceMs ? patienceMs : 0;
  }
}

function compressMs(bytes: number): number {
  return COMPRESS_CALL_MS + bytes / COMPRESS_BYTES_PER_MS;
}
