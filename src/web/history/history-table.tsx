/** The filters and the table for summaries of runs, which include expired runs. */
import { groupedCount } from '../../core/text/count.ts';
import type { HistoryJson, HistoryRunJson } from '../../features/history/http/views.ts';
import type { ComponentChildren } from 'preact';
import { now } from '../api/cluster.ts';
import type { Loaded } from '../api/use-query.ts';
import { commitText, failureText } from '../overview/run-facts.ts';
import { isFiltered, noFilter, Pager, RunRow, RunTable } from '../overview/run-table-parts.tsx';
import { query } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { Link, stateOfRun } from '../ui/components.tsx';
import { Choice, periods, SearchField, setFilter } from '../ui/filters.tsx';
import { when } from '../ui/format.ts';
import { statuses } from '../ui/icon.tsx';
import { Banner, Card, Empty } from '../ui/layout.tsx';
import { userParams } from '../../core/text/generated-runs.ts';
import { runTitle } from '../../core/text/run-title.ts';
import { changesOf, runBefore } from './run-changes.ts';
import { useRunHistory } from './use-history.ts';

const results = (['succeeded', 'failed', 'cancelled'] as const).map(
  (phase) => [phase, [statuses[phase][2]]] as const,
);

/** `children` are further filters. */
export function HistoryFilters({ children }: { children?: ComponentChildren }) {
  return (
    <div class="row wrap history-filters" role="group" aria-label="Run filters">
      <SearchField label="Search runs" hint="Branch, commit, ID, parameter, error" />
      {children}
      <Choice name="phase" label="Status" any="Any status" options={results} />
      <Choice name="since" label="Time range" any="Any time" options={[...periods]} />
    </div>
  );
}

/** Warns if the summaries on the page are out of date or incomplete. */
export function HistoryWarnings({ history: { value, error } }: { history: Loaded<HistoryJson> }) {
  if (value === undefined) return null;
  const gaps = value.gaps.map(({ cause, from, to, runs }) => {
    const period = `${groupedCount(runs, 'run')} between ${when(from, now.peek())} and ${when(to, now.peek())}`;
    return cause === 'dropped'
      ? `A limit forced out the summaries of ${period}.`
      : `No reachable node has the summaries of ${period}.`;
  });
  return (
    <>
      {error !== '' && (
        <Banner state="warning" title="These runs may be out of date">
          {error}
        </Banner>
      )}
      {gaps.length > 0 && (
        <Banner state="warning" title="Runs may be missing">
          {gaps.join(' ')}
        </Banner>
      )}
    </>
  );
}

/** Stands in for a page of summaries that is not loaded or is empty. */
export function NoRuns({ history: { value, error } }: { history: Loaded<HistoryJson> }) {
  if (value === undefined && error === '') return <p aria-busy="true" />;
  const title = isFiltered() ? 'No matching runs' : 'No runs yet';
  return (
    <Card>
      <Empty
        icon={value ? 'search' : 'warning'}
        title={value ? title : 'The runs could not be loaded'}
      >
        {value === undefined && <p>{error}</p>}
        {isFiltered() && <Button onClick={() => setFilter(noFilter)}>Clear filters</Button>}
      </Empty>
    </Card>
  );
}

/** @param hasNames Whether the runs can belong to different pipelines. */
export function HistoryTable({
  page,
  hasNames = false,
}: {
  page: HistoryJson;
  hasNames?: boolean;
}) {
  const { runs, nextCursor } = page;
  // The last row is compared with the first one of the next page.
  const next = useRunHistory(
    nextCursor !== null && {
      ...(!hasNames && { pipeline: runs[0]!.name }),
      cursor: nextCursor,
      limit: 1,
    },
    { everyMs: 0 },
  );
  const all = [...runs, ...(next.value?.runs ?? [])];
  return (
    <Card>
      <RunTable>
        {runs.map((run, at) => (
          <Row
            key={run.runId}
            run={run}
            before={runBefore(run, all.slice(at + 1))}
            hasName={hasNames}
          />
        ))}
      </RunTable>
      <footer class="card-foot">
        {groupedCount(runs.length, 'run')}
        {(nextCursor !== null || query('cursor') !== '') && <Pager nextCursor={nextCursor} />}
      </footer>
    </Card>
  );
}

function Row({
  run,
  before,
  hasName,
}: {
  run: HistoryRunJson;
  before: HistoryRunJson | undefined;
  hasName: boolean;
}) {
  const cause = run.failure ? failureText(run.failure) : run.reason;
  const hasTitle = hasName || run.command !== undefined;
  return (
    <RunRow
      run={run}
      state={stateOfRun(run)}
      note={cause}
      params={userParams(run)}
      changes={before && changesOf(run, before)}
      paramsTitle={before && `Compared with run ${before.shortId}`}
    >
      <Link to={`/runs/${run.runId}`} class="run-link">
        <b class="clip" dir="auto">
          {hasTitle ? runTitle(run) : run.shortId}
        </b>{' '}
        {hasTitle && <span class="id">{run.shortId}</span>}
      </Link>
      <bdi class="muted small clip">{run.file ?? commitText(run)}</bdi>
      {!run.hasDetails && (
        <span class="tag" title="Its logs and artifacts have been deleted">
          Expired
        </span>
      )}
    </RunRow>
  );
}
