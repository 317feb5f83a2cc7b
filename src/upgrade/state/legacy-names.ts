/**
 * Up to level 4, an item or a copy of a reusable pipeline whose value holds maps or lists was named
 * with JSON, as in `build ({"to":{"os":"bsd"}})`. Stored runs have such names, and resumes match them.
 */
import type { ModuleSpec, ModuleSummary } from '../../records/module.ts';
import { LEGACY_FOREACH_ITEMS_MAX, ITEM_NAME_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import { isFiles } from '../../core/cell/state/foreach.ts';
import {
  distinct,
  keptItemNames,
  storedItemName,
  distinctNamesOf,
  valuesToName,
  type KeyOrder,
} from '../../core/cell/state/names/item-names.ts';
import type { ModuleRecord, RunRecord } from '../../core/cell/state/state.ts';
import { legacyValueName } from '../../core/cell/state/names/value-names.ts';

/** Returns the names that a module may have in an earlier run of its pipeline. */
export function namesOfModule({ name, legacyName }: ModuleSpec): readonly string[] {
  return legacyName === undefined ? [name] : [name, legacyName];
}

/** Returns a function that gives the name and the title that a module of the run had at level 4. */
export function legacyNamesIn(run: RunRecord): (module: ModuleRecord) => readonly string[] {
  const lists = new Map<number, readonly string[] | undefined>();
  return (module) => {
    const { template, item } = module;
    const { name, legacyName = name, legacyItemNames, foreach } = run.spec.modules[template]!;
    if (item === -1) return [legacyName];
    if (!lists.has(template)) {
      const hasValues = foreach !== undefined && !isFiles(foreach.source);
      lists.set(template, hasValues ? legacyNamesOf(run, template, 'held') : legacyItemNames);
    }
    const own = lists.get(template)?.[item] ?? storedItemName(module);
    return [`${legacyName}[${item}]`, ...(own === '' ? [] : [`${legacyName} (${own})`])];
  };
}

/** Returns the item names that a finishing run keeps, with the legacy ones where they differ. */
export function keptNames(run: RunRecord): (position: number) => ModuleSummary {
  const current = keptItemNames(run);
  // Level 4 had no longer lists.
  const legacy = keptItemNames(run, ({ template, count }) =>
    count > LEGACY_FOREACH_ITEMS_MAX ? undefined : legacyNamesOf(run, template, 'stored'),
  );
  return (position) => {
    const kept = current(position);
    const { itemNames: legacyItemNames = [] } = legacy(position);
    const isSame = legacyItemNames.every((name, at) => name === kept.itemNames?.[at]);
    return isSame ? kept : { ...kept, legacyItemNames };
  };
}

function legacyNamesOf(run: RunRecord, template: number, keys: KeyOrder): readonly string[] {
  const { foreach, rows } = run.spec.modules[template]!;
  if (isFiles(foreach!.source) || rows !== undefined) return distinctNamesOf(run, template, keys);
  const { values, order } = valuesToName(run, template, keys);
  return distinct(values.map((value) => legacyValueName(value, ITEM_NAME_LENGTH_MAX, order)));
}
