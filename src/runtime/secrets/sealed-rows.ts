/** Finds the encrypted text in all replicated tables, by the key that it is sealed with. */
import type { CellState } from '../../core/cell/state/state.ts';
import type { Row, Version } from '../../core/cell/tables/table.ts';
import { decodeValue, encodeValue } from '../../core/cell/tables/values.ts';
import type { Sealer } from '../../ports/sealer.ts';
import { tableNames, tables, type TableDefinition, type TableName } from '../../records/tables.ts';
import { keyIdOf, openText, resealText } from './sealed-text.ts';

/** The total length of the values in one answer to the query `sealedWith`. */
const BATCH_LENGTH_MAX = 256 * 1024;

/** One version of a row that contains encrypted text. */
export interface SealedRow {
  readonly table: TableName;
  readonly key: string;
  /** The encoded value. */
  readonly value: string;
}

function sealedFieldsOf(table: TableName): readonly string[] {
  const { sealedFields = [] }: TableDefinition = tables[table];
  return sealedFields;
}

/** Returns the sealed fields of a value that are not empty, with their text. */
function sealedTextsOf(table: TableName, fields: object): [string, string][] {
  return Object.entries(fields).filter(
    (entry): entry is [string, string] =>
      sealedFieldsOf(table).includes(entry[0]) && typeof entry[1] === 'string' && entry[1] !== '',
  );
}

const keyIdsByVersion = new WeakMap<Version, readonly string[]>();

function keyIdsOf(table: TableName, version: Version): readonly string[] {
  const ids =
    keyIdsByVersion.get(version) ??
    sealedTextsOf(table, decodeValue(table, version.value)!).map(([, text]) => keyIdOf(text));
  keyIdsByVersion.set(version, ids);
  return ids;
}

function* sealedVersions(state: CellState): Generator<[TableName, string, Version]> {
  for (const table of tableNames.filter((name) => sealedFieldsOf(name).length > 0))
    for (const [key, rows] of state.tables[table].rows)
      for (const { versions } of rows) for (const version of versions) yield [table, key, version];
}

/** Returns the fingerprints of the keys that are needed to read the state's encrypted text. */
export function keyIdsInUse(state: CellState): string[] {
  const all = [...sealedVersions(state)].flatMap(([table, , version]) => keyIdsOf(table, version));
  return [...new Set(all)].sort();
}

/** Returns the names of the secrets whose current value is encrypted with a key that this node lacks. */
export function unreadableSecrets(state: CellState, sealer: Sealer): string[] {
  const held = new Set([sealer.keyId(), ...sealer.earlierKeyIds()]);
  // The sealer also has the key of a pending rotation, which only an attempt reveals.
  const isUnreadable = (key: string, { versions: [version] }: Row): boolean =>
    keyIdsOf('secrets', version).some((id) => !held.has(id)) &&
    openText(sealer, { table: 'secrets', key }, decodeValue('secrets', version.value)!.sealed) ===
      undefined;
  return [...state.tables.secrets.rows].flatMap(([name, rows]) =>
    rows.some((row) => isUnreadable(name, row)) ? [name] : [],
  );
}

/**
 * Answers the query `sealedWith` with the first batch of rows.
 * @param keyIds A list of fingerprints.
 */
export function sealedWith(state: CellState, keyIds: readonly string[]): SealedRow[] {
  const wanted = new Set(keyIds);
  const found: SealedRow[] = [];
  let length = 0;
  for (const [table, key, version] of sealedVersions(state)) {
    if (!keyIdsOf(table, version).some((id) => wanted.has(id))) continue;
    found.push({ table, key, value: version.value });
    length += version.value.length;
    if (length > BATCH_LENGTH_MAX) break;
  }
  return found;
}

/** Returns the row's value with the text of this node's earlier keys sealed with its current key. */
export function resealedValue(sealer: Sealer, row: SealedRow): string {
  const fields = decodeValue(row.table, row.value);
  if (fields === undefined) return row.value;
  const resealed = sealedTextsOf(row.table, fields)
    .filter(([, text]) => sealer.earlierKeyIds().includes(keyIdOf(text)))
    .map(([name, text]) => [name, resealText(sealer, row, text) ?? text] as const);
  return encodeValue(row.table, { ...fields, ...Object.fromEntries(resealed) });
}
