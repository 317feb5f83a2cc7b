/**
 * Pairs an item with the one item of a `foreach` dependency that worked on the same thing. The item
 * then depends on that one alone, so that a longer list leaves its cache key unchanged.
 */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { Hasher } from '../../lib/hash.ts';
import { jsonText } from '../../lib/json-text.ts';
import type { ForeachSource } from '../spec/lists/foreach-spec.ts';
import type { ModuleSpec, RunSpec } from '../spec/types.ts';
import { openNeeds, specOf } from '../state/accessors.ts';
import { producingItem } from '../state/foreach.ts';
import type { ModuleRecord } from '../state/state.ts';
import { sameRows } from '../state/lists/matching-items.ts';

const listTexts = new WeakMap<ModuleSpec, string>();

/** Identifies the list of a `foreach` module within its run. */
function listText(module: ModuleSpec): string {
  return getOrCreate(listTexts, module, () => {
    const { source } = module.foreach!;
    // Two lists of nodes are decided separately, so they may differ.
    if (source.type === 'nodes') return `nodes of ${module.name}`;
    if (module.rows?.param) return `table ${module.rows.param}`;
    const list =
      source.type === 'param'
        ? source.param
        : source.type === 'list'
          ? (source.written ?? source.values)
          : { source, failedValues: module.failedValues ?? '' };
    return new Hasher().text(jsonText(list)).hex();
  });
}

export function hasSameList(one: ModuleSpec, other: ModuleSpec): boolean {
  return listText(one) === listText(other);
}

/** Whether a module's list is that of a dependency, or derives from it item by item. */
export function isPaired({ modules }: RunSpec, template: number, need: number): boolean {
  const other = modules[need]!;
  if (other.foreach === undefined) return false;
  for (let module = modules[template]; module?.foreach !== undefined;) {
    if (hasSameList(module, other)) return true;
    const source: ForeachSource = module.foreach.source;
    module = 'module' in source ? modules[source.module] : undefined;
  }
  return false;
}

/** Returns the items of a paired dependency that belong to `item`. Only a group has several. */
export function itemsPairedWith(item: ModuleRecord, need: number): ModuleRecord[] {
  const { spec, expansions, modules } = item.run;
  let at: ModuleRecord | undefined = item;
  while (at !== undefined && !hasSameList(specOf(at), spec.modules[need]!))
    at = openNeeds(at) === 0 ? producingItem(at) : undefined;
  if (at !== undefined && specOf(at).rows?.param) return sameRows(at, need);
  const expansion = expansions.get(need);
  return at && expansion && at.item < expansion.count ? [modules[expansion.first + at.item]!] : [];
}
