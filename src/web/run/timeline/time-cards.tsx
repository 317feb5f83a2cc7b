/** The cards below the timeline: where the time went, and the events of the run. */
import { useMemo } from 'preact/hooks';
import { groupedCount } from '../../../core/text/count.ts';
import { shortDuration } from '../../../core/text/duration.ts';
import { clock } from '../../ui/format.ts';
import { Icon, StatusIcon } from '../../ui/icon.tsx';
import type { RunModel } from '../run-model.ts';
import { summaryOf } from './critical-path.ts';
import type { Times } from './executions.ts';
import { eventsOf, totalsOf, withMilestones } from './history.ts';
import type { Outlook } from './outlook.ts';

const EVENTS_MAX = 8;
/** A list with fewer events is filled up with successes. */
const EVENTS_WANTED = 3;

export function TimeSpent({
  model,
  times,
  path,
  now,
}: {
  model: RunModel;
  times: Times;
  path: readonly number[];
  now: number;
}) {
  const [summary, totals] = useMemo(
    () => [summaryOf(model, times, path, now), totalsOf(model, times, now)] as const,
    [times],
  );
  const rows = [
    ['Queued', totals.queued],
    ['Running', totals.running],
    ['Fetching inputs', totals.fetching],
    ['Interrupted or retried', totals.discarded],
  ] as const;
  const sum = rows.reduce((total, [, ms]) => total + ms, 0);
  return (
    <section class="card" aria-labelledby="time-spent">
      <header class="card-head">
        <h2 id="time-spent">Where the time went</h2>
        <span class="muted small push">Summed over all modules</span>
      </header>
      {summary === undefined ? null : (
        <p class="card-body time-summary">
          <b>{summary.headline}</b> <span class="soft">{summary.detail}</span>
          <span class="sub">The critical path is the chain of dependencies that ended last.</span>
        </p>
      )}
      <ul class="list">
        {rows
          .filter(([, ms]) => ms > 0)
          .map(([label, ms]) => (
            <li key={label}>
              <span class="grow">{label}</span>
              <span class="meter">
                <svg class="bar" aria-hidden="true">
                  <rect
                    class="plain"
                    y="-2"
                    width={`${Math.max(1.5, (100 * ms) / sum)}%`}
                    height="10"
                  />
                </svg>
              </span>
              <span class="num when">{shortDuration(ms)}</span>
            </li>
          ))}
      </ul>
    </section>
  );
}

const icons = {
  failed: 'failed',
  requeued: 'queued',
  restarted: 'info',
  offline: 'offline',
  online: 'online',
  succeeded: 'succeeded',
} as const;

export function Events({
  model,
  times,
  path,
  outages,
  finishedAt,
}: {
  model: RunModel;
  times: Times;
  path: readonly number[];
  outages: Outlook['outages'];
  finishedAt: string | null;
}) {
  const events = useMemo(
    () => withMilestones(eventsOf(model, times, outages), model, times, path, EVENTS_WANTED),
    [times, outages],
  );
  return (
    <section class="card" aria-labelledby="run-events">
      <header class="card-head">
        <h2 id="run-events">Events</h2>
      </header>
      <ul class="list">
        {finishedAt === null ? null : (
          <li>
            <Icon name="clock" class="muted" />
            <p class="grow">Run finished</p>
            <Time at={Date.parse(finishedAt)} />
          </li>
        )}
        {events.slice(0, EVENTS_MAX).map(({ at, kind, subject, text }, index) => (
          <li key={index}>
            <StatusIcon label="" state={icons[kind]} />
            <p class="grow">
              <b>
                <bdi>{subject}</bdi>
              </b>{' '}
              {text}
            </p>
            <Time at={at} />
          </li>
        ))}
        {events.length > EVENTS_MAX ? (
          <li class="muted">{groupedCount(events.length - EVENTS_MAX, 'earlier event')}</li>
        ) : null}
        <li>
          <Icon name="clock" class="muted" />
          <p class="grow">Run submitted</p>
          <Time at={times.begin} />
        </li>
      </ul>
    </section>
  );
}

function Time({ at }: { at: number }) {
  const date = new Date(at);
  return (
    <time class="muted small num" dateTime={date.toISOString()} title={date.toString()}>
      {clock(at, true)}
    </time>
  );
}
