/**
 * Blob manifests. A blob is split into 4 MiB chunks with one digest each, so that every chunk can
 * be fetched from any node and verified on its own.
 */
import type { Cid } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import { DIGEST_BYTES, readCid } from './cid.ts';
import { BLOB_BYTES_MAX, BLOB_CHUNK_BYTES } from '../limits.ts';
import { encodeWire } from '../encoding/message-bytes.ts';
import { decodeWire } from '../encoding/reader.ts';

const VERSION = 1;
/** The maximum size of a manifest, excluding its digests. */
const HEAD_BYTES_MAX = 64;

/** The information needed to fetch and verify a blob. */
export interface BlobLayout {
  readonly cid: Cid;
  readonly size: number;
  /** At least 1, because an empty file has one empty chunk. */
  readonly chunkCount: number;
  /** The concatenated digests of the chunks. */
  readonly digests: Uint8Array;
}

/**
 * Whether a file of this size needs a manifest. A file that fits into one chunk needs none, because
 * its CID contains the digest of its content.
 */
export function needsManifest(size: number): boolean {
  return size > BLOB_CHUNK_BYTES;
}

/** Returns the maximum size of the manifest of a file. */
export function manifestBytesMax(size: number): number {
  return Math.ceil(size / BLOB_CHUNK_BYTES) * DIGEST_BYTES + HEAD_BYTES_MAX;
}

/** @param digests The concatenated digests of all chunks, 32 bytes each. */
export function encodeManifest(size: number, digests: Uint8Array): Uint8Array {
  return encodeWire([VERSION, size, BLOB_CHUNK_BYTES, digests]);
}

/**
 * Returns the layout of a single-chunk file.
 * @param cid A CID of kind `raw`.
 */
export function layoutOfRaw(cid: Cid, size: number): BlobLayout {
  const read = readCid(cid);
  if (read?.kind !== 'raw' || size > BLOB_CHUNK_BYTES)
    throw new SkeinError(
      'BLOB_INVALID',
      `${cid} is not a valid single-chunk CID for a file of ${size} bytes`,
    );
  return { cid, size, chunkCount: 1, digests: read.digest };
}

/**
 * Decodes a manifest.
 * @param bytes The caller must have verified these against `cid`.
 * @throws SkeinError BLOB_INVALID
 */
export function layoutOfManifest(cid: Cid, bytes: Uint8Array): BlobLayout {
  const refuse = (why: string): SkeinError =>
    new SkeinError('BLOB_INVALID', `the manifest ${cid} ${why}`);
  try {
    const reader = decodeWire(bytes);
    const version = reader.int();
    if (version !== VERSION)
      throw refuse(`has version ${version}, but this node only reads version ${VERSION}`);
    const size = reader.int();
    const chunkBytes = reader.int();
    const digests = reader.bytes((BLOB_BYTES_MAX / BLOB_CHUNK_BYTES) * DIGEST_BYTES);
    reader.end();
    if (chunkBytes !== BLOB_CHUNK_BYTES)
      throw refuse(`has chunks of ${chunkBytes} bytes, expected ${BLOB_CHUNK_BYTES}`);
    const chunkCount = Math.ceil(size / BLOB_CHUNK_BYTES);
    if (
      !needsManifest(size) ||
      size > BLOB_BYTES_MAX ||
      digests.byteLength !== chunkCount * DIGEST_BYTES
    )
      throw refuse(`has ${digests.byteLength} bytes of digests for a file of ${size} bytes`);
    return { cid, size, chunkCount, digests };
  } catch (error) {
    if (error instanceof SkeinError && error.code === 'FRAME_INVALID')
      throw refuse(`cannot be read: ${error.message}`);
    throw error;
  }
}

export function chunkLength({ size, chunkCount }: BlobLayout, chunk: number): number {
  return chunk < chunkCount - 1 ? BLOB_CHUNK_BYTES : size - (chunkCount - 1) * BLOB_CHUNK_BYTES;
}

export function chunkDigest({ digests }: BlobLayout, chunk: number): Uint8Array {
  return digests.subarray(chunk * DIGEST_BYTES, (chunk + 1) * DIGEST_BYTES);
}
