/**
 * Validates client reads and writes of replicated tables against the declarations in
 * `records/tables.ts`.
 */
import * as z from 'zod';
import { NAME_LENGTH_MAX, ROW_VALUE_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import { encodeValue } from '../../core/cell/tables/values.ts';
import { SkeinError } from '../../errors.ts';
import { schemaOf } from '../../records/json-schema.ts';
import { isTableName, publicTableNames, tables, type TableName } from '../../records/tables.ts';

export function valueSchema(table: TableName): z.ZodType {
  return schemaOf(tables[table].value, z.json());
}

/**
 * Validates the name of a table that clients may use.
 * @throws SkeinError REQUEST_INVALID
 */
export function checkedTable(table: string): TableName {
  if (isTableName(table) && publicTableNames.includes(table)) return table;
  throw new SkeinError(
    'REQUEST_INVALID',
    `there is no table ${JSON.stringify(table.slice(0, 100))}; tables: ${publicTableNames.join(', ')}`,
    { status: 404 },
  );
}

/**
 * Validates the key and ID of a row.
 * @throws SkeinError REQUEST_INVALID
 */
export function checkRowAddress(table: TableName, key: string, row: string): void {
  const fits = (text: string): boolean => text.length <= NAME_LENGTH_MAX && text.isWellFormed();
  if (key !== '' && fits(key) && fits(row)) return;
  throw new SkeinError(
    'REQUEST_INVALID',
    `a key in ${table} (${tables[table].key}) and a row id must have 1 to ${NAME_LENGTH_MAX} characters`,
  );
}

/**
 * Validates a row's value against its table's schema, and encodes it.
 * @throws SkeinError REQUEST_INVALID, REQUEST_TOO_LARGE
 */
export function encodedValue(table: TableName, value: unknown): string {
  const result = valueSchema(table).safeParse(value);
  if (!result.success) {
    const { path, message } = result.error.issues[0]!;
    const place = ['value', ...path.map(String)].join('.');
    throw new SkeinError('REQUEST_INVALID', `invalid row for ${table}: ${place}: ${message}`, {
      hint: 'GET /api/v1/tables shows the schema of each table.',
    });
  }
  const text = encodeValue(table, result.data as never);
  if (text.length <= ROW_VALUE_LENGTH_MAX) return text;
  throw new SkeinError(
    'REQUEST_TOO_LARGE',
    `the value has ${text.length} characters; at most ${ROW_VALUE_LENGTH_MAX} are allowed`,
  );
}
