/** Applies the permissions and modification times that file lists record. */
import { chmod, utimes } from 'node:fs/promises';
import { FILE_MODE, PROGRAM_MODE } from '../core/cell/spec/files/files.ts';
import type { FileMarks } from '../core/cell/spec/types.ts';

/**
 * Sets a file's modification time and mode. The mode is set last, because it may remove permissions
 * that the other step needs. Throws file system errors.
 */
export async function applyFileMetadata(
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
 * Converts microseconds to fractional seconds for `utimes`. It rounds up, because a float just
 * below the exact value would be truncated to the previous microsecond.
 */
export function secondsOf(changedUs: number): number {
  const seconds = changedUs / 1e6;
  const whole = Math.floor(seconds);
  return (seconds - whole) * 1e6 < changedUs - whole * 1e6
    ? seconds * (1 + Number.EPSILON)
    : seconds;
}
