/** Reports the inputs that a command gave a new modification time, but no new content. */
import { clampFileTime } from '../../../../core/cell/spec/files/files.ts';
import type { FileMarks } from '../../../../core/cell/spec/types.ts';
import { formatCount } from '../../../../core/text/count.ts';
import type { SentFile } from './layout.ts';

/** A node's file system may round times by this much. */
const ROUNDING_US = 2_000_000;

/** @param marks What the file had on the node when the command ended. */
export function hasChangedTime({ modifiedNs }: SentFile, marks: FileMarks): boolean {
  if (modifiedNs === undefined) return false;
  return Math.abs(marks.changedUs - clampFileTime(Number(modifiedNs) / 1000)) > ROUNDING_US;
}

export function changedTimesNote(paths: ReadonlySet<string>): string | undefined {
  const [first] = paths;
  if (first === undefined) return undefined;
  const others = paths.size === 1 ? '' : ` and ${formatCount(paths.size - 1, 'other input')}`;
  return `note: the command changed the modification time of ${first}${others} but not the content, so the old time stays here; if you need the new one, run the command here for such files`;
}
