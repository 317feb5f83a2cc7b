/**
 * Receives the request bodies of run submissions within a fixed memory budget. Each request
 * reserves memory for its whole body before buffering it, and releases the memory once it has been
 * answered. While a request waits for memory, its socket is not read. Small bodies have a separate
 * budget, so they never wait for large ones.
 */
import { on } from 'node:events';
import type { Readable } from 'node:stream';
import { sizeText } from '../../core/text/size.ts';
import type { FastifyRequest } from 'fastify';
import { SkeinError } from '../../errors.ts';
import { BytePool } from '../submissions/byte-pool.ts';
import { TOO_LARGE_HINT } from '../../io/submissions/check-size.ts';
import {
  LARGE_SUBMISSIONS_BYTES_MAX,
  SMALL_SUBMISSION_BYTES_MAX,
  SMALL_SUBMISSIONS_BYTES_MAX,
  SUBMISSION_UNRESERVED_BYTES,
  UPLOAD_BYTES_PER_SECOND_MIN,
  UPLOAD_CHECK_MS,
} from '../../io/submissions/limits.ts';

interface Pools {
  readonly small: BytePool;
  readonly large: BytePool;
}

/**
 * The headers for rejecting a request before its body has been read. The connection cannot be
 * reused in that case.
 */
const closing = { connection: 'close' };

export class SubmissionBodies {
  readonly #bytesMax: number;
  readonly #pools: Pools;

