/** Records changes in the audit log, for the command `audit` and for new runs. */
import type { Change } from '../../../records/access.ts';
import { supports } from '../spec/level.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import { addAuditEntry, isValidChange } from '../state/audit.ts';
import type { CellState } from '../state/state.ts';

/**
 * Applying the same changes again has no effect, because each has an id. Audit entries alone do not
 * establish a cell: a new node that was only stopped once must still be free to join any cluster.
 */
export function audit(state: CellState, changes: readonly Change[]): Applied {
  if (!supports(state.level, 'access') || !changes.every((change) => isValidChange(change)))
    return rejected('REQUEST_INVALID', 'the audit entries are not valid');
  for (const change of changes) addAuditEntry(state.audit, { ...change, at: state.now });
  state.sharedRevision = state.appliedIndex;
  return { reply: ok, events: [] };
}
