/** The Timeline tab of a run: when and where each module ran, and what is still to come. */
import { computed } from '@preact/signals';
import { useMemo, useRef } from 'preact/hooks';
import { groupedCount } from '../../../core/text/count.ts';
import { shortDuration } from '../../../core/text/duration.ts';
import { nodeNow } from '../../api/api.ts';
import { nodes, now as clock } from '../../api/cluster.ts';
import { query, setQuery } from '../../route.ts';
import { lastSeen } from '../../shell/health-store.ts';
import { Empty } from '../../ui/layout.tsx';
import { Icon } from '../../ui/icon.tsx';
import { Chart } from '../chart.tsx';
import { useMatching } from '../module-filter.ts';
import type { RunModel } from '../run-model.ts';
import { changes, hasLiveTimes } from '../run-store.ts';
import { useProgress } from '../use-progress.ts';
import { Bars } from './bars.ts';
import { criticalPath } from './critical-path.ts';
import { isEarlier, moduleOf, nodeOf, timesOf, type Times } from './executions.ts';
import { lanesOf, stepLanesOf, type Lane } from './lanes.ts';
import { outagesOf, type Presence } from './outages.ts';
import { FORECAST_LANE, forecastOf, type Outlook } from './outlook.ts';
import { idleTimes, moved, TimeAxis, zoomed, type Span } from './time-axis.ts';
import { Events, TimeSpent } from './time-cards.tsx';
import { paintFrame, paintNow } from './time-frame.ts';
import { paintBars, paintOutlook, paintPath } from './time-paint.ts';

const NAMES_PX = 178;
const LETTER_PX = 7;
const NAMES_SHARE = 0.3;
const NAMES_MARGIN_PX = 60;
const RIGHT_MARGIN_PX = 20;
/**
 * The maximum number of timeline rows. More would be unreadable and would exceed the browser's
 * maximum canvas height.
 */
const LANES_MAX = 600;
const ZOOM = 2;

/** Changes when a node leaves or returns, but not with its load, which would repaint the chart. */
const nodeStates = computed(() =>
  nodes.value.map(({ name, state, onlineSince }) => `${name} ${state} ${onlineSince}`).join(),
);

function presences(): Presence[] {
  return nodes.peek().map((node) => ({
    name: node.name,
    ...(node.state === 'dead' &&
      node.asleep !== true &&
      node.away !== true && {
        offlineSince: lastSeen(node),
      }),
    ...(typeof node.onlineSince === 'string' && { onlineSince: Date.parse(node.onlineSince) }),
  }));
}

