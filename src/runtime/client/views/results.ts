/** Builds the results of a run: each item of a sweep with the values that it reported. */
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { isFiles, itemsAhead, producersOf } from '../../../core/cell/state/foreach.ts';
import {
  itemName,
  prepareShownNames,
  titleField,
} from '../../../core/cell/state/names/item-names.ts';
import type { Expansion, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { fieldsOfItems } from '../../../core/cell/spec/lists/foreach-spec.ts';
import type { Json, RunSpec } from '../../../core/cell/spec/types.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { isRecord } from '../../../records/json.ts';
import type { ResultRow, RunResults } from '../../api.ts';
import { shownPhase } from './views.ts';
import { withLists } from '../../../core/cell/state/conditions.ts';
import { typedJson, typesOf } from '../../../core/lib/value-types.ts';
import type { ValueItem } from '../../../core/cell/state/lists/value-lists.ts';
import { cellsOf } from '../../../core/cell/spec/lists/rows.ts';
import { prepareShownValues, shownValues } from '../../../core/lib/values/shown-values.ts';
import type { LoadedPacks } from '../../../core/cell/state/packs/contents.ts';
import type { ValuesOwner } from '../../../core/cell/state/packs/unavailable.ts';
import { MappedList } from '../../../core/lib/json-pieces.ts';
import { LazyAnswer, type Lazy } from './lazy-answer.ts';
import { ShownRun } from './shown-run.ts';

/** The costs of building one row and of collecting its item's keys, in steps of a `Slice`. */
const ROW_STEPS = 40;
const KEYS_STEPS = 10;

type Fields = ResultRow['item'];

export type LazyRunResults = Lazy<RunResults, 'rows'>;

/**
 * Returns one row for each module or item, in the order of the pipeline. The rows are built on
 * demand, and show the run as it was at the time of the call.
 * @param spec The specification that the run was submitted with. A finished run keeps only the
 * names of its items, so without it the items have no fields.
 */
export function* lazyRunResults(
  live: RunRecord,
  spec: RunSpec | undefined,
  slice: Slice,
  packs?: LoadedPacks,
): Generator<undefined, LazyAnswer<RunResults, 'rows'>> {
  const shown = new ShownRun(live, packs);
  const { run } = shown;
  yield* shown.fillLists(spec ?? run.spec, slice);
  yield* prepareShownNames(run, slice);
  const values = new Map<number, readonly ValueItem[]>();
  const fieldsAt = (index: number): Fields => {
    const { item, template } = run.modules[index]!;
    if (item === -1) return {};
    const source = values.get(template)![item];
    return fieldsOf(source?.written ?? source?.value ?? itemName(shown.module(index)));
  };
  const indexes: number[] = [];
  const itemKeys = new Set<string>();
  const lackingValues: ValuesOwner[] = [];
  let valueSteps = 0;
  for (let position = 0; position < run.spec.modules.length; position++) {
    if (spec?.modules[position]?.publishes !== undefined) continue;
    const expansion = run.expansions.get(position);
    if (expansion !== undefined) {
      for (const key of fieldsOfItems(spec?.modules[position]?.foreach)) itemKeys.add(key);
      values.set(position, itemValues(run, spec, expansion));
    }
    for (const { index } of producersOf(run, position)) {
      indexes.push(index);
      for (const key of Object.keys(fieldsAt(index))) itemKeys.add(key);
      const lacking = shown.lackingValues(index);
      if (lacking !== undefined) lackingValues.push(lacking);
      const large = shown.largeValues(index);
      if (large !== undefined) valueSteps += yield* prepareShownValues(large, slice);
      if (slice.spent(KEYS_STEPS)) yield undefined;
    }
  }
  const rows = new MappedList(indexes, (index) => {
    const module = shown.module(index);
    return rowOf(module, fieldsAt(index), values.get(module.template)?.[module.item]);
  });
  return new LazyAnswer<RunResults, 'rows'>({
    value: { runId: run.runId, itemKeys: [...itemKeys], rows },
    entrySteps: ROW_STEPS + valueSteps / (indexes.length || 1),
    lackingValues,
    close: () => shown.close(),
  });
}

/** Builds all rows of a run's results over several event loop turns. */
export function* runResults(
  live: RunRecord,
  spec: RunSpec | undefined,
  slice: Slice,
): Generator<undefined, RunResults> {
  const results = yield* lazyRunResults(live, spec, slice);
  return yield* results.whole(slice);
}

/** Returns the value of each item, or none if the list holds files or is no longer known. */
function itemValues(
  run: RunRecord,
  spec: RunSpec | undefined,
  { template }: Expansion,
): ValueItem[] {
  const foreach = spec?.modules[template]?.foreach;
  if (spec === undefined || foreach === undefined || isFiles(foreach.source)) return [];
  const items = itemsAhead(withLists(run, spec), spec.modules[template]!);
  // The list is shorter if the output that it came from was dropped when the run finished.
  if (items.length !== run.expansions.get(template)!.count) return [];
  const values = items.filter((item) => item.type === 'value');
  if (spec.modules[template]!.rows === undefined) return values;
  return values.map((row) => ({ ...row, value: cellsOf(row.value) }));
}

function itemJsonOf(item: ValueItem): string {
  const text = typedJson(item.value, item.types ?? typesOf(item));
  return text.startsWith('{') ? text : `{"item":${text}}`;
}

function fieldsOf(value: Json): Fields {
  return isRecord(value) ? value : { item: value };
}

function rowOf(module: ModuleRecord, item: Fields, source: ValueItem | undefined): ResultRow {
  const { outcome } = module;
  const itemJson = source && itemJsonOf(source);
  const isExact =
    itemJson === undefined || (source?.types === undefined && itemJson === JSON.stringify(item));
  return {
    module: specOf(module).name,
    name: moduleName(module),
    ...titleField(module),
    phase: shownPhase(module.phase, module),
    durationMs: outcome?.durationMs ?? 0,
    item,
    ...shownValues(outcome?.values),
    valuesDropped: outcome?.valuesCut === true,
    ...(outcome?.packedValues && { valuesUnavailable: true }),
    ...(!isExact && { itemJson }),
  };
}
