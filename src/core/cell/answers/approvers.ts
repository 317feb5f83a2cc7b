/** Decides who may answer a wait: the approvers that it names, within the scope of their tokens. */
import type { Answer } from '../../../records/automation/wait.ts';
import { mutant } from '../../lib/mutants.ts';
import { moduleName } from '../state/accessors.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state/state.ts';
import { tokenValueOf } from '../tokens/rows.ts';
import { waitOf } from '../waits/status.ts';

/** Returns why the sender of an answer may not give it, or ''. */
export function whyUnauthorised(state: CellState, module: ModuleRecord, given: Answer): string {
  return tokenProblem(state, module.run, given) || approverProblem(state, module, given);
}

/** The node that accepted the token may have had an older state, so the token is checked again. */
function tokenProblem({ tables }: CellState, run: RunRecord, { by, token, verb }: Answer): string {
  if (token === undefined) return '';
  const row = tables.tokens.rows.get(by)?.find(({ id }) => id === token.id);
  if (row === undefined) return `the token ${by} was revoked`;
  const scope = tokenValueOf(row).limits?.scope;
  if (scope === undefined) return '';
  if (verb === 'signal') return `the token ${by} may not send events`;
  const trigger = run.spec.trigger?.name;
  if (trigger === undefined || !scope.approve.includes(trigger)) {
    const origin = trigger === undefined ? 'no trigger' : `the trigger ${trigger}`;
    return `run ${run.shortId} belongs to ${origin}, and the token ${by} may answer only the approvals of: ${scope.approve.join(', ') || 'none'}`;
  }
  return (tables.triggers.rows.get(trigger)?.length ?? 0) > 1
    ? `a merge has left several triggers named ${trigger}, so the token ${by} applies to none of them until only one remains`
    : '';
}

function approverProblem(state: CellState, module: ModuleRecord, { by, token }: Answer): string {
  const { approvers } = waitOf(module)!;
  if (approvers === undefined) return '';
  if (!approvers.includes(by))
    return `${by} may not answer ${moduleName(module)} of run ${module.run.shortId}; its approvers: ${approvers.join(', ')}`;
  // The name of a node's owner contains `@`, which the name of a token cannot.
  if (by.includes('@')) return '';
  // The reply is stored with its write ID, so 0.7.0 and this version must word it alike.
  if (token === undefined)
    return `only the token ${by} can answer in that name, through a node of protocol level 6 or higher`;
  const isAmbiguous = state.tables.tokens.rows.get(by)!.length > 1;
  return isAmbiguous && !mutant(state.hooks, 'ambiguous-approver-accepted')
    ? `a merge has left several tokens named ${by}, so none of them counts as an approver; revoke the others with \`skein token revoke ${by} --id ID\``
    : '';
}
