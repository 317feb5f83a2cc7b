import { chmodSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';

/** Flips a bit in the last byte of a file, as a faulty disk does: without changing its times. */
export function decay(file: string): void {
  const { atime, mtime, mode } = statSync(file);
  const bytes = readFileSync(file);
  bytes[bytes.byteLength - 1]! ^= 1;
  chmodSync(file, 0o600);
  writeFileSync(file, bytes);
  chmodSync(file, mode);
  utimesSync(file, atime, mtime);
}
