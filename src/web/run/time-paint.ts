/**
 * Paints the timeline: lane labels, the time axis, and bars with queued, fetching and running
 * segments.
 */
import type { Bars } from './bars.ts';
import { isEarlier, stateOfExecution } from './executions.ts';
import { paints, type Canvas, type Pen } from '../ui/canvas.ts';
import { states, type RunModel, type State } from './run-model.ts';
import { duration } from '../ui/format.ts';

const TICK_PX = 90;
/** Opacity of executions that do not match the filters. */
const FADED = 0.2;
/**
 * The heights of a bar's "queued" and "fetching files" segments, as fractions of the row height.
 * They differ so that the segments can be told apart without colour.
 */
const WAITED_HEIGHT = 0.15;
const FETCHED_HEIGHT = 0.5;

/** Paints the lane labels, lane backgrounds and time axis. */
export function paintFrame(bars: Bars, { draw, width, colour }: Canvas): void {
  const { lanes, laneHeight, height, times, axis } = bars;
  const { left } = axis;
  const bottom = height - 20;
  for (const [lane, { name }] of lanes.entries()) {
    const top = bars.topOf(lane);
    draw.fillStyle = colour('faint');
    draw.fillRect(left, top, width - left, laneHeight - 1);
    if (lanes[lane - 1]?.name === name) continue;
    draw.fillStyle = colour('ink');
    draw.fillText(shortened(draw, name, left - 8), 0, top + Math.max(11, laneHeight / 2 + 4));
  }
  const step = tickMs((axis.to - axis.from) / Math.max(1, (width - left) / TICK_PX));
  let free = left;
  for (let at = Math.ceil((axis.from - times.begin) / step) * step; ; at += step) {
    const time = times.begin + at;
    if (time > axis.to) break;
    const x = axis.xOf(time);
    const text = at === 0 ? '0' : duration(at);
    // Skip a tick that would overlap the previous label. That happens where an idle period is
    // collapsed.
    if (x < free) continue;
    draw.fillStyle = colour('line');
    draw.fillRect(x, 0, 1, bottom + 4);
    draw.fillStyle = colour('soft');
    const end = x + 2 + draw.measureText(text).width;
    if (end < width) draw.fillText(text, x + 2, height - 5);
    free = end + 4;
  }
  for (const fold of axis.folds) {
    const [x, end] = [axis.xOf(fold.from), axis.xOf(fold.to)];
    draw.fillStyle = colour('panel');
    draw.fillRect(x, 0, end - x, bottom);
    draw.fillStyle = colour('soft');
    draw.fillText('≈', x + (end - x) / 2 - 4, 12);
  }
}

function shortened(draw: Pen, text: string, width: number): string {
  if (draw.measureText(text).width <= width) return text;
  let kept = text.length;
  while (kept > 1 && draw.measureText(`${text.slice(0, kept)}…`).width > width) kept -= 1;
  return `${text.slice(0, kept)}…`;
}

const ticks = [
  1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 20_000, 30_000, 60_000, 120_000,
  300_000, 600_000, 1_200_000, 1_800_000, 3_600_000, 7_200_000, 14_400_000, 43_200_000,
];
const DAY_MS = 86_400_000;

function tickMs(wanted: number): number {
  return ticks.find((tick) => tick >= wanted) ?? Math.ceil(wanted / DAY_MS) * DAY_MS;
}

/**
 * Paints the executions. Bars of the same style that end in the same pixel are painted once, so
 * painting stays fast with a hundred thousand bars.
 */
