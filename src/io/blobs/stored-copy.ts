/**
 * Decides whether an import may keep the stored copy of a blob instead of its own bytes. The seal
 * does not show decay, so the two are compared, which costs less than hashing or writing either.
 */
import type { Cid } from '../../core/lib/ids.ts';
import type { DirectoryBlobStore } from './directory-store.ts';
import { promised } from './file-operations.ts';

interface FreshBlob {
  readonly cid: Cid;
  readonly size: number;
  readonly manifest?: Uint8Array | undefined;
}

/** Returns false if the stored copy is absent, unreadable or different. */
export async function hasEqualCopy(
  store: DirectoryBlobStore,
  { cid, size, manifest }: FreshBlob,
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<boolean> {
  if (!store.has(cid)) return false;
  if (manifest !== undefined) {
    const stored = promised<Uint8Array>((done) => store.manifest(cid, done));
    if (!(await resolvesTo(stored, manifest))) return false;
  }
  let offset = 0;
  for await (const piece of content) {
    // One more byte at the end reveals a file that has grown.
    const length = piece.byteLength + (offset + piece.byteLength === size ? 1 : 0);
    const stored = promised<Uint8Array>((done) => store.read(cid, offset, length, done));
    if (!(await resolvesTo(stored, piece))) return false;
    offset += piece.byteLength;
  }
  // The blob may have been evicted meanwhile.
  return offset === size && store.has(cid);
}

function resolvesTo(read: Promise<Uint8Array>, expected: Uint8Array): Promise<boolean> {
  return read.then(
    (bytes) => Buffer.compare(bytes, expected) === 0,
    () => false,
  );
}
