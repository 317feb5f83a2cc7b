/** SHA-256 for simulated files. Node.js has a much faster one, but browsers have no synchronous one. */
import { sha256 as portable } from '@noble/hashes/sha2.js';
import type { BlobHasher } from '../../src/ports/blobs.ts';

interface Host {
  readonly process?: {
    getBuiltinModule?(name: 'node:crypto'): { createHash(algorithm: string): BlobHasher };
  };
}

const native = (globalThis as Host).process?.getBuiltinModule?.('node:crypto');

export function createHasher(): BlobHasher {
  const hasher: BlobHasher = native?.createHash('sha256') ?? portable.create();
  return {
    update: (bytes) => hasher.update(bytes),
    // Node.js returns a Buffer, whose `slice` does not copy.
    digest: () => new Uint8Array(hasher.digest()),
  };
}

export function sha256(bytes: Uint8Array): Uint8Array {
  const hasher = createHasher();
  hasher.update(bytes);
  return hasher.digest();
}
