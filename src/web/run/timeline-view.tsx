/**
 * The Timeline tab of a run: when and where each module ran, the critical path, and advice on
 * shortening the run.
 */
import { useEffect, useMemo } from 'preact/hooks';
import { get, nodeNow } from '../api/api.ts';
import { Bars } from './bars.ts';
import { nodes } from '../api/cluster.ts';
import { isEarlier, moduleOf, nodeOf, timesOf, type Times } from './executions.ts';
import { lanesOf, stepLanesOf, type Lane } from './lanes.ts';
import { advice, criticalPath } from './critical-path.ts';
import { Chart } from './chart.tsx';
import { query, setQuery } from '../route.ts';
import type { RunModel } from './run-model.ts';
import { changes } from './run-store.ts';
import { idleTimes, moved, TimeAxis, zoomed, type Span } from './time-axis.ts';
import { paintBars, paintFrame, paintPath } from './time-paint.ts';
import { amount, duration } from '../ui/format.ts';

const NAMES_PX = 110;
const LETTER_PX = 8;
const NAMES_SHARE = 0.25;
/**
 * The maximum number of timeline rows. More would be unreadable and would exceed the browser's
 * maximum canvas height.
 */
const LANES_MAX = 600;
const ZOOM = 2;
/** Polling interval for whether running modules are still fetching files. */
const BEGUN_EVERY_MS = 2000;

