/**
 * Decides which pieces are compressed before they are sent. A piece is compressed when that takes
 * less time than sending it uncompressed would, and while the line has something else to carry.
 *
 * When a piece does not become smaller, the next ones of that answer are not tried. After many
 * failures in a row the whole blob is sent uncompressed for a while, which becomes longer with each
 * further failure. Otherwise a gigabyte of film would keep the garbage collector busy, since each
 * try takes memory.
 */
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import type { Compressor } from '../../../ports/compressor.ts';
import type { NodeContext } from '../../context.ts';
import { LineRate } from './line-rate.ts';
import {
  COMPRESS_AGAIN_BYTES,
  COMPRESS_AGAIN_BYTES_MAX,
  COMPRESS_BYTES_PER_MS,
  COMPRESS_CALL_MS,
  COMPRESS_IN_VAIN_MAX,
  COMPRESSING_MAX,
  PLAIN_REMEMBERED_MAX,
  SEND_AHEAD_BYTES,
  SEND_AHEAD_UNKNOWN_BYTES,
  SLOWNESS_KNOWN_MS,
} from '../limits.ts';
import type { RateLimit } from './rate-limit.ts';

/** What compression has to know about an answer, and what it notes there. */
export interface Compressible {
  readonly to: NodeId;
  readonly cid: Cid;
  /** Whether the node that asked can decompress. */
  readonly zstd: boolean;
  readonly sent: number;
  /** Up to this offset pieces are sent uncompressed. */
  plainUntil: number;
}

/** A blob whose last compressed piece did not become smaller. */
interface Plain {
  /** How many tries in a row failed. */
  readonly inVain: number;
  /** Bytes that are sent uncompressed before the next try. */
  left: number;
}

export class Compression {
  readonly #context: NodeContext;
  readonly #compressor: Compressor | undefined;
  readonly #rate: RateLimit;
  readonly #lines = new Map<NodeId, LineRate>();
  /**
   * Blobs that compression does not make smaller. The one that was tried longest ago comes first.
   */
  readonly #plain = new Map<Cid, Plain>();
  /**
   * How many times longer than expected compression took lately, because the machine has other
   * work. At least 1.
   */
  #slowness = 1;
  #slowAt = -Infinity;
  #underWay = 0;
  /**
   * Pieces that wait to be compressed. Each function returns false when its piece was sent
   * uncompressed meanwhile.
   */
  readonly #waiting: ((compressor: Compressor) => boolean)[] = [];

  constructor(context: NodeContext, rate: RateLimit) {
    this.#context = context;
    this.#compressor = context.ports.compressor;
    this.#rate = rate;
  }

  /**
   * Measures the line to a peer. To be called before more is read for it.
   * @param queued bytes that the network has not taken yet.
   * @returns how many bytes may wait there.
   */
  look(peer: NodeId, queued: number): number {
    const now = this.#context.now();
    let line = this.#lines.get(peer);
    if (line === undefined) this.#lines.set(peer, (line = new LineRate()));
    line.look(queued, now);
    // Until the speed of the line is known nothing is compressed, so less is sent ahead.
    return this.#compressor === undefined || line.bytesPerMs(now) < Infinity
      ? SEND_AHEAD_BYTES
      : SEND_AHEAD_UNKNOWN_BYTES;
  }

  /** @param bytes size of the piece as it was sent. */
  sent(peer: NodeId, bytes: number): void {
    this.#lines.get(peer)?.sent(bytes);
  }

  peerDown(peer: NodeId): void {
    this.#lines.delete(peer);
  }

  /**
   * @param done called once, with undefined when the piece is to be sent uncompressed; at once when
   * compression is not tried.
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
    // Several peers get this blob, and their tries began together: they count as one.
    if (!becameLess && before !== undefined && before.left > 0) return;
    this.#plain.delete(cid);
    if (becameLess) return;
    const inVain = (before?.inVain ?? 0) + 1;
    const over = inVain - COMPRESS_IN_VAIN_MAX;
    this.#plain.set(cid, {
      inVain,
      left: over < 0 ? 0 : Math.min(COMPRESS_AGAIN_BYTES * 2 ** over, COMPRESS_AGAIN_BYTES_MAX),
    });
    if (this.#plain.size > PLAIN_REMEMBERED_MAX)
      this.#plain.delete(this.#plain.keys().next().value!);
  }

  #begin(): void {
    while (this.#underWay < COMPRESSING_MAX && this.#waiting.length > 0)
      if (this.#waiting.shift()!(this.#compressor!)) this.#underWay++;
  }

  #took(bytes: number, ms: number): void {
    const now = this.#context.now();
    const factor = ms / compressMs(bytes);
    // Slowness rises at once and falls gradually, since compressing in vain costs more than leaving
    // it out.
    this.#slowness = Math.max(1, factor, (this.#slownessAt(now) + factor) / 2);
    this.#slowAt = now;
  }

  /**
   * The slowness that is assumed now. It is forgotten after a while, since nothing measures it
   * while nothing is compressed.
   */
  #slownessAt(now: number): number {
    return now - this.#slowAt > SLOWNESS_KNOWN_MS ? 1 : this.#slowness;
  }

  /** @returns how long the piece may wait to be compressed; 0 when that is not worth it. */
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
    );
    const tookMs = compressMs(bytes);
    if (tookMs >= bytes / lineBytesPerMs) return 0;
    // The line is busy meanwhile with what is queued before the piece, and compression may well
    // save half of the piece. The sum is halved, since all of it is an estimate.
    const patienceMs =
      (this.#context.ports.transport.queued(to, 'blob') + bytes / 2) / lineBytesPerMs / 2;
    return this.#slownessAt(now) * tookMs < patienceMs ? patienceMs : 0;
  }
}

function compressMs(bytes: number): number {
  return COMPRESS_CALL_MS + bytes / COMPRESS_BYTES_PER_MS;
}
