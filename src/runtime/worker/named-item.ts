/**
 * Prefixes a `foreach` item's error with its name, because the index alone does not show which file
 * or value failed.
 */
import { clip } from '../../core/cell/state/mutate.ts';
import { fieldsOfItems, type ForeachSpec } from '../../core/cell/spec/lists/foreach-spec.ts';
import { execRowOf } from '../../core/cell/spec/lists/exec-rows.ts';
import { valueNames, rowNames } from '../../core/cell/state/names/value-names.ts';
import type { Outcome } from '../../core/cell/spec/types.ts';
import type { Execution, ExecutionItem } from '../../ports/executor.ts';
import { isRecord } from '../../records/json.ts';
import { withUserPaths } from '../../core/lib/paths/exec-item.ts';

/**
 * The maximum length of an item's name in an error. An item can be a long text or a whole object.
 */
const ITEM_LENGTH_MAX = 200;

/** Error codes that concern the node rather than the item. */
const ofNodes: ReadonlySet<string> = new Set([
  'MODULE_FENCED',
  'NODE_EXHAUSTED',
  'NODE_STOPPING',
  'SUPERVISOR_LOST',
]);

/** Returns the outcome with the item's name in its error, such as `harbour.jpg: exit code 1`. */
export function namingItem(
  outcome: Outcome,
  { item, spec }: Pick<Execution, 'item' | 'spec'>,
): Outcome {
  const { error } = outcome;
  if (item === undefined || error === null || ofNodes.has(error.code)) return outcome;
  const name = itemText(item, spec);
  return { ...outcome, error: { ...error, message: `${name}: ${error.message}` } };
}

/** Memoises the names of the items of each literal list. */
const namesOfLists = new WeakMap<ForeachSpec, readonly string[]>();

function itemText(
  { index, value, written = value, file }: ExecutionItem,
  { foreach, rows, invocation }: Execution['spec'],
): string {
  if (file !== null)
    return clip(invocation === undefined ? file.path : withUserPaths(file.path), ITEM_LENGTH_MAX);
  const row = invocation && execRowOf(value);
  if (row !== undefined) return clip(row.argument, ITEM_LENGTH_MAX);
  // A worker does not know the other items of a list that a module produced.
  if (foreach?.source.type !== 'list') return valueNames([written], ITEM_LENGTH_MAX)[0]!;
  const { source } = foreach;
  const own = (source.written ?? source.values)[index];
  // Only the name of a map depends on the other items.
  if (!rows && own !== undefined && !isRecord(own)) return valueNames([own], ITEM_LENGTH_MAX)[0]!;
  const names =
    namesOfLists.get(foreach) ??
    (rows ? rowNames : valueNames)(
      source.written ?? source.values,
      ITEM_LENGTH_MAX,
      fieldsOfItems(foreach),
    );
  namesOfLists.set(foreach, names);
  return names[index] ?? '';
}
