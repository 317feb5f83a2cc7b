/** Reports the work that a merge cannot record, because two `foreach` lists differ. */
import { sentence } from '../spec/sentences.ts';
import { specOf } from '../state/accessors.ts';
import { itemsOf } from '../state/foreach.ts';
import { clip, setNote } from '../state/mutate.ts';
import { hasNoteCode } from '../state/note-codes.ts';
import { NAME_SHOWN_MAX, withWarning } from '../state/note-warnings.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { nodeNames } from '../rules/every-node/summary.ts';
import { counterpart } from './pairs.ts';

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
  if (warningFor(template, other) === undefined) return;
  const noted = notedFor(template);
  // The same run may be merged twice, so all warnings for one note are added at once.
  if (hasNoteCode(noted, 'itemsDiscarded')) return;
  for (const index of template.run.expansions.keys()) {
    const each = template.run.modules[index]!;
    const warning = notedFor(each) === noted ? warningFor(each, other) : undefined;
    if (warning !== undefined) setNote(state, noted, withWarning(noted, warning, 'itemsDiscarded'));
  }
}

function notedFor(template: ModuleRecord): ModuleRecord {
  const source = isFinal(template.phase) ? undefined : specOf(template).foreach?.source;
  return source !== undefined && 'module' in source
    ? template.run.modules[source.module]!
    : template;
}

function warningFor(template: ModuleRecord, other: RunRecord): string | undefined {
  const { run, index } = template;
  const [ours, theirs] = [run.expansions.get(index), other.expansions.get(index)];
  if (ours === undefined || theirs === undefined) return undefined;
  const lost = itemsOf(other, theirs).filter(
    (item) => item.startedAt !== 0 && counterpart(item, run) === undefined,
  );
  if (lost.length === 0) return undefined;
  const module = clip(specOf(template).name, NAME_SHOWN_MAX);
  return theirs.nodes === undefined
    ? sentence('itemsDiscarded', { module, count: lost.length, total: theirs.count })
    : sentence('nodeItemsDiscarded', { module, nodes: clip(nodeNames(lost), NAME_SHOWN_MAX) });
}
