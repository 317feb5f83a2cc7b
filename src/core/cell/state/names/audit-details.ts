/** Finds the names and the reason that an audit entry must keep after its target is gone. */
import {
  AUDIT_TEXT_LENGTH_MAX,
  type AuditDetails,
  type Change,
} from '../../../../records/access.ts';
import type { NodeId } from '../../../lib/ids.ts';
import { fitWidth } from '../../../text/phrase.ts';
import type { Command } from '../../spec/types.ts';
import { findRun, findStoredJob } from '../accessors.ts';
import type { CellState } from '../state.ts';
import { decodeValue } from '../../tables/values.ts';

type Targeted = Pick<Change, 'action' | 'target'>;

/**
 * Returns undefined if the change says everything.
 * @param command The write that carries the change. It must not have been applied yet.
 */
export function auditDetails(
  state: CellState,
  change: Change,
  command?: Command,
): AuditDetails | undefined {
  const node = command && nodeOf(command);
  const name = targetName(state, { action: change.action, target: node ?? change.target }) ?? '';
  const wait = command?.type === 'answer' ? command.name : '';
  const reason = (command && reasonOf(command)) ?? '';
  return detailsOf(name, wait, reason);
}

export function detailsOf(name: string, wait = '', reason = ''): AuditDetails | undefined {
  if (name === '' && wait === '' && reason === '') return undefined;
  return { name: fitted(name), wait: fitted(wait), reason: fitted(reason) };
}

/** Returns the name of the pipeline, node or trigger, if the target is an ID that the cell knows. */
export function targetName(state: CellState, change: Targeted): string | undefined {
  const { action, target } = change;
  if (hasRunId(change))
    return findRun(state, target)?.spec.name ?? findStoredJob(state, target)?.lane.template.task;
  if (action.startsWith('nodes.')) return state.nodeNames.get(target as NodeId);
  return action.startsWith('triggers.') ? triggerName(state, target) : undefined;
}

/** Whether the target is the ID of a run. A prefix or `latest` may stand for another run by now. */
export function hasRunId({ action, target }: Targeted): boolean {
  return action.startsWith('runs.') && target.includes('-');
}

function triggerName(state: CellState, id: string): string | undefined {
  const { rows } = state.tables.triggers;
  if (rows.has(id)) return undefined;
  for (const [name, triggers] of rows) if (triggers.some((row) => row.id === id)) return name;
  return undefined;
}

/** Returns the whole ID of a node, of which the request may have given only a part. */
function nodeOf(command: Command): string | undefined {
  if (command.type === 'vouch') return command.node;
  return command.type === 'delete' && command.table === 'nodes' ? command.key : undefined;
}

function reasonOf(command: Command): string | undefined {
  switch (command.type) {
    case 'cancel':
    case 'keep':
    case 'queuePause':
    case 'runPause':
    case 'taskPause':
    case 'cancelJobs':
    case 'cancelRuns':
      return command.reason;
    case 'trigger':
      return command.action === 'pause'
        ? decodeValue('triggerPauses', command.value)?.reason
        : undefined;
    default:
      return undefined;
  }
}

function fitted(text: string): string {
  return fitWidth(text, AUDIT_TEXT_LENGTH_MAX).toWellFormed();
}
