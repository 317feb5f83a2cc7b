/**
 * The snapshot file format: the state at one log index, in sections that only the reducer
 * interprets.
 *
 *     file    = magic u32, header length u32, header, crc u32, sections
 *     header  = index, term, section count (varints), then the config as CBOR up to the end
 *     section = length u32, data, crc u32
 *
 * Each CRC is seeded with the previous one, so sections cannot be reordered. The section count
 * reveals a truncated file.
 */
import { assert } from '../../core/lib/assert.ts';
import { wholeBytesReader, type Bytes } from '../../core/lib/patched-bytes.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import {
  ByteReader,
  readU32,
  varintLength,
  writeU32,
  writeVarint,
} from '../../protocol/encoding/bytes.ts';
import { decodeConfig, encodeConfig } from '../../protocol/entry-codec.ts';
import { SNAPSHOT_BYTES_MAX } from '../../protocol/limits.ts';
import { invalid } from '../../protocol/encoding/reader.ts';
import { crc32c } from './crc.ts';
import { runToCompletion, type Slice } from '../../core/lib/slice.ts';

/** The bytes assembled and written at a time, which is about 1 ms of work. */
export const SNAPSHOT_SLICE_BYTES = 512 * 1024;

/** The bytes that are checked per step of a `Slice`. */
export const CRC_BYTES_PER_STEP = 50;

/** The magic number of a snapshot file: "SKS1" in little-endian ASCII. */
const MAGIC = 0x31534b53;

export interface Snapshot<Section extends Bytes = Uint8Array> {
  readonly meta: SnapshotMeta;
  /** The header section, followed by one section per run. */
  readonly sections: readonly Section[];
}

/**
 * Yields the file in slices. Each is a view of one shared buffer, valid until the next is
 * requested.
 */
export function* snapshotSlices(
  snapshot: Snapshot<Bytes>,
  sliceBytes = SNAPSHOT_SLICE_BYTES,
): Generator<Uint8Array> {
  // Allocate no more than the file size. Most snapshots are small, and allocating a full slice
  // would dominate their cost.
  const buffer = new Uint8Array(Math.min(sliceBytes, fileBytes(snapshot)));
  let used = 0;
  let total = 0;
  let crc = 0;
  for (const part of parts(snapshot)) {
    let piece = part;
    if (piece === 'crc') {
      piece = new Uint8Array(4);
      writeU32(piece, 0, crc);
    }
    for (let from = 0; from < piece.length;) {
      const count = Math.min(piece.length - from, buffer.length - used);
      buffer.set(piece.subarray(from, from + count), used);
      if (part !== 'crc') crc = crc32c(piece, from, from + count, crc);
      from += count;
      used += count;
      total += count;
      if (used < sliceBytes) continue;
      yield buffer;
      used = 0;
    }
  }
  assert(total <= SNAPSHOT_BYTES_MAX, `snapshot of ${total} bytes is over the limit`);
  if (used > 0) yield buffer.subarray(0, used);
}

function fileBytes({ meta, sections }: Snapshot<Bytes>): number {
  const header =
    varintLength(meta.index) +
    varintLength(meta.term) +
    varintLength(sections.length) +
    encodeConfig(meta.config).length;
  return 8 + header + 4 + sections.reduce((sum, section) => sum + 8 + section.length, 0);
}

/** Yields the pieces of the file. `crc` is a placeholder for the CRC of all pieces so far. */
function* parts({ meta, sections }: Snapshot<Bytes>): Generator<Uint8Array | 'crc'> {
  const config = encodeConfig(meta.config);
  const length =
    varintLength(meta.index) +
    varintLength(meta.term) +
    varintLength(sections.length) +
    config.length;
  const header = new Uint8Array(8 + length);
  writeU32(header, 0, MAGIC);
  writeU32(header, 4, length);
  let at = 8;
  for (const value of [meta.index, meta.term, sections.length]) at = writeVarint(header, at, value);
  header.set(config, at);
  yield header;
  yield 'crc';
  const read = wholeBytesReader();
  for (const section of sections) {
    const prefix = new Uint8Array(4);
    writeU32(prefix, 0, section.length);
    yield prefix;
    yield read(section);
    yield 'crc';
  }
}