export function TimelineView({
  model,
  finishedAt,
}: {
  model: RunModel;
  finishedAt: string | null;
}) {
  const isLive = finishedAt === null;
  const progress = useProgress(model, isLive);
  const chosen = query('module');
  const positions = useMatching(model);
  const isByModule = query('rows') === 'steps';
  const isFolded = query('idle') === 'folded';
  // The bars stop growing while the run is stalled.
  const shownNow = useRef(nodeNow());
  const { times, path, outlook } = useMemo(() => {
    if (hasLiveTimes.value) shownNow.current = nodeNow();
    const now = shownNow.current;
    if (progress !== undefined) model.begun(progress.report);
    const times = timesOf(model, now);
    const until = isLive ? Math.max(now, times.end) : times.end;
    const outlook: Outlook = {
      now: isLive ? until : undefined,
      outages: outagesOf(model, times, presences(), until),
      ...forecastOf(model, progress, until),
    };
    return { times, path: criticalPath(model, times), outlook };
  }, [model, changes.value, progress, isLive && clock.value, nodeStates.value]);
  const all = useMemo(
    () => (isByModule ? stepLanesOf(model, times) : lanesOf(model, times, lanesMin(isLive))),
    [times, isByModule],
  );
  const whole: Span = { from: times.begin, to: Math.max(times.begin + 1, times.end, outlook.end) };
  const shown = shownSpan(whole);
  const { from, to } = shown;
  const lanes = useMemo(() => inView(all, times, { from, to }), [all, from, to]);
  const make = useMemo(() => {
    const past = { from: times.begin, to: outlook.now ?? times.end };
    const idle = isFolded ? idleTimes(past, times.order, (at) => spanOf(times, at)) : [];
    const rows = outlook.rest === undefined ? lanes : [...lanes, FORECAST_LANE];
    let made: { readonly width: number; readonly bars: Bars } | undefined;
    return (width: number): Bars => {
      const longest = Math.max(0, ...rows.map(({ name }) => name.length));
      const left = Math.round(
        Math.min(NAMES_PX, width * NAMES_SHARE, longest * LETTER_PX + NAMES_MARGIN_PX),
      );
      if (made?.width !== width) {
        const axis = new TimeAxis({ from, to }, left, width - RIGHT_MARGIN_PX, idle);
        made = { width, bars: new Bars(rows, times, axis) };
      }
      return made.bars;
    };
  }, [lanes, times, isFolded, from, to]);
  const found = useMemo(
    () => (positions.length === model.size ? undefined : new Set(positions)),
    [positions],
  );
  if (times.order.length === 0)
    return (
      <section class="card">
        <Empty icon="clock" title={isLive ? 'No modules have started yet' : 'No modules ran'}>
          Each module appears here when it starts on a node. Cached and skipped modules take no
          time.
        </Empty>
      </section>
    );
  const fits = (execution: number): boolean => found?.has(moduleOf(model, execution)) ?? true;
  return (
    <>
      <section class="card timeline" aria-label="Timeline">
        <Controls
          shown={shown}
          whole={whole}
          around={middleOf(times, model.positionOf(chosen), shown)}
        />
        <Chart
          label={`Timeline of modules by ${isByModule ? 'module' : 'node'}`}
          model={model}
          chosen={chosen}
          make={make}
          moduleOf={(execution) => moduleOf(model, execution)}
          say={(execution) => story(model, times, execution)}
          choosePart={({ axis }, first, last) =>
            showSpan({ from: axis.timeAt(first), to: axis.timeAt(last) }, whole)
          }
          paint={(bars, canvas) => {
            paintFrame(bars, canvas, outlook, isByModule ? [] : nodes.peek());
            paintOutlook(bars, canvas, outlook, !isByModule);
            paintBars(bars, canvas, model, fits, outlook.ends);
            paintPath(bars, canvas, path.filter(fits));
            paintNow(bars, canvas, outlook);
          }}
        />
        <footer class="card-foot">
          <Legend model={model} outlook={outlook} />
          {all.length > lanes.length && lanes.length === LANES_MAX ? (
            <span class="push">
              Showing the first {groupedCount(LANES_MAX, 'row')}. Zoom in to see the others.
            </span>
          ) : null}
        </footer>
      </section>
      <div class="columns even timeline-cards">
        <TimeSpent model={model} times={times} path={path} now={outlook.now ?? times.end} />
        <Events
          model={model}
          times={times}
          path={path}
          outages={outlook.outages}
          finishedAt={finishedAt}
        />
      </div>
    </>
  );
}

function spanOf({ from, to }: Times, execution: number): Span {
  return { from: from[execution]!, to: to[execution]! };
}

/**
 * Returns the timeline rows to draw, at most `LANES_MAX`. When the user has zoomed in, rows without
 * an execution in the visible range are left out.
 */
function inView(lanes: readonly Lane[], times: Times, shown: Span): readonly Lane[] {
  const isWhole = shown.from <= times.begin && shown.to >= times.end;
  const seen = isWhole
    ? lanes
    : lanes.filter(({ executions }) =>
        executions.some((at) => times.from[at]! < shown.to && times.to[at]! > shown.from),
      );
  return seen.length > LANES_MAX ? seen.slice(0, LANES_MAX) : seen;
}

/**
 * Reads the visible range from the URL. It is stored in ms from the start of the run, so a shared
 * link shows the same range.
 */
function shownSpan(whole: Span): Span {
  const [, from, to] = /^(\d+)-(\d+)$/.exec(query('part')) ?? [];
  const span = { from: whole.from + Number(from), to: whole.from + Number(to) };
  return span.to > span.from && span.from < whole.to ? span : whole;
}

function showSpan({ from, to }: Span, whole: Span): void {
  const isWhole = from <= whole.from && to >= whole.to;
  const ms = (time: number): number => Math.round(time - whole.from);
  setQuery({ part: isWhole ? '' : `${ms(from)}-${Math.max(ms(from) + 1, ms(to))}` });
}

/**
 * Returns the time to zoom around: the middle of the selected module if it is visible, or else the
 * middle of the range.
 */
function middleOf({ from, to }: Times, module: number | undefined, shown: Span): number {
  const middle = module === undefined ? 0 : (from[module]! + to[module]!) / 2;
  return middle > shown.from && middle < shown.to ? middle : (shown.from + shown.to) / 2;
}

