/** The Overview page: problems and approvals first, then runs, schedules and nodes. */
import { roughDuration, shortDuration } from '../../core/text/duration.ts';
import type { RunListJson } from '../../http/views/run-lists.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { now, runs, status } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { HealthBanner } from '../shell/health-banner.tsx';
import { Button } from '../ui/button.tsx';
import { hasScope } from '../api/viewer.ts';
import { Link, stateOfRun } from '../ui/components.tsx';
import { when } from '../ui/format.ts';
import { statuses, StatusIcon } from '../ui/icon.tsx';
import { Card, Page, PageHeader } from '../ui/layout.tsx';
import { lazy } from '../ui/lazy.tsx';
import { Approvals } from './approvals.tsx';
import { NeedsAttention } from './attention.tsx';
import { DAY_MS, Figures } from './figures.tsx';
import { InProgress } from './in-progress.tsx';
import { NodeActivity } from './node-activity.tsx';
import {
  causeOf,
  elapsedMs,
  failuresSinceSuccess,
  mergedRuns,
  needsOfflineNode,
} from './run-facts.ts';
import { RunLink } from './run-link.tsx';
import { useRunList } from './use-run-list.tsx';

const FINISHED_SHOWN = 6;
const UPCOMING_SHOWN = 4;
const POLL_MS = 5000;
/** The overview loads at most this many of the last day's runs, and as many runs in progress. */
const RUNS_LOADED = 300;

const WelcomePart = lazy(() => import('./welcome.tsx'));

export function Overview() {
  const newest = runs.value;
  const waits = useQuery('queue/explain', {}, { everyMs: POLL_MS }).value;
  const blocked = (waits?.groups ?? [])
    .filter(needsOfflineNode)
    .reduce((sum, { count }) => sum + count, 0);
  const triggers = useQuery('triggers', {}, { everyMs: POLL_MS }).value?.triggers;
  const day = useRunList({ limit: RUNS_LOADED }, { periodMs: DAY_MS, pauseMs: POLL_MS }).list;
  // A long run, such as one that waits for approval, may be older than all of the newest runs.
  const liveCount = status.value?.runs.live ?? 0;
  const isPartial = newest !== undefined && liveCount > newest.filter(isLive).length;
  const older = useRunList(isPartial ? { status: 'running', limit: RUNS_LOADED } : undefined, {
    pauseMs: 2000,
  }).list;
  const unstarted = useRunList(isPartial ? { status: 'pending', limit: RUNS_LOADED } : undefined, {
    pauseMs: 2000,
  }).list;
  // Behind a backlog, the newest runs are all unfinished.
  const isBuried = isPartial && (status.value?.runs.finished ?? 0) > 0;
  const succeeded = useFinished(isBuried, 'succeeded');
  const failed = useFinished(isBuried, 'failed');
  const cancelled = useFinished(isBuried, 'cancelled');
  const olderFailures = useOlderFailures(day);
  if (newest === undefined)
    return (
      <Page>
        <PageHeader title="Overview" />
        <p aria-busy="true" />
      </Page>
    );
  const known = mergedRuns(
    newest,
    older?.runs,
    unstarted?.runs,
    day?.runs.filter((run) => !isLive(run)),
  );
  const problems = (
    <>
      <HealthBanner major blocked={blocked} />
      <NeedsAttention runs={mergedRuns(known, olderFailures)} triggers={triggers ?? []} />
    </>
  );
  if (newest.length === 0 && (triggers?.length ?? 0) === 0)
    return (
      <Page>
        {problems}
        <WelcomePart>{({ Welcome }) => <Welcome />}</WelcomePart>
      </Page>
    );
  const live = known.filter(isLive);
  const upcoming = (triggers ?? [])
    .flatMap(({ id, name, next: [at] }) =>
      at === undefined ? [] : [{ id, name, at: Date.parse(at) }],
    )
    .toSorted((a, b) => a.at - b.at)
    .slice(0, UPCOMING_SHOWN);
  return (
    <Page class="overview">
      <PageHeader title="Overview">
        <Button class="primary" icon="plus" role="runner" to="/new">
          New run
        </Button>
      </PageHeader>
      {problems}
      <Figures day={day} />
      <div class="columns">
        <div class="stack">
          <InProgress
            runs={live}
            count={isPartial && !hasScope() ? liveCount : live.length}
            waits={waits}
          />
          {!hasScope() && <NodeActivity />}
        </div>
        <div class="stack">
          <Approvals runs={live} />
          {upcoming.length > 0 && <Upcoming times={upcoming} />}
          <RecentlyFinished
            runs={mergedRuns(succeeded, failed, cancelled, known).filter((run) => !isLive(run))}
          />
        </div>
      </div>
    </Page>
  );
}

function useFinished(
  isNeeded: boolean,
  phase: 'succeeded' | 'failed' | 'cancelled',
): readonly RunSummaryJson[] | undefined {
  const filter = isNeeded ? { phase, limit: FINISHED_SHOWN } : undefined;
  return useRunList(filter, { pauseMs: POLL_MS }).list?.runs;
}

/** On a busy cluster, the loaded runs cover only minutes of the day in which a failure is shown. */
function useOlderFailures(day: RunListJson | undefined): readonly RunSummaryJson[] {
  const loaded = day?.runs.filter(({ phase }) => phase === 'failed').length ?? 0;
  const isNeeded = (day?.phases.failed ?? 0) > loaded;
  const options = { periodMs: DAY_MS, pauseMs: POLL_MS };
  const limit = RUNS_LOADED;
  const failures = useRunList(isNeeded ? { phase: 'failed', limit } : undefined, options).list;
  const successes = useRunList(
    isNeeded ? { phase: 'succeeded', group: 'name', limit } : undefined,
    options,
  ).list;
  return failures && successes ? failuresSinceSuccess(failures.runs, successes) : [];
}

function isLive({ finishedAt }: RunSummaryJson): boolean {
  return finishedAt === null;
}

function Upcoming({ times }: { times: readonly { id: string; name: string; at: number }[] }) {
  return (
    <Card
      title="Upcoming"
      actions={
        <Link to="/triggers" class="link">
          All triggers
        </Link>
      }
    >
      <ul class="list" aria-label="Upcoming">
        {times.map(({ id, name, at }) => (
          <li key={id}>
            <span class="when">{when(at, now.value)}</span>
            <b class="clip">{name}</b>
            <span class="muted small push num">in {roughDuration(at - now.value)}</span>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function RecentlyFinished({ runs: finished }: { runs: readonly RunSummaryJson[] }) {
  const shown = finished
    .toSorted((a, b) => Date.parse(b.finishedAt!) - Date.parse(a.finishedAt!))
    .slice(0, FINISHED_SHOWN);
  return (
    <Card title="Recently finished" class="fill">
      {shown.length === 0 ? (
        <p class="card-body muted">No run has finished yet.</p>
      ) : (
        <ul class="list" aria-label="Recently finished">
          {shown.map((run) => (
            <li key={run.runId}>
              <StatusIcon state={stateOfRun(run)} />
              <RunLink run={run} />
              <span
                class={`small grow clip ${run.phase === 'failed' ? 'toned bad' : 'muted'}`}
                title={causeOf(run)}
              >
                {run.phase === 'succeeded'
                  ? shortDuration(elapsedMs(run, 0))
                  : run.phase === 'failed'
                    ? causeOf(run)
                    : statuses[stateOfRun(run)][2]}
              </span>
              <span class="muted small num">{when(run.finishedAt, now.value)}</span>
            </li>
          ))}
        </ul>
      )}
    </Card>
  );
}
