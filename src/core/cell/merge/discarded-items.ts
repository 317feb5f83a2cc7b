/** Reports the work that a merge cannot record, because two `foreach` lists differ in length. */
import { NOTE_LENGTH_MAX } from '../spec/limits.ts';
import { sentence } from '../spec/sentences.ts';
import { specOf } from '../state/accessors.ts';
import { itemsOf } from '../state/foreach.ts';
import { clip, editModule } from '../state/mutate.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';

const DISCARDED_ITEMS_LEVEL = 6;
/** This leaves room for the whole warning in a note. */
const NAME_SHOWN_MAX = 40;

/**
 * Adds a warning to the note of a `foreach` module. An unfinished module's note will be replaced,
 * so the module that computed its list gets the warning instead.
 * @param other The record of the run that the merge discards.
 */
export function warnOfDiscardedItems(
  state: CellState,
  template: ModuleRecord,
  other: RunRecord,
): void {
  if (state.level < DISCARDED_ITEMS_LEVEL) return;
  const { run, index } = template;
  const [ours, theirs] = [run.expansions.get(index), other.expansions.get(index)];
  if (ours === undefined || theirs === undefined || ours.count === theirs.count) return;
  const count = itemsOf(other, theirs).filter(({ startedAt }) => startedAt !== 0).length;
  if (count === 0) return;
  const { name, foreach } = specOf(template);
  const source = isFinal(template.phase) ? undefined : foreach?.source;
  const noted = source !== undefined && 'module' in source ? run.modules[source.module]! : template;
  const module = clip(name, NAME_SHOWN_MAX);
  const warning = sentence('itemsDiscarded', { module, count, total: theirs.count });
  // The same run may be merged twice.
  if (noted.note.endsWith(warning)) return;
  const room = NOTE_LENGTH_MAX - sentence('withWarning', { note: '', warning }).length;
  editModule(state, noted).note =
    noted.note === ''
      ? sentence('warning', { warning })
      : sentence('withWarning', { note: clip(noted.note, room), warning });
}
