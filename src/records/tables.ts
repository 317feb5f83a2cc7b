/**
 * Declares the replicated tables: cluster-wide state that survives snapshots, takeovers and merges
 * (`core/cell/tables`). A new kind of cluster-wide object is one entry in `tables`.
 */
import { struct, text, type StructShape } from './shape.ts';

export interface TableDefinition {
  /**
   * Decides what a second write to the same key does. For an `object` it edits the row. For a
   * `flag` it replaces the row with a new one that keeps the first value, so that a concurrent
   * deletion of the old row does not undo the write.
   */
  readonly kind: 'flag' | 'object';
  /** Describes the key, for messages and the API reference. */
  readonly key: string;
  readonly value: StructShape;
  /** Writes beyond this many keys are refused. A merge may exceed it, because it never drops rows. */
  readonly keysMax: number;
}

/** Maximum length of the reason for a pause, in characters. */
const PAUSE_REASON_LENGTH_MAX = 240;
/** Maximum number of nodes that can be drained at the same time. */
export const DRAINED_NODES_MAX = 10_000;

/** The only key of a table that holds one pause. */
export const PAUSE_KEY = 'queue';

export const tables = {
  drains: { kind: 'flag', key: 'node id', value: struct({}), keysMax: DRAINED_NODES_MAX },
  pauses: {
    kind: 'flag',
    key: `the word "${PAUSE_KEY}"`,
    value: struct({ reason: text(PAUSE_REASON_LENGTH_MAX) }),
    keysMax: 1,
  },
} as const satisfies Readonly<Record<string, TableDefinition>>;

export type TableName = keyof typeof tables;

export const tableNames = Object.keys(tables) as readonly TableName[];

export function isTableName(name: string): name is TableName {
  return Object.hasOwn(tables, name);
}
