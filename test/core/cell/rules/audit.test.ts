/** Tests the bounds and the merge rule of the audit log. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { AUDIT_ENTRIES_MAX } from '../../../../src/core/cell/spec/limits.ts';
import {
  addAuditEntry,
  auditEntries,
  emptyAuditLog,
  encodeAuditLog,
  mergeAuditLog,
  readAuditEntries,
  type AuditEntry,
} from '../../../../src/core/cell/state/audit.ts';
import { EncodedReader } from '../../../../src/core/lib/encoded-value.ts';

function entry(at: number, isAdmin = false): AuditEntry {
  const by = { name: 'ci', address: 'local', node: 'anser' };
  return { id: String(at), at, by, action: 'runs.submit', target: '', isAdmin };
}

test('a full audit log evicts the oldest run entries and keeps administrative entries', () => {
  const log = emptyAuditLog();
  addAuditEntry(log, entry(0, true));
  for (let at = 1; at <= AUDIT_ENTRIES_MAX + 2; at++) addAuditEntry(log, entry(at));
  const times = auditEntries(log).map(({ at }) => at);
  assert.equal(times.length, AUDIT_ENTRIES_MAX + 1);
  assert.deepEqual(times.slice(0, 2), [0, 3]);
});

test('a merge keeps the newest entries of both audit logs without duplicates', () => {
  const log = emptyAuditLog();
  for (let at = 1; at <= AUDIT_ENTRIES_MAX; at++) addAuditEntry(log, entry(2 * at));
  const other = [entry(1), entry(4), entry(7)];
  mergeAuditLog(log, other);
  mergeAuditLog(log, other);
  const times = auditEntries(log).map(({ at }) => at);
  assert.equal(times.length, AUDIT_ENTRIES_MAX);
  assert.deepEqual(times.slice(0, 4), [4, 6, 7, 8]);
});

test('snapshots and merges keep the details of an entry', () => {
  const log = emptyAuditLog();
  const entries = [entry(1), { ...entry(2), details: { name: 'sales', wait: '', reason: 'late' } }];
  mergeAuditLog(log, entries);
  assert.deepEqual(readAuditEntries(new EncodedReader(encodeAuditLog(log), 'log')), entries);
});
