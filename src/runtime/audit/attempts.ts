/**
 * An action that is not a write to the log has two audit entries: one before it starts, and one for
 * its outcome. Both are ordinary entries, which only their IDs connect, so they can arrive in any
 * order and in different cells.
 */
import type { AuditEntry } from '../../core/cell/state/audit.ts';
import type { Change } from '../../records/access.ts';

/**
 * Returns the entry for the start or the failure of an action.
 * @param change The entry for its success.
 * @param attempt Distinguishes the copies of a resent request. It contains no slash.
 */
export function attemptEntry(change: Change, attempt: string, stage: 'started' | 'failed'): Change {
  return { ...change, id: `${change.id}/${attempt}/${stage}`, action: `${change.action}.${stage}` };
}

/** Omits each start that has an outcome, and each failure of a request that has also succeeded. */
export function withoutSuperseded(entries: readonly AuditEntry[]): AuditEntry[] {
  const ids = new Set(entries.map(({ id }) => id));
  return entries.filter(({ id }) => {
    const [request = '', attempt, stage] = id.split('/');
    if (stage === undefined) return true;
    return !ids.has(request) && (stage === 'failed' || !ids.has(`${request}/${attempt}/failed`));
  });
}
