/** Writes and copies sparse files, such as disk images, without allocating their holes. */
import type { Stats } from 'node:fs';
import { constants, copyFile, open, type FileHandle } from 'node:fs/promises';
import { writeAll } from './disk.ts';

/** The minimum length of a hole. Shorter runs of zeros are not worth a separate write. */
const HOLE_BYTES = 64 * 1024;
const READ_BYTES = 1024 * 1024;
const BLOCK_BYTES = 512;

const nothing = Buffer.alloc(HOLE_BYTES);

/**
 * Yields the ranges of `bytes` that must be written, skipping blocks of zeros. The last byte is
 * always included, so that the file gets its full length regardless of other writers.
 */
export function* writtenParts(
  bytes: Uint8Array,
): Generator<{ readonly from: number; readonly to: number }> {
  let from = -1;
  for (let at = 0; at < bytes.byteLength; at += HOLE_BYTES) {
    const block = bytes.subarray(at, at + HOLE_BYTES);
    const isHole = nothing.subarray(0, block.byteLength).equals(block);
    if (!isHole && from === -1) from = at;
    if (!isHole || from === -1) continue;
    yield { from, to: at };
    from = -1;
  }
  if (bytes.byteLength > 0)
    yield { from: from === -1 ? bytes.byteLength - 1 : from, to: bytes.byteLength };
}

/** Writes `bytes` at `position`, skipping holes. Throws file system errors. */
export async function writeParts(
  handle: FileHandle,
  bytes: Uint8Array,
  position: number,
): Promise<void> {
  for (const { from, to } of writtenParts(bytes)) {
    for (let at = from; at < to;) {
      const { bytesWritten } = await handle.write(bytes, at, to - at, position + at);
      if (bytesWritten === 0) throw new Error('the disk accepted no data (0 bytes written)');
      at += bytesWritten;
    }
  }
}

/**
 * Writes `source` from the start of the file, skipping holes. Throws file system errors and errors
 * of `source`.
 */
export async function writeStream(
  handle: FileHandle,
  source: AsyncIterable<Uint8Array | string>,
): Promise<void> {
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  let filled = 0;
  let position = 0;
  const write = async (): Promise<void> => {
    await writeParts(handle, buffer.subarray(0, filled), position);
    position += filled;
    filled = 0;
  };
  for await (const piece of source) {
    const bytes = typeof piece === 'string' ? Buffer.from(piece) : piece;
    for (let at = 0; at < bytes.byteLength;) {
      const taken = Math.min(bytes.byteLength - at, READ_BYTES - filled);
      buffer.set(bytes.subarray(at, at + taken), filled);
      filled += taken;
      at += taken;
      if (filled === READ_BYTES) await write();
    }
  }
  await write();
}

/**
 * Writes `bytes` at `position`, skipping blocks of zeros so that they stay holes. This is the
 * callback version of `writeParts`.
 */
export function writeWithHoles(
  fd: number,
  bytes: Uint8Array,
  position: number,
  done: (error: Error | null) => void,
): void {
  const parts = writtenParts(bytes);
  const next = (): void => {
    const part = parts.next();
    if (part.done === true) return done(null);
    const { from, to } = part.value;
    writeAll(fd, bytes.subarray(from, to), 0, position + from, (error) =>
      error === null ? next() : done(error),
    );
  };
  next();
}

/**
 * Copies a file and preserves its holes, using a reflink where possible. The source must not change
 * meanwhile. Throws file system errors.
 */
export async function copyWithHoles(
  source: string,
  target: string,
  { size, blocks }: Stats,
): Promise<void> {
  if (!mayBeSparse({ size, blocks })) return await copyWhole(source, target);
  try {
    return await copyFile(source, target, constants.COPYFILE_FICLONE_FORCE);
  } catch {
    // Most file systems do not support reflinks.
  }
  const from = await open(source, 'r');
  try {
    const to = await open(target, 'w', 0o600);
    try {
      await copyParts(from, to);
    } finally {
      await to.close();
    }
  } finally {
    await from.close();
  }
}

/**
 * Without COPYFILE_EXCL, even a new target is truncated first. That makes ext4 write it to disk at
 * once, although most copies are deleted within seconds.
 */
async function copyWhole(source: string, target: string): Promise<void> {
  try {
    await copyFile(source, target, constants.COPYFILE_FICLONE | constants.COPYFILE_EXCL);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    await copyFile(source, target, constants.COPYFILE_FICLONE);
  }
}

async function copyParts(from: FileHandle, to: FileHandle): Promise<void> {
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  for (let position = 0; ;) {
    const { bytesRead } = await from.read(buffer, 0, buffer.byteLength, position);
    if (bytesRead === 0) return;
    await writeParts(to, buffer.subarray(0, bytesRead), position);
    position += bytesRead;
  }
}

/** Whether a copy of the file may take less space than its size. */
export function mayBeSparse({ size, blocks }: Pick<Stats, 'size' | 'blocks'>): boolean {
  return size >= HOLE_BYTES && blocks * BLOCK_BYTES < size;
}
