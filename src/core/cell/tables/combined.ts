/**
 * Rows whose copies are combined instead of one winning. The row's ID is its key, and a version's ID
 * is the hash of its value. A merge therefore leaves differing copies as conflicting versions, which
 * the table's owner combines within the same log entry.
 */
import type { TableName } from '../../../records/tables.ts';
import { Hasher } from '../../lib/hash.ts';
import type { LogIndex } from '../../lib/ids.ts';
import type { Tables } from './snapshot.ts';
import type { Version } from './table.ts';
import { decodeValue, encodeValue, type ValueOf } from './values.ts';

/** The part of a cell's state that holds its tables. */
export interface TableState {
  readonly tables: Tables;
  readonly appliedIndex: LogIndex;
  sharedRevision: LogIndex;
}

/** Most versions are replaced before a snapshot or a merge needs their text, so it is made then. */
class CombinedVersion<Name extends TableName> implements Version {
  readonly count = 1;
  readonly replaced = [];
  readonly table: Name;
  readonly combined: ValueOf<Name>;
  #value: string | undefined;
  #id: string | undefined;

  constructor(table: Name, combined: ValueOf<Name>) {
    this.table = table;
    this.combined = combined;
  }

  get value(): string {
    return (this.#value ??= encodeValue(this.table, this.combined));
  }

  get id(): string {
    return (this.#id ??= new Hasher().text(this.value).hex());
  }
}

const decoded = new WeakMap<Version, unknown>();

/** Returns the values of a row. There are several only during a merge. */
export function copiesAt<Name extends TableName>(
  { tables }: Pick<TableState, 'tables'>,
  table: Name,
  key: string,
): ValueOf<Name>[] {
  return (tables[table].rows.get(key)?.[0]?.versions ?? []).map((version) => {
    if (version instanceof CombinedVersion) return version.combined as ValueOf<Name>;
    if (!decoded.has(version)) decoded.set(version, decodeValue(table, version.value));
    return decoded.get(version) as ValueOf<Name>;
  });
}

export function storeCombined<Name extends TableName>(
  state: TableState,
  table: Name,
  key: string,
  combined: ValueOf<Name>,
): void {
  const version = new CombinedVersion(table, combined);
  state.tables[table].rows.set(key, [{ id: key, at: 0, versions: [version] }]);
  state.sharedRevision = state.appliedIndex;
}
