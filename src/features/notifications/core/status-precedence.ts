/**
 * Decides which run a commit's status shows when several refs have that commit. Each ref may run
 * other modules, so one's success must not hide another's failure.
 */
import { isPending, type CommitStatus } from '../../../records/automation/commit-status.ts';

/** The role and the state of the latest run of one ref. */
export type PrecedenceFacts = Pick<CommitStatus, 'role' | 'state'>;

/** The first of these is shown. A stranger can propose any commit, so approvals come last. */
const PRECEDENCE = [
  'failed',
  'running',
  'succeeded',
  'inconclusive',
  'pendingApproval',
  'endedApproval',
] as const;
export type Precedence = (typeof PRECEDENCE)[number];

export function precedenceOf({ role, state }: PrecedenceFacts): Precedence {
  if (role === 'approval') return isPending(state) ? 'pendingApproval' : 'endedApproval';
  if (state === 'failed' || state === 'running' || state === 'succeeded') return state;
  return 'inconclusive';
}

/** Sorts the run that is shown to the front. */
export function byPrecedence(a: PrecedenceFacts, b: PrecedenceFacts): number {
  return PRECEDENCE.indexOf(precedenceOf(a)) - PRECEDENCE.indexOf(precedenceOf(b));
}
