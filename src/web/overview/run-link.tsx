/** The name and status of a run in a list. */
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { Link, stateOfRun } from '../ui/components.tsx';
import type { Status } from '../ui/icon.tsx';
import { runTitle } from '../../core/text/run-title.ts';
import type { WaitingGroupJson } from '../../http/views/queue.ts';
import { shownState } from '../../core/text/run-states.ts';

export function RunLink({
  run,
  query = '',
}: {
  run: Pick<RunSummaryJson, 'name' | 'command' | 'shortId'>;
  query?: string;
}) {
  return (
    <Link to={`/runs/${run.shortId}${query}`} class="run-link">
      <b class="clip" dir="auto" title={runTitle(run, Infinity)}>
        {runTitle(run)}
      </b>{' '}
      <span class="id">{run.shortId}</span>
    </Link>
  );
}

export function statusOf(run: RunSummaryJson, wait?: WaitingGroupJson): Status {
  if (shownState(run) === 'paused') return 'paused';
  if (run.approvals !== undefined) return 'approval';
  return wait?.blocked === true ? 'blocked' : stateOfRun(run);
}
