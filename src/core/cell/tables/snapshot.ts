/** The encoded form of replicated tables, which snapshots, state hashes and merges share. */
import { isTableName, tableNames, type TableName } from '../../../records/tables.ts';
import { damaged, EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import { runToCompletion, type Slice } from '../../lib/slice.ts';
import { textsOf } from '../spec/encoding/record-encoding.ts';
import { emptyTable, isEmpty, type Row, type Table, type Version } from './table.ts';
import { decodeValue } from './values.ts';

/** Checking a value costs this many `Slice` steps, plus one per LENGTH_PER_STEP characters. */
const VALUE_STEPS = 50;
const LENGTH_PER_STEP = 8;

export type Tables = Readonly<Record<TableName, Table>>;

export function emptyTables(): Tables {
  return Object.fromEntries(tableNames.map((name) => [name, emptyTable()])) as Tables;
}

/**
 * Encodes all tables. Empty ones are omitted, so declaring a new table does not change existing
 * snapshots.
 */
export function encodeTables(tables: Tables): EncodedValue[] {
  return tableNames.flatMap((name) =>
    isEmpty(tables[name]) ? [] : [[name, encodeTable(tables[name])]],
  );
}

export function encodeTable({ rows, tombstones }: Table): EncodedValue {
  return [Array.from(rows, ([key, all]) => [key, all.map(rowPlain)]), [...tombstones]];
}

function rowPlain({ id, at, versions }: Row): EncodedValue {
  return [id, at, versions.map((one) => [one.id, one.count, one.value, one.replaced])];
}

/** @throws SkeinError LOG_DAMAGED */
export function readTables(list: readonly EncodedValue[]): Tables {
  return runToCompletion((slice) => readTablesInSlices(list, slice));
}

/** @throws SkeinError LOG_DAMAGED, in any slice. */
export function* readTablesInSlices(
  list: readonly EncodedValue[],
  slice: Slice,
): Generator<undefined, Tables> {
  const tables = { ...emptyTables() };
  for (const item of list) {
    const reader = new EncodedReader(item, 'table');
    const name = reader.text();
    if (!isTableName(name)) throw damaged(`unknown table ${name}`);
    tables[name] = yield* readTableInSlices(name, reader.list(), slice);
    reader.end();
  }
  return tables;
}

/** @throws SkeinError LOG_DAMAGED */
export function readTable(name: TableName, plain: readonly EncodedValue[]): Table {
  return runToCompletion((slice) => readTableInSlices(name, plain, slice));
}

function* readTableInSlices(
  name: TableName,
  plain: readonly EncodedValue[],
  slice: Slice,
): Generator<undefined, Table> {
  const reader = new EncodedReader(plain, `table ${name}`);
  const rows = new Map<string, readonly Row[]>();
  for (const item of reader.list()) {
    const entry = new EncodedReader(item, `key in ${name}`);
    const key = entry.text();
    const all = entry.list().map((row) => readRow(name, new EncodedReader(row, `row in ${name}`)));
    if (all.length === 0) throw damaged(`a key in ${name} has no row`);
    rows.set(key, all);
    for (const { versions } of all)
      for (const { value } of versions)
        if (slice.spent(VALUE_STEPS + value.length / LENGTH_PER_STEP)) yield undefined;
  }
  const tombstones = new Set(textsOf(reader.list()));
  reader.end();
  return { rows, tombstones };
}

function readRow(name: TableName, reader: EncodedReader): Row {
  const id = reader.text();
  const at = reader.count();
  const [current, ...conflicts] = reader.list().map((version) => readVersion(name, version));
  reader.end();
  if (current === undefined) throw damaged(`a row in ${name} has no value`);
  return { id, at, versions: [current, ...conflicts] };
}

function readVersion(name: TableName, plain: EncodedValue): Version {
  const reader = new EncodedReader(plain, `version in ${name}`);
  const version = {
    id: reader.text(),
    count: reader.count(),
    value: reader.text(),
    replaced: textsOf(reader.list()),
  };
  reader.end();
  if (decodeValue(name, version.value) === undefined) throw damaged(`invalid value in ${name}`);
  return version;
}
