/** Warns in the note of a module with `failed-files: include` if a dependency has kept nothing. */
import { own } from '../../../lib/own.ts';
import { filesOf } from '../../spec/files/files.ts';
import { sentence } from '../../spec/sentences.ts';
import type { ModulePhase } from '../../spec/types.ts';
import { specOf } from '../accessors.ts';
import { producersOf } from '../foreach.ts';
import { clip } from '../mutate.ts';
import { titleInLog } from '../names/item-names.ts';
import { hasNoteCode, type CodedNote } from '../notes/note-codes.ts';
import { NAME_SHOWN_MAX, withWarning } from '../notes/note-warnings.ts';
import type { ModuleRecord } from '../state.ts';
import { failedFilesNeeds } from './rule.ts';

/** Returns the note of a module that is about to end. A `foreach` module warns for all its items. */
export function withFailedFilesWarning(
  module: ModuleRecord,
  phase: ModulePhase,
  note: CodedNote,
): CodedNote {
  if (module.item !== -1 || module.run.flow === null) return note;
  if (phase !== 'succeeded' && phase !== 'failed') return note;
  // A note that a merge brings may have the warning already.
  if (hasNoteCode(note, 'noFilesKept')) return note;
  const empty = failedFilesNeeds(specOf(module)).flatMap((need) => withoutFiles(module, need));
  if (empty.length === 0) return note;
  const first = clip(titleInLog(empty[0]!), NAME_SHOWN_MAX);
  const modules =
    empty.length === 1 ? first : sentence('firstAndOthers', { first, count: empty.length - 1 });
  return withWarning(note, sentence('noFilesKept', { modules }), 'noFilesKept');
}

/** Returns the failed or cancelled producers of a dependency that have no file for `reader`. */
function withoutFiles(reader: ModuleRecord, need: number): ModuleRecord[] {
  const outputs = filesOf(specOf(reader)).inputs.flatMap((input) =>
    'module' in input && input.module === need ? input.output : [],
  );
  const hasFiles = ({ outcome }: ModuleRecord): boolean =>
    outputs.some((output) => (own(outcome?.files, output)?.count ?? 0) > 0);
  return producersOf(reader.run, need).filter(
    (one) => one.phase === 'cancelled' || (one.phase === 'failed' && !hasFiles(one)),
  );
}