export function TimelineView({
  run,
  model,
  isLive,
  positions,
  chosen,
}: {
  run: string;
  model: RunModel;
  isLive: boolean;
  positions: readonly number[];
  chosen: string;
}) {
  useBegun(run, model, isLive);
  const isBySteps = query('rows') === 'steps';
  const isFolded = query('idle') === 'folded';
  const times = useMemo(() => timesOf(model, nodeNow()), [model, changes.value]);
  const { path, words } = useMemo(() => {
    const path = criticalPath(model, times);
    return { path, words: advice(model, times, path) };
  }, [times]);
  const all = useMemo(
    () => (isBySteps ? stepLanesOf(model, times) : lanesOf(model, times, slotsNow(isLive))),
    [times, isBySteps],
  );
  const whole: Span = { from: times.begin, to: Math.max(times.begin + 1, times.end) };
  const shown = shownSpan(whole);
  const [from, to] = [shown.from, shown.to];
  const lanes = useMemo(() => inView(all, times, { from, to }), [all, from, to]);
  const idle = useMemo(
    () => (isFolded ? idleTimes(whole, times.order, (at) => spanOf(times, at)) : []),
    [times, isFolded],
  );
  const make = useMemo(() => {
    let made: { readonly width: number; readonly bars: Bars } | undefined;
    return (width: number): Bars => {
      const longest = Math.max(0, ...lanes.map(({ name }) => name.length));
      const left = Math.round(Math.min(NAMES_PX, width * NAMES_SHARE, (longest + 2) * LETTER_PX));
      if (made?.width !== width) {
        const axis = new TimeAxis({ from, to }, left, width, idle);
        made = { width, bars: new Bars(lanes, times, axis) };
      }
      return made.bars;
    };
  }, [lanes, idle, from, to]);
  const isFitting = useMemo(() => {
    const fitting = new Uint8Array(model.names.length);
    for (const position of positions) fitting[position] = 1;
    return fitting;
  }, [positions]);
  if (times.order.length === 0) return <p class="soft">No modules have started yet.</p>;
  const show = (span: Span): void => showSpan(span, whole);
  return (
    <>
      {words === undefined ? null : (
        <p class="advice">
          {words.text}
          {words.name === '' ? null : <code>{words.name}</code>}
          {words.rest}
        </p>
      )}
      <Controls
        shown={shown}
        whole={whole}
        around={middleOf(times, model.positionOf(chosen), shown)}
      />
      <Chart
        label={`Timeline of modules, ${isBySteps ? 'grouped by step' : 'one row per slot'}`}
        model={model}
        chosen={chosen}
        make={make}
        moduleOf={(execution) => moduleOf(model, execution)}
        say={(execution) => story(model, times, execution)}
        choosePart={({ axis }, first, last) =>
          show({ from: axis.timeAt(first), to: axis.timeAt(last) })
        }
        paint={(bars, canvas) => {
          paintFrame(bars, canvas);
          paintBars(bars, canvas, model, (at) => isFitting[moduleOf(model, at)] === 1);
          paintPath(bars, canvas, model, path);
        }}
      />
      {all.length > lanes.length && lanes.length === LANES_MAX ? (
        <p class="soft">Showing the first {amount(LANES_MAX, 'row')}. Zoom in to see the others.</p>
      ) : null}
      <Legend hasEarlier={model.past.module.length > 0} />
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
  const isBySteps = query('rows') === 'steps';
  const isFolded = query('idle') === 'folded';
  const isWhole = shown.from <= whole.from && shown.to >= whole.to;
  const show = (span: Span) => (): void => showSpan(span, whole);
  return (
    <div class="row times" role="group" aria-label="Timeline controls">
      <span class="choice">
        <button type="button" aria-pressed={!isBySteps} onClick={() => setQuery({ rows: '' })}>
          By node
        </button>
        <button type="button" aria-pressed={isBySteps} onClick={() => setQuery({ rows: 'steps' })}>
          By step
        </button>
      </span>
      <button
        type="button"
        aria-pressed={isFolded}
        onClick={() => setQuery({ idle: isFolded ? '' : 'folded' })}
      >
        Collapse idle time
      </button>
      <span class="choice">
        <button
          type="button"
          aria-label="Zoom in"
          onClick={show(zoomed(shown, whole, ZOOM, around))}
        >
          +
        </button>
        <button
          type="button"
          aria-label="Zoom out"
          disabled={isWhole}
          onClick={show(zoomed(shown, whole, 1 / ZOOM, around))}
        >
          −
        </button>
        <button
          type="button"
          aria-label="Pan left"
          disabled={shown.from <= whole.from}
          onClick={show(moved(shown, whole, -1 / ZOOM))}
        >
          ‹
        </button>
        <button
          type="button"
          aria-label="Pan right"
          disabled={shown.to >= whole.to}
          onClick={show(moved(shown, whole, 1 / ZOOM))}
        >
          ›
        </button>
      </span>
      {isWhole ? (
        <span class="soft">Drag across the timeline to zoom in.</span>
      ) : (
        <button type="button" onClick={show(whole)}>
          Reset zoom
        </button>
      )}
    </div>
  );
}

function Legend({ hasEarlier }: { hasEarlier: boolean }) {
  return (
    <p class="soft legend">
      <span class="waited" /> queued <span class="fetched" /> fetching files <span class="ran" />{' '}
      running
      {hasEarlier ? (
        <>
          <span class="earlier" /> earlier execution
        </>
      ) : null}{' '}
      <span class="longest" /> critical path
    </p>
  );
}

/** Describes an execution, such as `anser · queued 3 s · fetched files for 1 s · ran 20 s`. */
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
    earlier === '' ? '' : `earlier execution (${earlier === 'returned' ? 'requeued' : earlier})`,
    node,
    waited < 1 ? '' : `queued ${duration(waited)}`,
    fetchedMs < 1 ? '' : `fetched files for ${duration(fetchedMs)}`,
    `ran ${duration(to[execution]! - fetched[execution]!)}`,
  ]
    .filter((part) => part !== '')
    .join(' · ');
}

/** Returns the slot count of each live node, or an empty map if the run has finished. */
function slotsNow(isLive: boolean): Map<string, number> {
  const taking = isLive ? nodes.value : [];
  return new Map(
    taking
      .filter(({ state, capabilities }) => state === 'alive' && capabilities.slots > 0)
      .map(({ name, capabilities }) => [name, capabilities.slots]),
  );
}

/**
 * Polls the leader for how long running modules have spent fetching files. The replicated log
 * records that time only after a module ends.
 */
function useBegun(run: string, model: RunModel, isLive: boolean): void {
  useEffect(() => {
    if (!isLive) return undefined;
    const look = (): void => {
      if (model.counts.running > 0)
        void get('progress', run).then(
          (progress) => model.begun(progress),
          () => undefined,
        );
    };
    look();
    const timer = setInterval(look, BEGUN_EVERY_MS);
    return () => clearInterval(timer);
  }, [run, model, isLive]);
}
