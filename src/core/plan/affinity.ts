/** Finds the nodes that a module prefers because of its `affinity`. */
import type { Outcome } from '../cell/spec/types.ts';
import { moduleName, specOf } from '../cell/state/accessors.ts';
import { itemKey, itemsOf, listedFile } from '../cell/state/foreach.ts';
import type { Expansion, ModuleRecord } from '../cell/state/state.ts';
import { getOrCreate } from '../lib/collections/get-or-create.ts';
import type { NodeId } from '../lib/ids.ts';

export interface Preference {
  /** The name of the module or item to follow. */
  readonly module: string;
  /** The nodes on which it ran. A reused result counts for the node that produced it. */
  readonly nodes: ReadonlySet<NodeId>;
  readonly waitMs: number;
}

/**
 * The effect of a preference on a placement. `met` and `waits` choose a preferred node, which is
 * free or full. The others say why none was chosen.
 */
export type AffinityVerdict = 'met' | 'waits' | 'busy' | 'failed' | 'unavailable' | 'not-run';

interface ItemIndex {
  readonly nodes: ReadonlySet<NodeId>;
  readonly byKey: ReadonlyMap<string, ModuleRecord>;
}

/** Memoises `indexOf` by the outcome of the `foreach` module, or by the module if it has none. */
const indexes = new WeakMap<Outcome | ModuleRecord, ItemIndex>();

/** Returns the preference of a module, or undefined if it has no `affinity`. */
export function preferenceOf(module: ModuleRecord): Preference | undefined {
  const { affinity } = specOf(module);
  if (affinity === undefined) return undefined;
  const named = module.run.modules[affinity.module];
  if (named === undefined) return undefined;
  const expansion = module.run.expansions.get(affinity.module);
  const followed = expansion === undefined ? named : sameItem(module, named, expansion);
  return {
    module: moduleName(followed ?? named),
    nodes: followed === undefined ? indexOf(named, expansion!).nodes : nodesOf([followed]),
    waitMs: affinity.waitMs,
  };
}

/**
 * Returns the item of `named` that corresponds to `module`: the one that produced its item, or else
 * the one with the same value or file.
 */
function sameItem(
  module: ModuleRecord,
  named: ModuleRecord,
  expansion: Expansion,
): ModuleRecord | undefined {
  const source = specOf(module).foreach?.source;
  if (module.item === -1 || source === undefined) return undefined;
  if (source.type === 'files' && source.module === named.index) return listedFile(module)?.producer;
  const isAligned =
    source.type === 'value' &&
    source.module === named.index &&
    module.run.expansions.get(module.template)?.count === expansion.count;
  return isAligned
    ? module.run.modules[expansion.first + module.item]
    : indexOf(named, expansion).byKey.get(itemKey(module));
}

function indexOf(named: ModuleRecord, expansion: Expansion): ItemIndex {
  return getOrCreate(indexes, named.outcome ?? named, () => {
    const items = itemsOf(named.run, expansion);
    return { nodes: nodesOf(items), byKey: new Map(items.map((item) => [itemKey(item), item])) };
  });
}

function nodesOf(modules: readonly ModuleRecord[]): ReadonlySet<NodeId> {
  return new Set(modules.flatMap(({ nodeId }) => (nodeId === '' ? [] : [nodeId])));
}
