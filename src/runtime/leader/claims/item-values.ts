/** Selects the output values of a dependency that each item of a `foreach` receives. */
import { scriptOf } from '../../../records/actions.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { ModuleSpec, Outcome, RunSpec } from '../../../core/cell/spec/types.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import { isOnlyList, valuesFor } from '../../../core/cell/state/foreach.ts';
import type { ModuleRecord } from '../../../core/cell/state/state.ts';
import { isRowNeed, rowValues } from '../../../core/cell/state/lists/same-row.ts';
import { isOpaque, opaqueFormOf } from '../../../core/lib/values/opaque-json.ts';
import { heldValue } from '../../../core/lib/values/output-values.ts';
import type { AssignItem } from '../../../protocol/messages.ts';
import { NEEDS_REFERENCE, namesAfter, textsIn } from '../../../core/cell/cache/references.ts';

type Values = Outcome['values'];

/**
 * The values that were gathered from more items than this go only to commands that name them.
 * Otherwise each item of one long list would be sent a value for each item of another.
 */
export const UNNAMED_VALUES_ITEMS_MAX = 1_000;

/** A shorter item is sent like one that the pipeline lists. */
const ITEM_TEXT_LENGTH_MIN = 4096;

/**
 * Memoises the selection, which is the same for all items of a module. The position is part of the
 * key, because two dependencies that took the same cached result share their values.
 */
const selections = new WeakMap<Values, WeakMap<ModuleSpec, Map<number, Values>>>();

/**
 * Returns the output values that a `foreach` item receives from a dependency. The list that the
 * `foreach` iterates over is omitted.
 */
export function valuesForItem(item: ModuleRecord, position: number): Values {
  if (isRowNeed(item, position)) return rowValues(item, position);
  const { run } = item;
  const spec = specOf(item);
  const values = valuesFor(run, spec, position);
  const select = (): Values => {
    const isLong = (run.expansions.get(position)?.count ?? 0) > UNNAMED_VALUES_ITEMS_MAX;
    const mayRead = isLong ? readTest(run.spec, spec) : () => true;
    return Object.fromEntries(
      Object.entries(values).filter(([name]) => !isOnlyList(spec, position, name) && mayRead(name)),
    );
  };
  if (Object.keys(values).length === 0) return values;
  const byReader = getOrCreate(selections, values, () => new WeakMap());
  const byPosition = getOrCreate(byReader, spec, () => new Map<number, Values>());
  return getOrCreate(byPosition, position, select);
}

/** Returns a test for the outputs that a module may read. A command reads them only in expressions. */
function readTest({ env }: RunSpec, module: ModuleSpec): (output: string) => boolean {
  if (scriptOf(module.action) === undefined) return () => true;
  const { needs: _needs, foreach: _foreach, itemNames: _itemNames, ...fields } = module;
  const names = namesAfter(textsIn([fields, env]).join('\n'), NEEDS_REFERENCE);
  return (output) => names?.has(output.toLowerCase()) ?? true;
}

/** Adds the text of an item's value if that is large, because text is much faster to encode. */
export function withItemText(claim: AssignItem): AssignItem {
  const { item } = claim;
  if (item?.source.type !== 'value') return claim;
  const { value } = item.source;
  if (typeof value !== 'object' || value === null) return claim;
  const held = opaqueFormOf(value) ?? heldValue(value);
  const isLarge = isOpaque(held) && held.text.length > ITEM_TEXT_LENGTH_MIN;
  return isLarge ? { ...claim, item: { ...item, text: held.text } } : claim;
}
