/** Reports the inputs that a command gave a new modification time, but no new content. */
import { clampFileTime } from '../../../../core/cell/spec/files/files.ts';
import type { FileMarks } from '../../../../core/cell/spec/types.ts';
import { formatCount } from '../../../../core/text/count.ts';
import type { SentFile } from './layout.ts';

/** A node's file system may round times by this much. */
const ROUNDING_US = 2_000_000;
/** Setting a time may move it forward by this much. */
const PRECISION_US = 1000;

/** @param marks What the file had on the node when the command ended. */
export function hasChangedTime({ modifiedNs }: SentFile, marks: FileMarks): boolean {
  if (modifiedNs === undefined) return false;
  return Math.abs(marks.changedUs - clampFileTime(Number(modifiedNs) / 1000)) > ROUNDING_US;
}

/** Whether a file still has the time with which it was sent, as after `chmod`, or that is unknown. */
export function hasKeptTime({ modifiedNs }: SentFile, { changedUs }: FileMarks): boolean {
  if (modifiedNs === undefined) return true;
  const earlierUs = clampFileTime(Number(modifiedNs) / 1000) - changedUs;
  return earlierUs > -PRECISION_US && earlierUs <= ROUNDING_US;
}

export function changedTimesNote(paths: ReadonlySet<string>): string | undefined {
  const [first] = paths;
  if (first === undefined) return undefined;
  const others = paths.size === 1 ? '' : ` and ${formatCount(paths.size - 1, 'other input')}`;
  return `note: the command changed the modification time of ${first}${others} but not the content, so the old time stays here; if you need the new one, run the command here for such files`;
}