/**
 * Decodes a snapshot file. The sections are views into `bytes`.
 * @throws SkeinError FRAME_INVALID if any data is corrupt, missing or extra.
 */
export function decodeSnapshot(bytes: Uint8Array): Snapshot {
  return runToCompletion((slice) => decodeSnapshotInSlices(bytes, slice));
}

export function* decodeSnapshotInSlices(
  bytes: Uint8Array,
  slice: Slice,
): Generator<undefined, Snapshot> {
  if (bytes.length > SNAPSHOT_BYTES_MAX) throw invalid('snapshot is over the size limit');
  const reader = new ByteReader(bytes);
  const { meta, count, crc: headCrc } = readHeader(reader);
  if (count * 8 > reader.remaining) throw invalid('the section count exceeds the snapshot size');
  let crc = headCrc;
  const sections: Uint8Array[] = [];
  for (let i = 0; i < count; i++) {
    const start = reader.position;
    sections.push(reader.take(reader.u32()));
    let from = start;
    for (; reader.position - from > SNAPSHOT_SLICE_BYTES; from += SNAPSHOT_SLICE_BYTES) {
      crc = crc32c(bytes, from, from + SNAPSHOT_SLICE_BYTES, crc);
      if (slice.spent(SNAPSHOT_SLICE_BYTES / CRC_BYTES_PER_STEP)) yield undefined;
    }
    if (slice.spent((reader.position - from) / CRC_BYTES_PER_STEP)) yield undefined;
    crc = checkCrc(reader, from, crc);
  }
  reader.expectEnd();
  return { meta, sections };
}

/**
 * Decodes only the header of a snapshot file.
 * @throws SkeinError FRAME_INVALID if the header is corrupt.
 */
export function decodeSnapshotMeta(bytes: Uint8Array): SnapshotMeta {
  return readHeader(new ByteReader(bytes)).meta;
}

function readHeader(reader: ByteReader): {
  readonly meta: SnapshotMeta;
  /** The number of sections. */
  readonly count: number;
  readonly crc: number;
} {
  if (reader.u32() !== MAGIC) throw invalid('not a snapshot file');
  const header = reader.take(reader.u32());
  const crc = checkCrc(reader, 0, 0);
  const fields = new ByteReader(header);
  const index = fields.varint();
  const term = fields.varint();
  const count = fields.varint();
  if (index === 0 || term === 0) throw invalid('snapshot without index or term');
  const config = decodeConfig(fields.take(fields.remaining));
  return { meta: { index, term, config }, count, crc };
}

/**
 * Checks the CRC at the reader's position against the bytes since `start`. Returns the seed for the
 * next CRC.
 */
function checkCrc(reader: ByteReader, start: number, seed: number): number {
  const crc = crc32c(reader.bytes, start, reader.position, seed);
  if (reader.remaining < 4) throw invalid('snapshot ends too early');
  if (readU32(reader.bytes, reader.position) !== crc)
    throw invalid('a part of the snapshot is damaged');
  reader.position += 4;
  return crc;
}

/**
 * Returns the intact sections, with undefined for corrupt ones, as far as the length prefixes can
 * be followed. It never throws.
 */
export function snapshotPieces(bytes: Uint8Array): readonly (Uint8Array | undefined)[] {
  const pieces: (Uint8Array | undefined)[] = [];
  if (bytes.length < 12) return pieces;
  let at = 8 + readU32(bytes, 4) + 4;
  while (at + 8 <= bytes.length) {
    const end = at + 4 + readU32(bytes, at);
    if (end + 4 > bytes.length) break;
    // Seed with the previous part's stored CRC, which works even if that part's data is corrupt.
    const isWhole = crc32c(bytes, at, end, readU32(bytes, at - 4)) === readU32(bytes, end);
    pieces.push(isWhole ? bytes.subarray(at + 4, end) : undefined);
    at = end + 4;
  }
  return pieces;
}