export function paintBars(
  bars: Bars,
  canvas: Canvas,
  model: RunModel,
  fits: (execution: number) => boolean,
): void {
  const { axis, times } = bars;
  const { draw, colour } = canvas;
  const colours = new Map(Object.values(paints).map(([name]) => [name, colour(name)]));
  const held = colour('held');
  const soft = colour('soft');
  const paintOne = (execution: number, state: State, strength: number): void => {
    const { x, y, width, height } = bars.boxOf(execution)!;
    const [name, own] = paints[state];
    const began = Math.min(x + width, Math.max(x, axis.xOf(times.fetched[execution]!)));
    if (began > x + 0.5) {
      const part = Math.max(1, Math.round(height * FETCHED_HEIGHT));
      draw.fillStyle = held;
      draw.globalAlpha = strength;
      draw.fillRect(x, y + height - 1 - part, began - x, part);
    }
    draw.fillStyle = colours.get(name)!;
    draw.globalAlpha = own * strength;
    const ran = x + width - began;
    if (isEarlier(model, execution)) paintEarlier(draw, began, y, ran, height);
    else draw.fillRect(began, y, ran > 3 ? ran - 1 : ran, height - 1);
  };
  const failed: number[] = [];
  for (const { executions } of bars.lanes) {
    let painted = -1;
    let reached = axis.left;
    for (const execution of executions) {
      const end = axis.xOf(times.to[execution]!);
      if (end < axis.left) continue;
      const state = stateOfExecution(model, execution);
      const isFitting = fits(execution);
      const look = 2 * states.indexOf(state) + (isFitting ? 1 : 0);
      const mark = Math.floor(end) * 2 * states.length + look;
      if (mark === painted) continue;
      // The bar is outside the visible range or starts exactly at its right edge.
      if (bars.boxOf(execution) === undefined) continue;
      painted = mark;
      paintWait(bars, canvas, soft, execution, reached);
      reached = end;
      if (state === 'failed') failed.push(execution);
      else paintOne(execution, state, isFitting ? 1 : FADED);
    }
  }
  for (const execution of failed) paintOne(execution, 'failed', fits(execution) ? 1 : FADED);
  draw.globalAlpha = 1;
}

/** Paints a superseded execution, such as a failed attempt, as a hollow bar. */
function paintEarlier(draw: Pen, x: number, y: number, width: number, height: number): void {
  if (width < 4 || height < 5) return draw.fillRect(x, y, width, height - 1);
  draw.fillRect(x, y, width - 1, 2);
  draw.fillRect(x, y + height - 3, width - 1, 2);
  draw.fillRect(x, y, 2, height - 1);
  draw.fillRect(x + width - 3, y, 2, height - 1);
}

/**
 * Paints the queue time as a thin line before the bar, without overlapping the previous bar in the
 * lane.
 */
function paintWait(
  bars: Bars,
  { draw }: Canvas,
  soft: string,
  execution: number,
  reached: number,
): void {
  const { axis, times } = bars;
  const ready = Math.max(reached, axis.xOf(times.ready[execution]!));
  const { x, y, height } = bars.boxOf(execution)!;
  if (x - ready < 1) return;
  const part = Math.max(1, Math.round(height * WAITED_HEIGHT));
  draw.fillStyle = soft;
  draw.globalAlpha = 1;
  draw.fillRect(ready, y + height - 1 - part, x - ready, part);
}

/** Paints the critical path as outlined bars in full colour, joined by a dashed line. */
export function paintPath(
  bars: Bars,
  { draw, colour }: Canvas,
  model: RunModel,
  path: readonly number[],
): void {
  const seen = path.flatMap((module) => {
    const box = bars.boxOf(module);
    return box === undefined ? [] : [{ module, ...box }];
  });
  draw.strokeStyle = colour('ink');
  draw.lineWidth = 1;
  draw.setLineDash([3, 3]);
  draw.beginPath();
  for (const [index, { x, y, width, height }] of seen.entries()) {
    if (index > 0) draw.lineTo(x, y + height / 2);
    draw.moveTo(x + width, y + height / 2);
  }
  draw.stroke();
  draw.setLineDash([]);
  draw.lineWidth = 2;
  for (const { module, x, y, width, height } of seen) {
    const began = Math.min(x + width, Math.max(x, bars.axis.xOf(bars.times.fetched[module]!)));
    if (!isEarlier(model, module)) {
      draw.fillStyle = colour(paints[stateOfExecution(model, module)][0]);
      draw.fillRect(began, y, x + width - began, height - 1);
    }
    draw.strokeRect(x, y, width, height - 1);
  }
}
