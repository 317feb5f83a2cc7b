/** The page of a pipeline: its success rate, its modules by run, its durations and its runs. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { grouped, groupedCount } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import type { TriggerJson } from '../../features/triggers/http/trigger-views.ts';
import type { HistoryRunJson } from '../../features/history/http/views.ts';
import { now } from '../api/cluster.ts';
import { query } from '../route.ts';
import { TriggerProblems } from '../schedules/trigger-problems.tsx';
import { Button } from '../ui/button.tsx';
import { Crumb, Link } from '../ui/components.tsx';
import { dayAndTime } from '../ui/day-and-time.ts';
import { Choice, optionsOf } from '../ui/filters.tsx';
import { ago, percentText } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import { Card, Page } from '../ui/layout.tsx';
import { lazy } from '../ui/lazy.tsx';
import { DurationChart } from './duration-chart.tsx';
import { EXEC_NAME, figuresOf } from './history-model.ts';
import { HistoryFilters, HistoryTable, HistoryWarnings, NoRuns } from './history-table.tsx';
import { ModuleGrid } from './module-grid.tsx';
import { useRunHistory, useTriggersOf } from './use-history.ts';
import { PauseBanners } from '../overview/task-pauses.tsx';
import { JobDialog } from '../schedules/job-dialog.tsx';

/** The figures and the chart cover this many of the newest runs that match the filters. */
const TREND_RUNS_MAX = 250;
const TREND_EVERY_MS = 30_000;
/** A grid with at most this many runs shares its row with the chart. */
const NARROW_GRID_RUNS_MAX = 16;

const RunNowPart = lazy(() => import('./run-now.tsx'));

export function PipelinePage({ name }: { name: string }) {
  return name === EXEC_NAME ? <ExecRuns /> : <Pipeline name={name} />;
}

/** Lists the runs of `skein exec`. They have no common figures, and no pipeline to start. */
function ExecRuns() {
  const history = useRunHistory({ pipeline: EXEC_NAME });
  const page = history.value;
  return (
    <Page class="run-list pipeline-page">
      <header class="page-head">
        <Crumb to="/pipelines">Pipelines</Crumb>
        <h1>{EXEC_NAME}</h1>
      </header>
      <p class="soft">
        Each run of <code>skein exec</code> has its own command. Open a run to see or repeat it.
      </p>
      <HistoryFilters />
      <HistoryWarnings history={history} />
      {page?.runs.length ? <HistoryTable page={page} hasNames /> : <NoRuns history={history} />}
    </Page>
  );
}

function Pipeline({ name }: { name: string }) {
  const isStarting = useSignal(false);
  const history = useRunHistory({ pipeline: name });
  const page = history.value;
  const runs = page?.runs ?? [];
  // The figures and the chart ignore the status filter, which would decide the success rate.
  const isPartial = query('cursor') + query('phase') !== '' || (page?.nextCursor ?? null) !== null;
  const longer = useRunHistory(
    isPartial && { pipeline: name, cursor: '', phase: undefined, limit: TREND_RUNS_MAX },
    {
      everyMs: TREND_EVERY_MS,
      version: runs.find(({ finishedAt }) => finishedAt !== null)?.runId ?? '',
    },
  );
  const trend = longer.value?.runs ?? runs;
  const named = trend.flatMap(({ trigger }) => trigger?.name ?? []);
  const triggers = useTriggersOf(name, [query('trigger'), ...named]).value;
  const tasks = triggers?.filter(({ isTask }) => isTask);
  const task = tasks?.find((one) => one.name === query('trigger')) ?? tasks?.[0];
  const choices = optionsOf('trigger', [...named, ...(triggers ?? []).map((one) => one.name)]);
  return (
    <Page class="run-list pipeline-page">
      <header class="page-head">
        <Crumb to="/pipelines">Pipelines</Crumb>
        <h1>
          <bdi>{name}</bdi>
        </h1>
        <div class="actions">
          <Button
            class="primary"
            icon="play"
            role="runner"
            disabled={triggers === undefined}
            onClick={() => (isStarting.value = true)}
          >
            Run now
          </Button>
        </div>
      </header>
      {triggers !== undefined && triggers.length > 0 && <Triggers triggers={triggers} />}
      <PauseBanners pipeline={name} />
      {triggers?.map((trigger) => (
        <TriggerProblems key={trigger.id} trigger={trigger} />
      ))}
      <HistoryFilters>
        {choices.length > 0 && (
          <Choice name="trigger" label="Trigger" any="All triggers" options={choices} />
        )}
      </HistoryFilters>
      <HistoryWarnings history={longer.value?.gaps.length ? longer : history} />
      {runs.length === 0 ? (
        <NoRuns history={history} />
      ) : (
        <>
          <Summary runs={trend} />
          <div class={runs.length <= NARROW_GRID_RUNS_MAX ? 'columns even' : 'stack'}>
            <Card title="Modules" note={`${groupedCount(runs.length, 'run')}, newest on the right`}>
              <ModuleGrid runs={runs} />
            </Card>
            <Card
              title="Duration"
              note={`Last ${groupedCount(trend.length, 'run')}, without the queue`}
            >
              <DurationChart runs={trend} />
            </Card>
          </div>
          <HistoryTable page={page!} />
        </>
      )}
      {isStarting.value && task && (
        <JobDialog trigger={task} onClose={() => (isStarting.value = false)} />
      )}
      {isStarting.value && !task && (
        <RunNowPart>
          {({ RunNow }) => (
            <RunNow
              pipeline={name}
              triggers={triggers ?? []}
              onClose={() => (isStarting.value = false)}
            />
          )}
        </RunNowPart>
      )}
    </Page>
  );
}

function Triggers({ triggers }: { triggers: readonly TriggerJson[] }) {
  return (
    <ul class="row wrap roomy" aria-label="Triggers">
      {triggers.map(({ id, name, paused, next: [next], on }) => (
        <li key={id} class="row">
          <Icon name={on.schedule.length > 0 ? 'calendar' : 'hook'} class="muted" />
          <Link class="link" to={`/triggers?trigger=${encodeURIComponent(id)}`}>
            {name}
          </Link>
          <span class="muted">
            {paused ? 'Paused' : next && `Next: ${dayAndTime(next, now.value)}`}
          </span>
        </li>
      ))}
    </ul>
  );
}

function Summary({ runs }: { runs: readonly HistoryRunJson[] }) {
  const { succeeded, decided, medianMs, lastSuccess, lastFailure } = figuresOf(runs);
  const latest = (label: string, run: HistoryRunJson | undefined) => (
    <Figure label={label} value={run && ago(run.finishedAt, now.value)}>
      {run && (
        <Link class="link" to={`/runs/${run.runId}`}>
          {run.shortId}
        </Link>
      )}
    </Figure>
  );
  return (
    <section class="card stats" aria-label="Summary">
      <Figure
        label="Success rate"
        value={decided === 0 ? undefined : percentText(succeeded, decided)}
      >
        {decided > 0 && `${grouped(succeeded)} of ${grouped(decided)}`}
      </Figure>
      <Figure
        label="Median duration"
        value={medianMs === undefined ? undefined : shortDuration(medianMs)}
      />
      {latest('Last success', lastSuccess)}
      {latest('Last failure', lastFailure)}
    </section>
  );
}

function Figure(props: { label: string; value: string | undefined; children?: ComponentChildren }) {
  return (
    <div>
      <p>
        <span class="sub">{props.label}</span>
        <span class="figure">{props.value ?? '–'}</span> <span class="soft">{props.children}</span>
      </p>
    </div>
  );
}
