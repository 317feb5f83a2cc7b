/** Hashes received chunks. Large ones are hashed off the main thread, which limits a fast link. */
import type { BlobStore } from '../../../ports/blobs.ts';
import { BLOB_PIECE_BYTES } from '../../../protocol/limits.ts';

/** Each hash in progress occupies a thread that the log's writes also need. */
const HASHING_MAX = 2;

interface Waiting {
  readonly bytes: Uint8Array;
  readonly done: (digest: Uint8Array) => void;
}

export class ChunkHasher {
  readonly #store: Pick<BlobStore, 'hasher' | 'digest'>;
  readonly #waiting: Waiting[] = [];
  #hashing = 0;

  constructor(store: Pick<BlobStore, 'hasher' | 'digest'>) {
    this.#store = store;
  }

  /** @param done Called synchronously for a single piece, which is not worth waking a thread. */
  digest(bytes: Uint8Array, done: Waiting['done']): void {
    if (bytes.byteLength > BLOB_PIECE_BYTES) {
      this.#waiting.push({ bytes, done });
      return this.#startNext();
    }
    const hasher = this.#store.hasher();
    hasher.update(bytes);
    done(hasher.digest());
  }

  #startNext(): void {
    if (this.#hashing === HASHING_MAX) return;
    const next = this.#waiting.shift();
    if (next === undefined) return;
    this.#hashing++;
    this.#store.digest(next.bytes, (digest) => {
      this.#hashing--;
      this.#startNext();
      next.done(digest);
    });
  }
}
