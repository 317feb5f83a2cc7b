/**
 * Up to level 4, an item or a copy of a reusable pipeline whose value holds maps or lists was named
 * with JSON, as in `build ({"to":{"os":"bsd"}})`. Scripts contain such names, so they still resolve.
 */
import type { ModuleSpec, ModuleSummary } from '../../../../records/module.ts';
import { featureLevels, supports } from '../../spec/level.ts';
import { LEGACY_FOREACH_ITEMS_MAX } from '../../spec/limits.ts';
import { isFiles } from '../foreach.ts';
import { distinct, keptItemNames, namesOf, storedItemName } from './item-names.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';

const LEGACY_LEVEL = featureLevels.shortItemNames - 1;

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
      lists.set(
        template,
        hasValues ? distinct(namesOf(run, template, LEGACY_LEVEL)) : legacyItemNames,
      );
    }
    const own = lists.get(template)?.[item] ?? storedItemName(module);
    return [`${legacyName}[${item}]`, ...(own === '' ? [] : [`${legacyName} (${own})`])];
  };
}

/** Returns the item names that a finishing run keeps, with the legacy ones where they differ. */
export function keptNames(run: RunRecord, level: number): (position: number) => ModuleSummary {
  const current = keptItemNames(run, level);
  if (!supports(level, 'keptLegacyNames')) return current;
  // No script can have the old names of a list that was too long for those versions.
  const legacy = keptItemNames(run, LEGACY_LEVEL, LEGACY_FOREACH_ITEMS_MAX, level);
  return (position) => {
    const kept = current(position);
    const { itemNames: legacyItemNames = [] } = legacy(position);
    const isSame = legacyItemNames.every((name, at) => name === kept.itemNames?.[at]);
    return isSame ? kept : { ...kept, legacyItemNames };
  };
}
