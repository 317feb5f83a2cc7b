/**
 * Small, non-essential files next to the log. Each is written atomically, and a failed write is not
 * fatal.
 */
import { decode, encode } from 'cborg';
import type { Disk, DiskDone } from '../../ports/disk.ts';
import { readU32, writeU32 } from '../../protocol/encoding/bytes.ts';
import { crc32c } from './crc.ts';
import { TEMPORARY_SUFFIX, type DiskReader } from './names.ts';
import { escapeMarks } from '../../protocol/encoding/message-bytes.ts';

/** Reads a small file. Returns undefined if it is missing or corrupt. */
export function readSmall(disk: DiskReader, name: string): unknown {
  if (!disk.list().includes(name)) return undefined;
  const bytes = disk.read(name);
  const end = bytes.length - 4;
  if (end <= 0 || readU32(bytes, end) !== crc32c(bytes, 0, end)) return undefined;
  return decode(bytes.subarray(0, end));
}

/** Returns the content of a file that `readSmall` can read: the value, then its checksum. */
export function encodeSmall(value: unknown): Uint8Array {
  const fields = encode(escapeMarks(value));
  const bytes = new Uint8Array(fields.length + 4);
  bytes.set(fields);
  writeU32(bytes, fields.length, crc32c(fields));
  return bytes;
}

/**
 * Replaces a small file atomically.
 * @param synced Whether it must survive a power failure.
 */
export function writeSmall(
  disk: Disk,
  name: string,
  value: unknown,
  synced: boolean,
  done: DiskDone,
): void {
  const bytes = encodeSmall(value);
  const temporary = name + TEMPORARY_SUFFIX;
  const steps: ((next: DiskDone) => void)[] = [
    (next) => disk.writeAt(temporary, 0, bytes, next),
    // An interrupted write may have left a longer file behind.
    (next) => disk.truncate(temporary, bytes.length, next),
    ...(synced ? [(next: DiskDone) => disk.sync(temporary, next)] : []),
    (next) => disk.rename(temporary, name, next),
    ...(synced ? [(next: DiskDone) => disk.syncFolder(next)] : []),
  ];
  const go = (error?: Error): void => {
    const step = error === undefined ? steps.shift() : undefined;
    if (step === undefined) done(error);
    else step(go);
  };
  go();
}
