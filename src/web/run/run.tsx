/** Loads a run and the code of its page at the same time, or shows the summary of an expired run. */
import { useLayoutEffect } from 'preact/hooks';
import { Link } from '../ui/components.tsx';
import { Empty, Page, PageHeader } from '../ui/layout.tsx';
import { lazy } from '../ui/lazy.tsx';
import { problem, watchRun } from './run-store.ts';

const PagePart = lazy(() => import('./run-page.tsx'));
const ExpiredPart = lazy(() => import('../history/expired-run.tsx'));

export function Run({ id }: { id: string }) {
  // A layout effect starts the request before the first paint, so that loading and painting
  // overlap.
  useLayoutEffect(() => watchRun(id), [id]);
  if (problem.value !== '')
    return (
      <ExpiredPart>
        {({ ExpiredRun }) => (
          <ExpiredRun id={id}>
            <PageHeader title="Run" />
            <Empty icon="search" title={problem.value}>
              <Link class="link" to="/runs">
                Show all runs
              </Link>
            </Empty>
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
