/** The filters and the table for summaries of runs, which include expired runs. */
import { groupedCount } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import type { HistoryJson, HistoryRunJson } from '../../http/views/history.ts';
import type { ComponentChildren } from 'preact';
import { now } from '../api/cluster.ts';
import type { Loaded } from '../api/use-query.ts';
import { commitText, elapsedMs, failureText } from '../overview/run-facts.ts';
import { Pager, StartedBy } from '../overview/run-table-parts.tsx';
import { query } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { Link, Params, stateOfRun } from '../ui/components.tsx';
import { dayAndTime } from '../ui/day-and-time.ts';
import { Choice, periods, SearchField, setFilter } from '../ui/filters.tsx';
import { when } from '../ui/format.ts';
import { statuses, StatusIcon } from '../ui/icon.tsx';
import { Banner, Card, Empty } from '../ui/layout.tsx';
import { isFiltered, noFilter } from './use-history.ts';

const PARAMS_SHOWN = 2;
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
      ? `No summary was stored for ${period}.`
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
  return (
    <Card>
      <div class="scroll">
        <table class="table" aria-label="Runs">
          <thead>
            <tr>
              <th>Status</th>
              <th>Run</th>
              <th>Parameters</th>
              <th>Trigger</th>
              <th class="num">Started</th>
              <th class="num">Duration</th>
            </tr>
          </thead>
          <tbody>
            {runs.map((run) => (
              <Row key={run.runId} run={run} hasName={hasNames} />
            ))}
          </tbody>
        </table>
      </div>
      <footer class="card-foot">
        {groupedCount(runs.length, 'run')}
        {(nextCursor !== null || query('cursor') !== '') && <Pager nextCursor={nextCursor} />}
      </footer>
    </Card>
  );
}

function Row({ run, hasName }: { run: HistoryRunJson; hasName: boolean }) {
  const state = stateOfRun(run);
  const cause = run.failure ? failureText(run.failure) : run.reason;
  return (
    <tr>
      <td class="of-status">
        <span class="row">
          <StatusIcon state={state} label="" />
          <span>{statuses[state][2]}</span>
        </span>
      </td>
      <td class="of-name">
        <span class="row">
          <Link to={`/runs/${run.runId}`} class="run-link">
            <b class="clip" dir="auto">
              {hasName ? run.name : run.shortId}
            </b>{' '}
            {hasName && <span class="id">{run.shortId}</span>}
          </Link>
          <bdi class="muted small clip">{run.file ?? commitText(run)}</bdi>
          {!run.hasDetails && (
            <span class="tag" title="Its logs and artifacts have been deleted">
              Expired
            </span>
          )}
        </span>
        {cause !== '' && cause !== run.phase && (
          <span class={`sub clip ${run.phase === 'failed' ? 'toned bad' : ''}`} title={cause}>
            {cause}
          </span>
        )}
      </td>
      <td class="of-params">
        <Params params={run.params} max={PARAMS_SHOWN} />
      </td>
      <td class="of-trigger">
        <StartedBy run={run} />
      </td>
      <td class="num of-start">{dayAndTime(run.submittedAt, now.peek())}</td>
      <td class="num of-duration">
        {shortDuration(elapsedMs(run, run.finishedAt === null ? now.value : 0))}
      </td>
    </tr>
  );
}
