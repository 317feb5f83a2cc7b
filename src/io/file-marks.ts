/** Modes and times of files, as lists of files tell them and as they are put on a disk. */
import type { BigIntStats } from 'node:fs';
import { chmod, utimes } from 'node:fs/promises';
import { marksOf } from '../core/cell/spec/files.ts';
import type { FileMarks } from '../core/cell/spec/types.ts';

const windows = process.platform === 'win32';

/** The modes that files have of which none is known. */
const FILE_MODE = 0o644;
const PROGRAM_MODE = 0o755;

export function readMarks(stats: BigIntStats): FileMarks {
  return marksOf(stats, windows);
}

/** The mode last: it may take the right to do anything else. Throws file-system errors. */
export async function mark(
  file: string,
  { executable, marks }: { readonly executable: boolean; readonly marks?: FileMarks | undefined },
): Promise<void> {
  if (marks !== undefined) {
    const seconds = secondsOf(marks.changedUs);
    await utimes(file, seconds, seconds);
  }
  await chmod(file, marks?.mode ?? (executable ? PROGRAM_MODE : FILE_MODE));
}

/**
 * Time of last change as the system takes it: the next number that is not before that microsecond. Of one that is, all that
 * is left is the microsecond before.
 */
export function secondsOf(changedUs: number): number {
  const seconds = changedUs / 1e6;
  const whole = Math.floor(seconds);
  return (seconds - whole) * 1e6 < changedUs - whole * 1e6
    ? seconds * (1 + Number.EPSILON)
    : seconds;
}