  constructor(bytesMax: number, largeBytesMax = LARGE_SUBMISSIONS_BYTES_MAX) {
    this.#bytesMax = bytesMax;
    this.#pools = {
      small: new BytePool(SMALL_SUBMISSIONS_BYTES_MAX),
      large: new BytePool(Math.max(bytesMax, largeBytesMax)),
    };
  }

  /** Like `receive`, for a request whose body is unread or absent. */
  read<T>(
    { body, headers }: FastifyRequest,
    use: (bytes: Uint8Array<ArrayBuffer>) => Promise<T>,
  ): Promise<T> {
    if (body === undefined) return use(new Uint8Array(0));
    return this.receive(body as Readable, Number(headers['content-length'] ?? NaN), use);
  }

  /**
   * Buffers a body and passes it to `use`.
   * @param length The declared size of the body, or NaN if there is none.
   * @param use Receives the body in an array of its own, which it may transfer to a thread.
   * @throws SkeinError REQUEST_TOO_LARGE, LIMIT_EXCEEDED, REQUEST_INVALID
   */
  async receive<T>(
    payload: Readable,
    length: number,
    use: (bytes: Uint8Array<ArrayBuffer>) => Promise<T>,
  ): Promise<T> {
    if (length > this.#bytesMax) throw tooLarge(this.#bytesMax);
    const upload = new Upload(this.#pools, length, this.#bytesMax);
    try {
      return await use(await upload.read(payload));
    } finally {
      upload.release();
    }
  }
}

class Upload {
  readonly #pools: Pools;
  readonly #length: number;
  readonly #bytesMax: number;
  readonly #abort = new AbortController();
  #buffer: Uint8Array<ArrayBuffer>;
  #received = 0;
  #reserved: { readonly pool: BytePool; readonly bytes: number } | undefined;
  #speedCheck: NodeJS.Timeout | undefined;

  constructor(pools: Pools, length: number, bytesMax: number) {
    this.#pools = pools;
    this.#length = length;
    this.#bytesMax = bytesMax;
    this.#buffer = new Uint8Array(Math.min(length || Infinity, SUBMISSION_UNRESERVED_BYTES));
  }

  async read(payload: Readable): Promise<Uint8Array<ArrayBuffer>> {
    if (payload.destroyed) throw incomplete();
    const { signal } = this.#abort;
    const chunks = on(payload, 'data', { signal, close: ['end', 'close'], highWaterMark: 1 });
    let isRefused = false;
    try {
      for await (const [chunk] of chunks as AsyncIterable<[Uint8Array]>) {
        const end = this.#received + chunk.byteLength;
        if (end > this.#bytesMax) throw tooLarge(this.#bytesMax);
        // If no memory could be reserved, keep reading and discard the body. Many clients do not
        // read the error response until they have sent everything.
        if (!isRefused && end > this.#buffer.byteLength) isRefused = !(await this.#grow(end));
        if (!isRefused) this.#buffer.set(chunk, this.#received);
        this.#received = end;
      }
    } catch (error) {
      if (signal.aborted) throw tooSlow();
      throw error instanceof SkeinError ? error : incomplete();
    } finally {
      clearInterval(this.#speedCheck);
    }
    if (isRefused) throw busy();
    if (!payload.readableEnded) throw incomplete();
    this.#shrinkReservation();
    return this.#buffer.subarray(0, this.#received);
  }

  release(): void {
    this.#reserved?.pool.release(this.#reserved.bytes);
    this.#reserved = undefined;
  }

  /**
   * Reserves memory for the body and enlarges the buffer. It reserves the Content-Length if there
   * is one, and otherwise the size limit for a small or a large body. Returns false if the wait for
   * memory timed out.
   */
  async #grow(needed: number): Promise<boolean> {
    clearInterval(this.#speedCheck);
    const largest =
      needed <= SMALL_SUBMISSION_BYTES_MAX ? SMALL_SUBMISSION_BYTES_MAX : this.#bytesMax;
    const bytes = this.#length >= needed ? this.#length : largest;
    const pool = bytes <= SMALL_SUBMISSION_BYTES_MAX ? this.#pools.small : this.#pools.large;
    const isGranted = await pool.reserve(bytes);
    this.release();
    const buffer = new Uint8Array(isGranted ? bytes : 0);
    if (isGranted) {
      this.#reserved = { pool, bytes };
      buffer.set(this.#buffer.subarray(0, this.#received));
      this.#watchSpeed(pool);
    }
    this.#buffer = buffer;
    return isGranted;
  }

  /** Aborts this upload if it is too slow while another upload is waiting for memory. */
  #watchSpeed(pool: BytePool): void {
    let before = this.#received;
    this.#speedCheck = setInterval(() => {
      const bytesPerSecond = ((this.#received - before) * 1000) / UPLOAD_CHECK_MS;
      if (pool.hasWaiters && bytesPerSecond < UPLOAD_BYTES_PER_SECOND_MIN) this.#abort.abort();
      before = this.#received;
    }, UPLOAD_CHECK_MS).unref();
  }

  /**
   * Releases the unused part of the memory reservation. A body without a Content-Length reserves
   * more than it needs.
   */
  #shrinkReservation(): void {
    if (this.#reserved === undefined) return;
    const { pool, bytes } = this.#reserved;
    this.#reserved = { pool, bytes: this.#received };
    pool.release(bytes - this.#received);
  }
}

function tooLarge(bytesMax: number): SkeinError {
  return new SkeinError(
    'REQUEST_TOO_LARGE',
    `The body is too large: a submission can be at most ${sizeText(bytesMax)}`,
    { hint: TOO_LARGE_HINT, headers: closing },
  );
}

function busy(): SkeinError {
  return new SkeinError(
    'LIMIT_EXCEEDED',
    'The submission was not accepted: other submissions are using all the memory that this node reserves for them',
    { hint: 'Send it again in a moment, or send it to another node.', retryable: true },
  );
}

function tooSlow(): SkeinError {
  return new SkeinError(
    'LIMIT_EXCEEDED',
    `The submission was not accepted: it arrived at less than ${sizeText(UPLOAD_BYTES_PER_SECOND_MIN)} per second while others were waiting`,
    { hint: 'Send it again when the node is less busy.', retryable: true, headers: closing },
  );
}

function incomplete(): SkeinError {
  return new SkeinError('REQUEST_INVALID', 'The connection closed before the body was complete');
}
