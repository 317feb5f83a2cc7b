/**
 * Puts the name of an item in front of its error: its number alone tells nobody which file or value
 * failed.
 */
import { clip } from '../../core/cell/state/mutate.ts';
import { fieldsOfItems } from '../../core/cell/spec/foreach-spec.ts';
import { valueName } from '../../core/cell/state/item-names.ts';
import type { Outcome } from '../../core/cell/spec/types.ts';
import type { Execution, ExecutionItem } from '../../ports/executor.ts';

/** Most characters of an item that are shown: it may be a long text or a whole object. */
const ITEM_LENGTH_MAX = 200;

/** Errors that are about the node and not about the item. */
const ofNodes: ReadonlySet<string> = new Set([
  'MODULE_FENCED',
  'NODE_EXHAUSTED',
  'NODE_STOPPING',
  'SUPERVISOR_LOST',
]);

/** Gives the outcome with the item named, such as `harbour.jpg: exit code 1`. */
export function namingItem(
  outcome: Outcome,
  { item, spec }: Pick<Execution, 'item' | 'spec'>,
): Outcome {
  const { error } = outcome;
  if (item === undefined || error === null || ofNodes.has(error.code)) return outcome;
  const name = itemText(item, fieldsOfItems(spec.foreach));
  return { ...outcome, error: { ...error, message: `${name}: ${error.message}` } };
}

function itemText(
  { value, written = value, file }: ExecutionItem,
  order: readonly string[],
): string {
  return file === null
    ? valueName(written, ITEM_LENGTH_MAX, order)
    : clip(file.path, ITEM_LENGTH_MAX);
}
