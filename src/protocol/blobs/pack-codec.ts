/** A pack is a sequence of small files, each prefixed by its length as four big-endian bytes. */
import { invalid } from '../encoding/reader.ts';

export const PACK_HEAD_BYTES = 4;
/**
 * Placeholders for a requested file that the node does not have (`absent`) or that is too large for
 * a pack (`large`). They are encoded as the lengths 0xffffffff and 0xfffffffe.
 */
const gaps = ['absent', 'large'] as const;
const GAP = 0xffff_ffff;

export type PackedFile = Uint8Array | (typeof gaps)[number];

export function packedBytes(size: number): number {
  return PACK_HEAD_BYTES + size;
}

export function encodePack(files: readonly PackedFile[]): Uint8Array {
  const pack = new Uint8Array(
    files.reduce(
      (sum, file) => sum + packedBytes(typeof file === 'string' ? 0 : file.byteLength),
      0,
    ),
  );
  const view = new DataView(pack.buffer);
  let at = 0;
  for (const file of files) {
    view.setUint32(at, typeof file === 'string' ? GAP - gaps.indexOf(file) : file.byteLength);
    at += PACK_HEAD_BYTES;
    if (typeof file === 'string') continue;
    pack.set(file, at);
    at += file.byteLength;
  }
  return pack;
}

/**
 * Splits a pack into its files.
 * @returns views into the pack.
 * @throws SkeinError FRAME_INVALID
 */
export function decodePack(pack: Uint8Array): PackedFile[] {
  const files: PackedFile[] = [];
  const view = new DataView(pack.buffer, pack.byteOffset, pack.byteLength);
  for (let at = 0; at < pack.byteLength;) {
    if (at + PACK_HEAD_BYTES > pack.byteLength)
      throw invalid('a pack ends in the middle of a length prefix');
    const length = view.getUint32(at);
    at += PACK_HEAD_BYTES;
    const gap = gaps[GAP - length];
    if (gap !== undefined) {
      files.push(gap);
      continue;
    }
    if (at + length > pack.byteLength)
      throw invalid(`a pack ends in the middle of a file of ${length} bytes`);
    files.push(pack.subarray(at, at + length));
    at += length;
  }
  return files;
}
