/**
 * The audit log: the latest changes that clients made. It is not a replicated table, because a
 * table keeps a tombstone for every row that it drops. A merge takes the union of both logs.
 */
import {
  change,
  recordedChange,
  type Change,
  type RecordedChange,
} from '../../../records/access.ts';
import { damaged, EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import { AUDIT_ENTRIES_MAX } from '../spec/limits.ts';
import { fitOf } from '../spec/record-check.ts';
import { recordCodecOf } from '../spec/encoding/record-encoding.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';

export interface AuditEntry extends RecordedChange {
  /** The log time at which the change was recorded, in ms. */
  readonly at: number;
}

/**
 * Entries by id, oldest first. Administrative changes have their own limit, so that a flood of runs
 * cannot push them out.
 */
export interface AuditLog {
  readonly admin: Map<string, AuditEntry>;
  readonly other: Map<string, AuditEntry>;
}

const codec = recordCodecOf(recordedChange, 'audit entry');
const isValidEntry: (value: RecordedChange) => boolean = fitOf(recordedChange);
export const isValidChange: (value: Change) => boolean = fitOf(change);

export function emptyAuditLog(): AuditLog {
  return { admin: new Map(), other: new Map() };
}

/** Appends an entry, unless the log already has one with its id. */
export function addAuditEntry(log: AuditLog, entry: AuditEntry): void {
  const entries = entry.isAdmin ? log.admin : log.other;
  if (entries.has(entry.id)) return;
  entries.set(entry.id, entry);
  if (entries.size > AUDIT_ENTRIES_MAX)
    entries.delete(getOrCreate(oldestKeys, entries, () => entries.keys()).next().value!);
}

/** A new iterator would first walk over the places of all deleted entries, once for every job. */
const oldestKeys = new WeakMap<object, Iterator<string, undefined>>();

/** Returns all entries, oldest first. */
export function auditEntries({ admin, other }: AuditLog): AuditEntry[] {
  return [...admin.values(), ...other.values()].sort((a, b) => a.at - b.at);
}

export function mergeAuditLog(log: AuditLog, more: readonly AuditEntry[]): void {
  const all = [...auditEntries(log), ...more].sort((a, b) => a.at - b.at);
  log.admin.clear();
  log.other.clear();
  const seen = new Set<string>();
  for (const entry of all) {
    if (!seen.has(entry.id)) addAuditEntry(log, entry);
    seen.add(entry.id);
  }
}

/** Encodes the log as an optional last field, which is absent if the log is empty. */
export function encodeAuditLog({ admin, other }: AuditLog): EncodedValue[] {
  const entries = [...admin.values(), ...other.values()];
  return entries.length === 0 ? [] : [entries.map((entry) => [entry.at, ...codec.fields(entry)])];
}

/**
 * Reads the field that `encodeAuditLog` wrote.
 * @throws SkeinError LOG_DAMAGED
 */
export function readAuditEntries(outer: EncodedReader): AuditEntry[] {
  return (outer.remaining > 0 ? outer.list() : []).map((item) => {
    const reader = new EncodedReader(item, 'audit entry');
    const at = reader.count();
    const read = codec.read(reader);
    reader.end();
    if (!isValidEntry(read)) throw damaged('an audit entry is invalid');
    return { ...read, at };
  });
}
