/**
 * A small file next to the log that pairs this node's uptime with log time (`run-ages.ts`). The
 * file only affects how soon old runs are removed, so it is not synced and write errors are
 * ignored.
 */
import type { CellId } from '../../core/lib/ids.ts';
import type { Disk } from '../../ports/disk.ts';
import type { DiskReader } from './names.ts';
import { readSmall, writeSmall } from './small-file.ts';

const AGES_FILE = 'ages';

/**
 * A pair of simultaneous readings: `stamp` is the log time, and `ranMs` is this node's total uptime
 * with this log.
 */
export interface AgeMark {
  readonly stamp: number;
  readonly ranMs: number;
}

/** Reads the marks. Returns none if the file is missing, is corrupt or belongs to another cell. */
export function readAges(disk: DiskReader, cell: CellId): AgeMark[] {
  const [of, numbers = []] = (readSmall(disk, AGES_FILE) ?? []) as [CellId?, number[]?];
  if (of !== cell) return [];
  const marks: AgeMark[] = [];
  for (let at = 0; at < numbers.length; at += 2)
    marks.push({ stamp: numbers[at]!, ranMs: numbers[at + 1]! });
  return marks;
}

export function writeAges(
  disk: Disk,
  cell: CellId,
  marks: readonly AgeMark[],
  done: () => void,
): void {
  const numbers = marks.flatMap(({ stamp, ranMs }) => [stamp, ranMs]);
  writeSmall(disk, AGES_FILE, [cell, numbers], false, () => done());
}
