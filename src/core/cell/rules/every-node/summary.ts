/** Describes how a module with `foreach: nodes` ended, once all its items have. */
import { formatList } from '../../../text/list.ts';
import { sentence } from '../../spec/sentences.ts';
import { itemsOf } from '../../state/foreach.ts';
import { isSkippedOffline, nodeOfItem } from '../../state/lists/node-lists.ts';
import { clip } from '../../state/mutate.ts';
import { coded, type Note } from '../../state/notes/note-codes.ts';
import { withWarning } from '../../state/notes/note-warnings.ts';
import type { Expansion, ListedNode, ModuleRecord, RunRecord } from '../../state/state.ts';

/** This leaves room for the rest of the sentence in a note. */
const LIST_LENGTH_MAX = 140;
/** This leaves room for another warning before that of the nodes that a merge has left out. */
const LEFT_OUT_LENGTH_MAX = 50;

/** Returns why the module fails although no item did, or undefined if that is not so. */
export function noNodeRan(run: RunRecord, expansion: Expansion): string | undefined {
  if (expansion.nodes === undefined) return undefined;
  const items = itemsOf(run, expansion);
  if (items.some(({ phase }) => phase !== 'skipped')) return undefined;
  const reasons = clip(items.map(({ note }) => note).join('; '), LIST_LENGTH_MAX);
  return sentence('noNodeRan', { reasons });
}

/** Returns a warning that names the nodes that `offline: skip` has left out, or ''. */
export function skippedNodesNote(run: RunRecord, expansion: Expansion): string {
  const skipped = expansion.nodes ? itemsOf(run, expansion).filter(isSkippedOffline) : [];
  if (skipped.length === 0) return '';
  const values = { count: skipped.length, total: expansion.count, nodes: nodeNames(skipped) };
  return sentence('warning', { warning: sentence('nodesSkipped', values) });
}

/** Adds a warning to the note of a module, if a merge has left nodes out of its list. */
export function withLeftOutWarning(
  { run, index }: ModuleRecord,
  note: Note,
  leftOut: readonly ListedNode[] | undefined = run.expansions.get(index)?.leftOut,
): Note {
  if (leftOut === undefined) return note;
  const nodes = clip(formatList(leftOut.map(({ name }) => name)), LEFT_OUT_LENGTH_MAX);
  return withWarning(coded(note), sentence('nodesLeftOut', { nodes }), 'itemsDiscarded');
}

function nodeNames(items: readonly ModuleRecord[]): string {
  return clip(formatList(items.map((item) => nodeOfItem(item)!.name)), LIST_LENGTH_MAX);
}
