/** Describes how a module with `foreach: nodes` ended, once all its items have. */
import { formatList } from '../../../text/list.ts';
import { sentence } from '../../spec/sentences.ts';
import { itemsOf } from '../../state/foreach.ts';
import { isSkippedOffline, nodeOfItem } from '../../state/lists/node-lists.ts';
import { clip } from '../../state/mutate.ts';
import type { Expansion, ModuleRecord, RunRecord } from '../../state/state.ts';

/** This leaves room for the rest of the sentence in a note. */
const LIST_LENGTH_MAX = 140;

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

export function nodeNames(items: readonly ModuleRecord[]): string {
  return clip(formatList(items.map((item) => nodeOfItem(item)!.name)), LIST_LENGTH_MAX);
}
