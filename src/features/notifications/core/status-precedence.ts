/**
 * Decides which run a commit's status shows when several refs have that commit. Each ref may run
 * other modules, so one's success must not hide another's failure.
 */
import { isPending, type CommitStatus } from '../../../records/automation/commit-status.ts';

/** The latest run of one ref. */
export type PrecedenceFacts = Pick<CommitStatus, 'role' | 'state' | 'runId'>;

/**
 * The first of these is shown. A stranger can propose any commit, so approvals come after all runs.
 * A filter's pass holds for only one base, so it hides nothing.
 */
const PRECEDENCE = [
  'failed',
  'running',
  'succeeded',
  'inconclusive',
  'pendingApproval',
  'endedApproval',
  'unbuilt',
  'filtered',
] as const;
export type Precedence = (typeof PRECEDENCE)[number];

export function precedenceOf({ role, state, runId }: PrecedenceFacts): Precedence {
  if (runId === '') return state === 'succeeded' ? 'filtered' : 'unbuilt';
  if (role === 'approval') return isPending(state) ? 'pendingApproval' : 'endedApproval';
  if (state === 'failed' || state === 'running' || state === 'succeeded') return state;
  return 'inconclusive';
}

/** Sorts the run that is shown to the front. */
export function byPrecedence(a: PrecedenceFacts, b: PrecedenceFacts): number {
  return PRECEDENCE.indexOf(precedenceOf(a)) - PRECEDENCE.indexOf(precedenceOf(b));
}
