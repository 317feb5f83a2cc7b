/** Loads a run and the code of its page at the same time, or shows the summary of an expired run. */
import { useLayoutEffect } from 'preact/hooks';
import type { ApiError } from '../api/api.ts';
import { Link } from '../ui/components.tsx';
import { Empty, Page, PageHeader } from '../ui/layout.tsx';
import { lazy } from '../ui/lazy.tsx';
import { problem, watchRun } from './run-store.ts';

const WHOLE_ID = /-[0-9a-f]{32}$/;

const PagePart = lazy(() => import('./run-page.tsx'));
const ExpiredPart = lazy(() => import('../history/expired-run.tsx'));

export function Run({ id }: { id: string }) {
  // A layout effect starts the request before the first paint, so that loading and painting
  // overlap.
  useLayoutEffect(() => watchRun(id), [id]);
  const error = problem.value;
  if (error !== undefined)
    return (
      <ExpiredPart>
        {({ ExpiredRun }) => (
          <ExpiredRun id={id}>
            <PageHeader title="Run" />
            <NoRun id={id} error={error} />
          </ExpiredRun>
        )}
      </ExpiredPart>
    );
  return (
    <PagePart>
      {({ RunPage }) => (
        <RunPage>
          <Page>
            <PageHeader title="Run" />
            <p class="muted" role="status">
              Loading the run…
            </p>
          </Page>
        </RunPage>
      )}
    </PagePart>
  );
}

function NoRun({ id, error }: { id: string; error: ApiError }) {
  // A prefix can also match several runs, which only the node's message explains.
  const isGone = error.code === 'RUN_NOT_FOUND' && WHOLE_ID.test(id);
  return (
    <Empty
      icon="search"
      title={isGone ? `Run ${id.split('-')[0]} was not found` : 'This run cannot be shown'}
    >
      <p>{isGone ? 'It may have been deleted, or belong to another cluster.' : error.message}</p>
      <Link class="link" to="/runs">
        Show all runs
      </Link>
    </Empty>
  );
}