function Controls({ shown, whole, around }: { shown: Span; whole: Span; around: number }) {
  const isByModule = query('rows') === 'steps';
  const isFolded = query('idle') === 'folded';
  const isWhole = shown.from <= whole.from && shown.to >= whole.to;
  const tools = [
    ['Pan left', 'left', moved(shown, whole, -1 / ZOOM), shown.from <= whole.from],
    ['Pan right', 'right', moved(shown, whole, 1 / ZOOM), shown.to >= whole.to],
    ['Zoom out', 'minus', zoomed(shown, whole, 1 / ZOOM, around), isWhole],
    ['Zoom in', 'plus', zoomed(shown, whole, ZOOM, around), false],
    ['Fit to view', 'fit', whole, isWhole],
  ] as const;
  return (
    <header class="card-head">
      <div class="segmented small">
        <button type="button" aria-pressed={!isByModule} onClick={() => setQuery({ rows: '' })}>
          By node
        </button>
        <button type="button" aria-pressed={isByModule} onClick={() => setQuery({ rows: 'steps' })}>
          By module
        </button>
      </div>
      <label class="field small">
        <Icon name="search" />
        <input
          placeholder="Find a module"
          aria-label="Find a module"
          value={query('find')}
          onInput={({ currentTarget }) => setQuery({ find: currentTarget.value })}
        />
      </label>
      <button
        type="button"
        class="button small quiet"
        aria-pressed={isFolded}
        onClick={() => setQuery({ idle: isFolded ? '' : 'folded' })}
      >
        Collapse idle time
      </button>
      <div class="row push">
        <span class="muted small desktop-only">Drag to zoom</span>
        {tools.map(([label, icon, span, isDisabled]) => (
          <button
            key={label}
            type="button"
            class="button square small"
            aria-label={label}
            title={label}
            disabled={isDisabled}
            onClick={() => showSpan(span, whole)}
          >
            <Icon name={icon} />
          </button>
        ))}
      </div>
    </header>
  );
}

function Legend({ model: { counts, past }, outlook }: { model: RunModel; outlook: Outlook }) {
  const entries = [
    ['Succeeded', 'ok', counts.done > 0],
    ['Failed', 'bad solid', counts.failed > 0],
    ['Running', 'run solid', counts.running > 0],
    ['Time left', 'run', outlook.ends.size > 0],
    [
      'Interrupted or retried',
      'bad',
      past.state.some((state) => state === 'lost' || state === 'failed'),
    ],
    [
      'Stopped',
      'idle',
      counts.cancelled > 0 ||
        past.state.some((state) => state === 'returned' || state === 'stopped'),
    ],
    ['Forecast', 'forecast', outlook.rest !== undefined],
    ['Queued', 'queued', true],
    ['Fetching inputs', 'fetching', true],
    ['Node offline', 'offline', outlook.outages.length > 0],
    ['Critical path', 'critical', true],
  ] as const;
  return (
    <ul class="legend">
      {entries
        .filter(([, , isShown]) => isShown)
        .map(([label, look]) => (
          <li key={label}>
            <span class={`time-key ${look}`} />
            {label}
          </li>
        ))}
    </ul>
  );
}

/** Describes an execution, such as `anser · queued 3 s · fetched inputs for 1 s · ran 20 s`. */
function story(model: RunModel, times: Times, execution: number): string {
  const { ready, from, fetched, to } = times;
  const node = nodeOf(model, execution);
  if (from[execution] === 0) return node;
  const waited = from[execution]! - ready[execution]!;
  const fetchedMs = fetched[execution]! - from[execution]!;
  const earlier = isEarlier(model, execution)
    ? model.past.state[execution - model.phases.length]!
    : '';
  return [
    earlier === ''
      ? ''
      : `earlier execution (${earlier === 'returned' ? 'requeued' : earlier === 'lost' ? 'interrupted' : earlier})`,
    node,
    waited < 1 ? '' : `queued ${shortDuration(waited)}`,
    fetchedMs < 1 ? '' : `fetched inputs for ${shortDuration(fetchedMs)}`,
    `ran ${shortDuration(to[execution]! - fetched[execution]!)}`,
  ]
    .filter((part) => part !== '')
    .join(' · ');
}

/** Gives each node that takes work one row while the run is in progress, so that idle nodes show. */
function lanesMin(isLive: boolean): Map<string, number> {
  const taking = isLive ? nodes.peek() : [];
  return new Map(
    taking
      .filter(({ state, capabilities }) => state === 'alive' && capabilities.slots > 0)
      .map(({ name }) => [name, 1]),
  );
}
