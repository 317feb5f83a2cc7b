/** Builds the results of a run: each item of a sweep with the values that it reported. */
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { isFiles, itemsAhead, itemsOf } from '../../../core/cell/state/foreach.ts';
import { itemName } from '../../../core/cell/state/item-names.ts';
import type { Expansion, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { fieldsOfItems } from '../../../core/cell/spec/foreach-spec.ts';
import type { Json, RunSpec } from '../../../core/cell/spec/types.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { isRecord } from '../../../records/json.ts';
import type { ResultRow, RunResults } from '../../api.ts';
import { copyOfRun, shownPhase } from './views.ts';
import { withLists } from '../../../core/cell/state/conditions.ts';
import { typedJson, typesOf } from '../../../core/lib/value-types.ts';
import type { ValueItem } from '../../../core/cell/state/lists/value-lists.ts';
import { cellsOf } from '../../../core/cell/spec/lists/rows.ts';
import { shownValues } from '../../../core/lib/values/shown-values.ts';

/** The cost of one row, in steps of a `Slice`. */
const ROW_STEPS = 20;

type Fields = ResultRow['item'];

/**
 * Returns one row for each module or item, in the order of the pipeline.
 * @param spec The specification that the run was submitted with. A finished run keeps only the
 * names of its items, so without it the items have no fields.
 */
export function* runResults(
  live: RunRecord,
  spec: RunSpec | undefined,
  slice: Slice,
): Generator<undefined, RunResults> {
  const run = copyOfRun(live);
  const rows: ResultRow[] = [];
  const itemKeys = new Set<string>();
  for (const module of run.modules.slice(0, run.spec.modules.length)) {
    if (spec?.modules[module.index]?.publishes !== undefined) continue;
    const expansion = run.expansions.get(module.index);
    if (expansion === undefined) {
      rows.push(rowOf(module, {}));
      if (slice.spent(ROW_STEPS)) yield undefined;
      continue;
    }
    for (const key of fieldsOfItems(spec?.modules[module.index]?.foreach)) itemKeys.add(key);
    const values = itemValues(run, spec, expansion);
    for (const item of itemsOf(run, expansion)) {
      const source = values[item.item];
      const fields = fieldsOf(source?.written ?? source?.value ?? itemName(item));
      for (const key of Object.keys(fields)) itemKeys.add(key);
      const itemJson = source && itemJsonOf(source);
      const isExact =
        itemJson === undefined ||
        (source?.types === undefined && itemJson === JSON.stringify(fields));
      rows.push({ ...rowOf(item, fields), ...(!isExact && { itemJson }) });
      if (slice.spent(ROW_STEPS)) yield undefined;
    }
  }
  return { runId: run.runId, itemKeys: [...itemKeys], rows };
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

function rowOf(module: ModuleRecord, item: Fields): ResultRow {
  const { outcome } = module;
  return {
    module: specOf(module).name,
    name: moduleName(module),
    phase: shownPhase(module.phase, module),
    durationMs: outcome?.durationMs ?? 0,
    item,
    ...shownValues(outcome?.values),
    valuesDropped: outcome?.valuesCut === true,
    ...(outcome?.packedValues && { valuesUnavailable: true }),
  };
}
