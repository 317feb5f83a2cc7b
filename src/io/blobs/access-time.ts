/** Records the use of a stored file without changing its modification time, which is its seal. */
import { stat, utimes } from 'node:fs/promises';
import { versionFits } from '../../core/lib/version-range.ts';
import { isSealed, isUnsealed, isUnsynced } from './layout.ts';

/** Whether `utimes` leaves a time unchanged if it is NaN (`UV_FS_UTIME_OMIT`). */
export const canOmitTime = versionFits(process.versions.uv, '>=1.51');

export async function setAccessTime(file: string, usedAt: Date): Promise<void> {
  // Node.js refuses the number NaN, but passes on the value of an invalid date.
  if (canOmitTime) return utimes(file, usedAt, new Date(Number.NaN));
  // Older versions must set both times, which hides a write that happens between these two calls.
  const stats = await stat(file);
  if (isSealed(stats) || isUnsynced(stats) || isUnsealed(stats))
    await utimes(file, usedAt, stats.mtime);
}
