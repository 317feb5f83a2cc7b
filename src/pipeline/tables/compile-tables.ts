/** Compiles the modules that iterate over a table, and those that write one. */
import { requiresOfItems } from '../../core/cell/spec/lists/foreach-spec.ts';
import { sharesOfRow, submittedRows } from '../../core/cell/spec/lists/rows.ts';
import { shareTool } from '../../core/cell/spec/shares/share-path.ts';
import type { ModuleSpec, Requires } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import type { CompileContext, TableItems } from '../fields/module/field.ts';
import { tableParam } from '../fields/module/items/foreach.ts';
import type { Pipeline } from '../model.ts';
import type { Params } from '../params/spec.ts';
import { quote } from '../text/problems.ts';
import type { LoadedTable, TableSources } from './load-tables.ts';
import { usedColumns } from './used-columns.ts';
import { groupRows } from './groups/group-rows.ts';

type Tables = Pick<CompileContext, 'tables' | 'groupedTables' | 'tableOutputs' | 'standIns'>;

/** Reads the run's tables. One that a preview does not have is added to the `standIns`. */
export async function tablesOf(
  pipeline: Pipeline,
  from: TableSources,
): Promise<Tables & { readonly rowFiles: Params }> {
  const { modules, params } = pipeline;
  const tables = new Map<string, LoadedTable>();
  const groupedTables = new Map<string, TableItems>();
  const standIns = { ...from.standIns };
  const rowFiles = {};
  for (const [param, readers] of Map.groupBy(modules, ({ foreach }) =>
    tableParam(foreach, params),
  )) {
    if (param === undefined) continue;
    const { loadTable } = await import('./load-tables.ts');
    const spec = params[param]!.table!;
    const table = await loadTable(param, spec, readers, from);
    if (table === undefined) standIns[param] = from.params[param]!;
    tables.set(param, table ?? { values: [null], columns: [], sources: {} });
    Object.assign(rowFiles, table?.sources);
    for (const { name, foreach } of readers) {
      const { groupBy } = foreach!;
      if (table !== undefined && groupBy !== undefined)
        groupedTables.set(name, groupRows(table, { module: name, param, groupBy, spec }));
    }
  }
  return {
    tables,
    groupedTables,
    tableOutputs: tableOutputsOf(pipeline, from),
    standIns,
    rowFiles,
  };
}

function tableOutputsOf({ modules }: Pipeline, { params }: TableSources): Tables['tableOutputs'] {
  const readersOf = Map.groupBy(modules, ({ foreach }) =>
    foreach?.source.type === 'need' ? `${foreach.source.module} ${foreach.source.output}` : '',
  );
  const requests = new Map<string, string>();
  for (const { name, files, foreach } of modules)
    for (const { name: output, table } of files.outputs) {
      if (table === undefined) continue;
      const readers = readersOf.get(`${name} ${output}`) ?? [];
      if (foreach !== null && readers.length > 0)
        throw new SkeinError(
          'PIPELINE_INVALID',
          `module ${quote(readers[0]!.name)}: \`foreach\` takes one table, but each item of ${quote(name)} writes its own; join them in another module`,
        );
      const used = usedColumns(readers, table, params);
      requests.set(`${name} ${output}`, JSON.stringify({ ...table, used }));
    }
  return requests;
}

/** Makes each row require the shares that hold its files. */
export function withRowShares(module: ModuleSpec): ModuleSpec {
  const { foreach } = module;
  const shares = submittedRows(module).map(sharesOfRow);
  if (foreach?.source.type !== 'list' || shares.every(({ length }) => length === 0)) return module;
  const ofItems = requiresOfItems(foreach);
  const requiresAt = (at: number): Requires => {
    const own = ofItems?.[at] ?? module.requires;
    const tools = Object.fromEntries(shares[at]!.map((name) => [shareTool(name), '*']));
    return { ...own, tools: { ...own.tools, ...tools } };
  };
  const first = { ...module, requires: requiresAt(0) };
  if (ofItems === undefined && new Set(shares.map(String)).size === 1) return first;
  const source = { ...foreach.source, requires: shares.map((_, at) => requiresAt(at)) };
  return { ...first, foreach: { ...foreach, source } };
}
