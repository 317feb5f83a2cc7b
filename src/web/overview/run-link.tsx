/** The name and status of a run in a list. */
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { Link, stateOfRun } from '../ui/components.tsx';
import type { Status } from '../ui/icon.tsx';

export function RunLink({
  run: { name, shortId },
  query = '',
}: {
  run: Pick<RunSummaryJson, 'name' | 'shortId'>;
  query?: string;
}) {
  return (
    <Link to={`/runs/${shortId}${query}`} class="run-link">
      <b class="clip" dir="auto" title={name}>
        {name}
      </b>{' '}
      <span class="id">{shortId}</span>
    </Link>
  );
}

export function statusOf(run: RunSummaryJson): Status {
  return run.approvals === undefined ? stateOfRun(run) : 'approval';
}
