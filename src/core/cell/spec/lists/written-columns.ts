/** Finds how the columns of a table that a module writes are declared. */
import { tryOr } from '../../../../errors.ts';
import { filesOf } from '../files/files.ts';
import type { ModuleSpec, RunSpec } from '../types.ts';
import { rowsName } from '../../../lib/value-types.ts';

/** The type of each declared column, by its name. */
export type ColumnTypes = Readonly<Record<string, string>>;

/** Returns undefined unless `reader` iterates over a table that a module writes. */
export function writtenColumns({ modules }: RunSpec, reader: ModuleSpec): ColumnTypes | undefined {
  const source = reader.foreach?.source;
  if (reader.rows === undefined || source?.type !== 'value') return undefined;
  const { outputs } = filesOf(modules[source.module]!);
  const table = outputs.find(({ name }) => rowsName(name) === source.output)?.table;
  // A client may submit any text as the declaration.
  return table === undefined ? undefined : tryOr(() => typesIn(table), undefined);
}

function typesIn(table: string): ColumnTypes {
  const { columns } = JSON.parse(table) as { columns: Record<string, { type: string }> };
  return Object.fromEntries(Object.entries(columns).map(([name, { type }]) => [name, type]));
}
