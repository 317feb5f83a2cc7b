/**
 * The rows of a table as `foreach` items. A row is a map of its cells, with one more entry for the
 * files that they name. Whatever hashes or compares items therefore also covers those files.
 */
import { isRecord } from '../../../../records/json.ts';
import { filesOfParam } from '../files/files.ts';
import type { FilesRef, Json, ModuleSpec, RunSpec } from '../types.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

/**
 * The entry of a row that maps its file columns to `storedFile`. No column can have this name. In a
 * group, a column that is a list has a map from positions in that list to `storedFile`.
 */
export const ROW_FILES = '(files)';

export interface RowFile {
  readonly column: string;
  /** The position of the file's cell, if the column is a list. */
  readonly position?: number;
  /** The input through which the item receives the file. */
  readonly variable: string;
  /** Undefined if the reference is invalid. */
  readonly ref: FilesRef | undefined;
}

/** Leaves out the file's time, which must not be part of a cache key. */
export function storedFile({ kind, cid, name, size, share }: FilesRef): Json {
  return [kind, cid, name, size, ...(share === undefined ? [] : [share])];
}

export function filesOfRow(row: Json): RowFile[] {
  const files = isRecord(row) ? row[ROW_FILES] : undefined;
  if (!isRecord(files)) return [];
  const found: RowFile[] = [];
  const add = (stored: unknown, cell: Pick<RowFile, 'column' | 'position'>): void => {
    const [kind, cid, name, size, share] = [stored].flat();
    const ref = filesOfParam({ file: { kind, cid, name, size, count: 1, share } }, 'file');
    found.push({ ...cell, variable: `SKEIN_COLUMN_${found.length}`, ref });
  };
  for (const column of Object.keys(files).sort()) {
    const stored = files[column];
    if (isRecord(stored))
      for (const [at, file] of Object.entries(stored)) add(file, { column, position: Number(at) });
    else add(stored, { column });
  }
  return found;
}

export function cellsOf(row: Json): Json {
  if (!isRecord(row)) return row;
  const { [ROW_FILES]: _files, ...cells } = row;
  return cells;
}

/** Returns the shares that hold a row's files. */
export function sharesOfRow(row: Json): string[] {
  return [...new Set(filesOfRow(row).flatMap(({ ref }) => ref?.share?.name ?? []))].sort();
}

/** Returns the rows that a module was submitted with. */
export function submittedRows({ rows, foreach }: ModuleSpec): readonly Json[] {
  return rows !== undefined && foreach?.source.type === 'list' ? foreach.source.values : [];
}

/** Whether a run's rows or their files come from a share, so that a new run must compile them again. */
export function hasShareRows({ modules, params }: Pick<RunSpec, 'modules' | 'params'>): boolean {
  return modules.some(
    (module) =>
      module.rows !== undefined &&
      (filesOfParam(params, module.rows.param)?.share !== undefined ||
        submittedRows(module).some((row) => sharesOfRow(row).length > 0)),
  );
}

const tableParamsBySpec = new WeakMap<RunSpec, readonly string[]>();

/** Returns the table parameters that a run's modules iterate over. */
export function tableParams(spec: RunSpec): readonly string[] {
  return getOrCreate(tableParamsBySpec, spec, () => [
    ...new Set(spec.modules.flatMap(({ rows }) => rows?.param || [])),
  ]);
}

/** Identifies the table of a module within its run. It is '' if there is none. */
function tableOf({ rows, foreach }: ModuleSpec): string {
  if (rows === undefined) return '';
  const source = foreach?.source;
  return source?.type === 'value' ? `${source.module} ${source.output}` : rows.param;
}

export function hasSameTable(one: ModuleSpec, other: ModuleSpec): boolean {
  return tableOf(one) !== '' && tableOf(one) === tableOf(other);
}

const NO_NEEDS: readonly number[] = [];

/**
 * Returns the dependencies over a module's own table parameter, of which each item gets only its own
 * rows. A table that a module wrote has none, because a rebuild may put other rows at its positions.
 */
export function rowNeeds(
  { modules }: Pick<RunSpec, 'modules'>,
  template: number,
): readonly number[] {
  const module = modules[template]!;
  if (!module.rows?.param) return NO_NEEDS;
  return module.needs.filter(
    (need) => hasSameTable(module, modules[need]!) && module.after?.includes(need) !== true,
  );
}

/** Whether a module's condition may read the same row of a dependency. */
export function hasRowCondition(spec: Pick<RunSpec, 'modules'>, template: number): boolean {
  return spec.modules[template]!.condition?.open === true && rowNeeds(spec, template).length > 0;
}

export function usesTables({ rows, files }: ModuleSpec): boolean {
  return rows !== undefined || files?.outputs.some(({ table }) => table !== undefined) === true;
}

/** Checks the file references in a module's rows. Returns the error message, or ''. */
export function rowsProblem(module: ModuleSpec): string {
  const isValid = (row: Json, { column, position, ref }: RowFile): boolean => {
    if (ref === undefined || ref.kind === 'tree') return false;
    if (position === undefined) return true;
    const cells = isRecord(row) ? row[column] : undefined;
    return module.groups !== undefined && Array.isArray(cells) && position in cells;
  };
  const at = submittedRows(module).findIndex((row) =>
    filesOfRow(row).some((file) => !isValid(row, file)),
  );
  return at === -1 ? '' : `module ${module.name}: item ${at} has an invalid file reference`;
}
