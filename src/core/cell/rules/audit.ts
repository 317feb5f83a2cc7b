/** Records changes in the audit log, for writes, for new runs and for the command `audit`. */
import type { AuditDetails, Change } from '../../../records/access.ts';
import { Hasher } from '../../lib/hash.ts';
import { mutant } from '../../lib/mutants.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import type { Command } from '../spec/types.ts';
import { addAuditEntry, isValidChange } from '../state/audit.ts';
import type { CellState } from '../state/state.ts';
import { auditDetails, detailsOf } from '../state/names/audit-details.ts';

/**
 * Applying the same changes again has no effect, because each has an id. Audit entries alone do not
 * establish a cell: a new node that was only stopped once must still be free to join any cluster.
 */
export function audit(state: CellState, changes: readonly Change[]): Applied {
  if (!changes.every((change) => isValidChange(change)))
    return rejected('REQUEST_INVALID', 'the audit entries are not valid');
  for (const change of changes) addEntry(state, change, auditDetails(state, change));
  state.sharedRevision = state.appliedIndex;
  return { reply: ok, events: [] };
}

/** Records the start of a run of this pipeline, and returns whether the change is valid. */
export function auditStart(state: CellState, change: Change, pipeline: string): boolean {
  if (!isValidChange(change)) return false;
  addEntry(state, change, detailsOf(pipeline));
  state.sharedRevision = state.appliedIndex;
  return true;
}

/** Applies a command, and records the audit entry that it carries unless the command is refused. */
export function applyAudited(state: CellState, command: Command, apply: () => Applied): Applied {
  const change = 'audit' in command ? command.audit : undefined;
  if (change === undefined) return apply();
  if (!isValidChange(change)) return rejected('REQUEST_INVALID', 'the audit entry is not valid');
  const details = auditDetails(state, change, command);
  const applied = apply();
  if (applied.reply.type === 'error' && !mutant(state.hooks, 'refused-write-audited'))
    return applied;
  // A request key that the cell has forgotten makes a second change, which needs its own entry.
  const isTaken = state.audit.admin.has(change.id) || state.audit.other.has(change.id);
  const id = isTaken ? new Hasher().text(state.cellId).number(state.appliedIndex).hex() : change.id;
  addEntry(state, { ...change, id }, details);
  state.sharedRevision = state.appliedIndex;
  return applied;
}

function addEntry(state: CellState, change: Change, details: AuditDetails | undefined): void {
  addAuditEntry(state.audit, { ...change, ...(details && { details }), at: state.now });
}
