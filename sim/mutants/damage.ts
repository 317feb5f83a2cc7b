/**
 * Simulates a recovery that silently truncates a damaged log, by truncating it before the node
 * starts.
 */
import { listStorage } from '../../src/runtime/storage/names.ts';
import { recoverLog } from '../../src/runtime/storage/recover.ts';
import { scanSegment, type Expected, type SegmentScan } from '../../src/runtime/storage/scan.ts';
import type { Platter } from '../ports/disk-image.ts';

/**
 * Deletes everything after the first damaged frame, including later segments. An intact log is
 * unchanged.
 */
export function cutDamage(platter: Platter): void {
  const reader = { list: () => platter.list(), read: (name: string) => platter.read(name) };
  if (recoverLog(reader).damage === undefined) return;
  const image = new Map(platter.list().map((name) => [name, platter.read(name)]));
  let expected: Expected | undefined;
  let damaged = false;
  for (const { file } of listStorage(reader).segments) {
    if (damaged) {
      image.delete(file);
      continue;
    }
    const bytes = platter.read(file);
    const { frames, end, fault }: SegmentScan = scanSegment(bytes, expected);
    image.set(file, bytes.subarray(0, end));
    const last = frames.at(-1);
    if (last !== undefined) expected = { sequence: last.sequence + 1, link: last.crc };
    damaged = fault !== undefined;
  }
  platter.restore(image);
}
