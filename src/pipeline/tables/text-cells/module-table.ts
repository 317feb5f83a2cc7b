/** What the compiler knows about the table that a module iterates over. */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { isRecord } from '../../../records/json.ts';
import type { CompileContext } from '../../fields/module/field.ts';
import { tableParam } from '../../fields/module/items/foreach.ts';
import type { PipelineModule } from '../../model.ts';
import type { TableColumn, TableSpec } from '../../params/table-spec.ts';
import type { LoadedTable } from '../load-tables.ts';
import { columnKey } from '../read/columns.ts';

export interface ModuleTable {
  /** The names of the columns. There are none if the table does not exist yet. */
  readonly columns: readonly string[];
  readonly rows: LoadedTable['values'];
  /** Returns undefined for an undeclared column. */
  readonly typeOfColumn: (column: string) => TableColumn['type'] | undefined;
  /** Returns the distinct texts that are not empty, or undefined if the table does not exist yet. */
  readonly textsOf: (column: string) => readonly string[] | undefined;
}

/**
 * Returns undefined if the module does not iterate over a table.
 * @param supplied The parameters that a trigger will supply for each run.
 */
export function moduleTable(
  { foreach }: PipelineModule,
  { paramSpecs, tables, tableOutputs }: CompileContext,
  supplied: readonly string[] = [],
): ModuleTable | undefined {
  const param = tableParam(foreach, paramSpecs);
  if (param !== undefined) {
    const rows = supplied.includes(param) ? undefined : tables.get(param);
    return described(paramSpecs[param]!.table!, rows);
  }
  if (foreach?.source.type !== 'need') return undefined;
  const request = tableOutputs.get(`${foreach.source.module} ${foreach.source.output}`);
  return request === undefined ? undefined : described(JSON.parse(request) as TableSpec);
}

type Rows = Pick<LoadedTable, 'columns' | 'values'>;

function described({ columns }: TableSpec, rows?: Rows): ModuleTable {
  const types = new Map(Object.entries(columns).map(([name, { type }]) => [columnKey(name), type]));
  const texts = new Map<string, readonly string[]>();
  return {
    columns: rows?.columns ?? [],
    rows: rows?.values ?? [],
    typeOfColumn: (column) => types.get(columnKey(column)),
    textsOf: (column) => rows && getOrCreate(texts, column, () => distinctTexts(rows, column)),
  };
}

function distinctTexts({ columns, values }: Rows, column: string): string[] {
  const name = columns.find((each) => columnKey(each) === columnKey(column)) ?? column;
  const texts = new Set<string>();
  for (const row of values) {
    const cell = isRecord(row) ? row[name] : undefined;
    if (typeof cell === 'string' && cell !== '') texts.add(cell);
  }
  return [...texts];
}
