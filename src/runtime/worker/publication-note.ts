/** Words the note of a publisher that has succeeded. */
import { shortened } from '../../core/cell/spec/files/file-names.ts';
import { NOTE_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import { sentence } from '../../core/cell/spec/sentences.ts';
import { sharePathText } from '../../core/cell/spec/shares/share-path.ts';
import { grouped, groupedCount } from '../../core/text/count.ts';
import { commaList } from '../../core/text/list.ts';
import type { LeftoverReport, Publication } from '../../ports/executor.ts';

/** These limits leave space in a note for the name of a leftover. */
const PATH_LENGTH_MAX = 40;
const SUMMARY_LENGTH_MAX = 90;
const PLACE_LENGTH_MIN = 16;

/**
 * @param incomplete The name of the module, if some of its items did not succeed.
 * @param writtenEarlier How many of the intact files earlier rounds have written.
 */
export function publicationNote(
  { destination, files, intact }: Pick<Publication, 'destination' | 'files' | 'intact'>,
  report: LeftoverReport | undefined,
  incomplete: string | undefined,
  writtenEarlier = 0,
): string {
  const counts = {
    removed: report?.removed,
    'moved away': report?.moved,
    'backed up': report?.backups,
  };
  const others = Object.entries(counts).map(([what, count]) =>
    count ? `, ${grouped(count)} ${what}` : '',
  );
  const summaryFor = (place: string): string =>
    `${groupedCount(files.length + writtenEarlier, 'file')} written to ${place}, ${grouped(intact - writtenEarlier)} up to date${others.join('')}`;
  const place = sharePathText(destination);
  if (report !== undefined && report.remaining > 0) {
    const summary = summaryFor(
      shortened(place, Math.max(PLACE_LENGTH_MIN, SUMMARY_LENGTH_MAX - summaryFor('').length)),
    );
    return withLeftovers(summary, report, incomplete !== undefined);
  }
  if (incomplete === undefined) return summaryFor(place);
  const warning = `some items of ${incomplete} did not succeed, so their files are missing or from an earlier run`;
  return `${sentence('warning', { warning })}; ${summaryFor(place)}`;
}

/** Names as many leftovers as fit into the note. */
function withLeftovers(note: string, report: LeftoverReport, isIncomplete: boolean): string {
  const paths = report.paths.map((path) => shortened(path, PATH_LENGTH_MAX));
  const remedy = report.canRemove
    ? 'set `leftovers` to `remove` or `keep`'
    : 'the log says why they cannot be removed';
  const advice = isIncomplete ? 'some items did not succeed' : remedy;
  for (let count = paths.length; ; count--) {
    const files = commaList(paths, count, report.remaining);
    const warning = sentence('filesRemain', { files, advice });
    const text = sentence('withWarning', { note, warning });
    if (text.length <= NOTE_LENGTH_MAX || count <= 1) return text;
  }
}
