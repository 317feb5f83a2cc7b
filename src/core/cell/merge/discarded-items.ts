/** Reports the work that a merge cannot record, because two `foreach` lists differ. */
import { sentence } from '../spec/sentences.ts';
import { specOf } from '../state/accessors.ts';
import { itemsOf } from '../state/foreach.ts';
import { itemOfNode, nodeOfItem } from '../state/lists/node-lists.ts';
import { clip, editRun, setNote } from '../state/mutate.ts';
import { hasNoteCode } from '../state/notes/note-codes.ts';
import { NAME_SHOWN_MAX, withWarning } from '../state/notes/note-warnings.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { matchOf } from '../rules/every-node/matching-nodes.ts';
import { withLeftOutWarning } from '../rules/every-node/summary.ts';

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

/**
 * Records the nodes that only the discarded record has listed. The module names them in a warning,
 * now if it has ended and otherwise when it does.
 */
export function warnOfLeftOutNodes(
  state: CellState,
  template: ModuleRecord,
  other: RunRecord,
): void {
  const { run, index } = template;
  const [ours, theirs] = [run.expansions.get(index), other.expansions.get(index)];
  if (ours?.nodes === undefined || theirs?.nodes === undefined) return;
  const { leftOut = [] } = ours;
  const known = new Set(leftOut.map(({ nodeId }) => nodeId));
  const added = itemsOf(other, theirs)
    .filter((item) => mayMatch(state, item))
    .map((item) => nodeOfItem(item)!)
    .concat(theirs.leftOut ?? [])
    .filter(({ nodeId }) => !known.has(nodeId) && itemOfNode(run, index, nodeId) === undefined);
  if (added.length === 0) return;
  editRun(state, run);
  ours.leftOut = [...leftOut, ...added];
  if (isFinal(template.phase))
    setNote(state, template, withLeftOutWarning(template, template, added));
}

/**
 * A side lists an offline node in case it matches. The other side may have left it out because it
 * does not, or because it has never seen the node, so only this cell's knowledge rules it out.
 */
function mayMatch(state: CellState, item: ModuleRecord): boolean {
  if (hasNoteCode(item, 'nodeUnmatched')) return false;
  const { nodeId, hasMatched, wasOnline } = nodeOfItem(item)!;
  if (hasMatched || wasOnline || item.startedAt !== 0) return true;
  return matchOf(state, nodeId, item.run.modules[item.template]!.requirement) !== 'no';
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
  if (ours === undefined || theirs === undefined || ours.count === theirs.count) return undefined;
  const count = itemsOf(other, theirs).filter(({ startedAt }) => startedAt !== 0).length;
  if (count === 0 || theirs.nodes !== undefined) return undefined;
  const module = clip(specOf(template).name, NAME_SHOWN_MAX);
  return sentence('itemsDiscarded', { module, count, total: theirs.count });
}
