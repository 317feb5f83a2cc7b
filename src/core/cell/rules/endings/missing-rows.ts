/** Says which independent rows a stage or a publisher lacks, although it has succeeded. */
import { formatList } from '../../../text/list.ts';
import { sentence } from '../../spec/sentences.ts';
import { specOf } from '../../state/accessors.ts';
import { producersOf } from '../../state/foreach.ts';
import { failuresBehind, missedRowTest, wasBlocked } from '../../state/lists/matching-items.ts';
import { clip } from '../../state/mutate.ts';
import { titleInLog } from '../../state/names/item-names.ts';
import type { CodedNote } from '../../state/notes/note-codes.ts';
import { appendWarning } from '../../state/notes/note-warnings.ts';
import type { ModuleRecord } from '../../state/state.ts';

const NAMES_SHOWN_MAX = 3;
/** This leaves room for the publisher's own note. */
const NAME_LENGTH_MAX = 36;

/** Returns the note of a module that has succeeded, with the rows that it lacks. */
export function withMissingRows(module: ModuleRecord, note: CodedNote): CodedNote {
  const { publishes, needs, independentRows } = specOf(module);
  const { run } = module;
  if (independentRows !== undefined && module.item === -1 && note.note === '') {
    const items = producersOf(run, module.index);
    const count = failuresBehind(items).length > 0 ? items.filter(wasBlocked).length : 0;
    return count === 0
      ? note
      : { ...note, note: sentence('rowsSkipped', { count, total: items.length }) };
  }
  if (publishes === undefined || !run.spec.modules[needs[0]!]?.independentRows) return note;
  const missing = producersOf(run, needs[0]!).filter(missedRowTest());
  if (missing.length === 0) return note;
  const names = missing
    .slice(0, NAMES_SHOWN_MAX)
    .map((item) => clip(titleInLog(item), NAME_LENGTH_MAX));
  const rows = formatList(names, { total: missing.length });
  return { ...note, note: appendWarning(note.note, sentence('rowsNotPublished', { rows })) };
}
