/** Ends the requests to approve a fork's commit that can no longer lead to a build. */
import { cancelRun } from '../../../core/cell/rules/endings/stop-run.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { approvalRunsOf, refOf } from '../../../core/cell/state/trigger-runs.ts';

/** @param ref The ref of one pull request. By default, all requests of the trigger end. */
export function cancelApprovals(
  state: CellState,
  trigger: string,
  reason: 'approvalReplaced' | 'pullRequestClosed' | 'repositoryUnfollowed',
  ref?: string,
): CellEvent[] {
  const events: CellEvent[] = [];
  for (const run of approvalRunsOf(state, trigger))
    if (ref === undefined || refOf(run) === ref)
      cancelRun(state, run, sentence(reason), events, false);
  return events;
}
