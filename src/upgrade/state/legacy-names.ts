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
  distinctNamesOf,
  valuesToName,
} from '../../core/cell/state/names/item-names.ts';
import type { RunRecord } from '../../core/cell/state/state.ts';
import { legacyValueName } from '../../core/cell/state/names/value-names.ts';

/** Returns the names that a module may have in an earlier run of its pipeline. */
export function namesOfModule({ name, legacyName }: ModuleSpec): readonly string[] {
  return legacyName === undefined ? [name] : [name, legacyName];
}

/** Returns the item names that a finishing run keeps, with the legacy ones where they differ. */
export function keptNames(run: RunRecord): (position: number) => ModuleSummary {
  const current = keptItemNames(run);
  // Level 4 had no longer lists.
  const legacy = keptItemNames(run, ({ template, count }) =>
    count > LEGACY_FOREACH_ITEMS_MAX ? undefined : legacyNamesOf(run, template),
  );
  return (position) => {
    const kept = current(position);
    const { itemNames: legacyItemNames = [] } = legacy(position);
    const isSame = legacyItemNames.every((name, at) => name === kept.itemNames?.[at]);
    return isSame ? kept : { ...kept, legacyItemNames };
  };
}

function legacyNamesOf(run: RunRecord, template: number): readonly string[] {
  const { foreach, rows } = run.spec.modules[template]!;
  if (isFiles(foreach!.source) || rows !== undefined)
    return distinctNamesOf(run, template, 'stored');
  const { values, order } = valuesToName(run, template, 'stored');
  return distinct(values.map((value) => legacyValueName(value, ITEM_NAME_LENGTH_MAX, order)));
}
