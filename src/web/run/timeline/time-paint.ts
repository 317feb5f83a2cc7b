/** Paints the bars of the timeline: executions, outages, the forecast and the critical path. */
import { groupedCount } from '../../../core/text/count.ts';
import type { Canvas } from '../../ui/canvas.ts';
import { states, type RunModel, type State } from '../run-model.ts';
import type { Box } from '../squares.ts';
import type { Bars } from './bars.ts';
import { isEarlier, moduleOf, stateOfExecution } from './executions.ts';
import { FORECAST_LANE, type Outlook } from './outlook.ts';
import type { Span } from './time-axis.ts';
import { fillRounded, shortened } from './time-frame.ts';

/** Opacity of executions that do not match the search. */
const FADED = 0.2;
const RADIUS_PX = 5;
const PADDING_PX = 7;
/** Smaller bars are plain rectangles, which are much faster to paint. */
const OUTLINED_PX_MIN = 6;
const LABEL_WIDTH_MIN = 20;
const LABEL_HEIGHT_MIN = 12;
const HATCH_PX = 10;
/** An outage whose end is unknown fades out within this width. */
const FADE_PX_MAX = 160;

/** The names of a bar's colours in the style sheet. */
interface Look {
  readonly fill: string;
  readonly line: string;
  readonly text: string;
  /** The colour of a bar that is too small for an outline. */
  readonly plain: string;
}

const tinted = (tone: string): Look => ({
  fill: `${tone}-tint`,
  line: `${tone}-line`,
  text: `${tone}-text`,
  plain: tone,
});
const solid = (tone: string): Look => ({ fill: tone, line: tone, text: 'page', plain: tone });
const stopped: Look = { fill: 'fill', line: 'line-strong', text: 'text-2', plain: 'idle' };
const forecast: Look = { fill: 'surface', line: 'line-strong', text: 'text-3', plain: 'line' };
const timeLeft: Look = { ...tinted('run'), plain: 'run-line' };
const interrupted = tinted('bad');
const looks: Partial<Record<State, Look>> = {
  done: tinted('ok'),
  running: solid('run'),
  failed: solid('bad'),
};

/**
 * Paints the executions. Bars of the same style that end in the same pixel are painted once, so
 * painting stays fast with a hundred thousand bars.
 * @param ends The estimated end times of running modules.
 */
export function paintBars(
  bars: Bars,
  canvas: Canvas,
  model: RunModel,
  fits: (execution: number) => boolean,
  ends: Outlook['ends'],
): void {
  const { axis, times } = bars;
  const { draw, colour } = canvas;
  const paintOne = (execution: number, state: State, reached: number): void => {
    const box = bars.boxOf(execution)!;
    const { x, y, width, height } = box;
    const middle = y + height / 2;
    const ready = Math.max(reached, axis.xOf(times.ready[execution]!));
    const began = Math.min(x + width, Math.max(x, axis.xOf(times.fetched[execution]!)));
    const isFetching = began - x >= 2;
    draw.globalAlpha = fits(execution) ? 1 : FADED;
    if (x - ready >= 2 || isFetching) draw.fillStyle = colour('idle');
    if (x - ready >= 2) draw.fillRect(ready, Math.floor(middle), x - ready, 1);
    const thickness = Math.min(8, height / 2);
    if (isFetching) draw.fillRect(x, middle - thickness / 2, began - x, thickness);
    const ran = isFetching ? { ...box, x: began, width: x + width - began } : box;
    const look =
      state === 'failed' && isEarlier(model, execution) ? interrupted : (looks[state] ?? stopped);
    const end = ends.get(execution);
    const left =
      end === undefined
        ? undefined
        : boxOf(bars, { from: times.to[execution]!, to: end }, y, height);
    if (left !== undefined)
      paintBox(canvas, { ...ran, width: left.x + left.width - ran.x }, timeLeft);
    paintBox(canvas, ran, look);
    const [room, roomLook] =
      left !== undefined && left.width > ran.width ? [left, timeLeft] : [ran, look];
    if (hasRoom(room)) paintLabel(canvas, room, roomLook, labelsOf(model, execution, state));
  };
  const failed: (readonly [execution: number, reached: number])[] = [];
  for (const { executions } of bars.lanes) {
    let painted = -1;
    let reached = axis.left;
    for (const execution of executions) {
      const end = axis.xOf(times.to[execution]!);
      if (end < axis.left) continue;
      const state = stateOfExecution(model, execution);
      const look = 2 * states.indexOf(state) + (fits(execution) ? 1 : 0);
      const mark = Math.floor(end) * 2 * states.length + look;
      if (mark === painted) continue;
      // The bar is outside the visible range or starts exactly at its right edge.
      if (bars.boxOf(execution) === undefined) continue;
      painted = mark;
      if (state === 'failed') failed.push([execution, reached]);
      else paintOne(execution, state, reached);
      reached = end;
    }
  }
  // Failures are painted last, so that neighbours in the same pixel do not hide them.
  for (const [execution, reached] of failed) paintOne(execution, 'failed', reached);
  draw.globalAlpha = 1;
}

/** Returns the labels of a bar, longest first. An item can do without its module's name. */
function labelsOf(model: RunModel, execution: number, state: State): string[] {
  const title = model.titles[moduleOf(model, execution)]!;
  const item = /^\S+ \((.+)\)$/.exec(title)?.[1];
  return (item === undefined ? [title] : [title, item]).map((label) =>
    state === 'failed' ? `× ${label}` : label,
  );
}

function boxOf({ axis }: Bars, { from, to }: Span, y: number, height: number): Box | undefined {
  const x = Math.max(axis.left, axis.xOf(from));
  const width = Math.min(axis.width, axis.xOf(to)) - x;
  return width > 0 ? { x, y, width, height } : undefined;
}

function paintBox({ draw, colour }: Canvas, { x, y, width, height }: Box, look: Look): void {
  const isPlain = width < OUTLINED_PX_MIN || height < OUTLINED_PX_MIN;
  draw.fillStyle = colour(isPlain ? look.plain : look.fill);
  if (isPlain) return draw.fillRect(x, y, width > 3 ? width - 1 : width, height);
  fillRounded(
    draw,
    Math.round(x) + 0.5,
    y + 0.5,
    Math.round(width) - 2,
    height - 1,
    Math.min(RADIUS_PX, height / 4),
  );
  draw.strokeStyle = colour(look.line);
  draw.lineWidth = 1;
  draw.stroke();
}

function hasRoom({ width, height }: Box): boolean {
  return width >= LABEL_WIDTH_MIN + 2 * PADDING_PX && height >= LABEL_HEIGHT_MIN;
}

function paintLabel(
  { draw, colour, font }: Canvas,
  box: Box,
  look: Look,
  labels: readonly string[],
): void {
  const room = box.width - 2 * PADDING_PX;
  draw.font = font(500, 11, 'font-mono');
  draw.fillStyle = colour(look.text);
  const label =
    labels.find((text) => draw.measureText(text).width <= room) ??
    shortened(draw, labels.at(-1)!, room);
  draw.fillText(label, box.x + PADDING_PX, box.y + box.height / 2 + 4);
}

/** Paints the outages, if the rows are nodes, and the modules that have not started. */
export function paintOutlook(
  bars: Bars,
  canvas: Canvas,
  { outages, rest, now }: Outlook,
  isByNode: boolean,
): void {
  const { lanes, barHeight } = bars;
  for (const outage of isByNode ? outages : []) {
    const { node } = outage;
    const first = lanes.findIndex(({ name }) => name === node);
    if (first === -1) continue;
    const bottom = bars.topOf(lanes.findLastIndex(({ name }) => name === node)) + barHeight;
    const box = boxOf(bars, outage, bars.topOf(first), bottom - bars.topOf(first));
    if (box !== undefined) paintOutage(canvas, box, outage.end === 'unknown');
  }
  if (rest === undefined || now === undefined) return;
  const box = boxOf(
    bars,
    { from: now, to: rest.to },
    bars.topOf(lanes.indexOf(FORECAST_LANE)),
    barHeight,
  );
  if (box === undefined) return;
  canvas.draw.setLineDash([3, 3]);
  paintBox(canvas, box, forecast);
  canvas.draw.setLineDash([]);
  if (hasRoom(box))
    paintLabel(canvas, box, forecast, [
      groupedCount(rest.count, 'more module'),
      groupedCount(rest.count, 'module'),
    ]);
}

function paintOutage({ draw, colour, font }: Canvas, box: Box, isFading: boolean): void {
  const { x, y, height } = box;
  const width = isFading ? Math.min(FADE_PX_MAX, box.width) : box.width;
  draw.save();
  draw.fillStyle = colour('bad-tint');
  fillRounded(draw, x, y, width, height, RADIUS_PX);
  draw.clip();
  draw.strokeStyle = colour('bad-line');
  draw.lineWidth = 2;
  draw.beginPath();
  for (let at = x - height; at < x + width; at += HATCH_PX) {
    draw.moveTo(at, y + height);
    draw.lineTo(at + height, y);
  }
  draw.stroke();
  draw.fillStyle = colour('surface');
  for (let at = isFading ? Math.floor(width / 2) : width; at < width; at++) {
    draw.globalAlpha = Math.max(0, (2 * at) / width - 1);
    draw.fillRect(Math.ceil(x) + at, y, 1, height);
  }
  draw.globalAlpha = 1;
  draw.fillStyle = colour('bad-tint');
  draw.font = font(500, 12);
  const text = draw.measureText('Offline').width;
  if (text + 2 * PADDING_PX < width && height >= LABEL_HEIGHT_MIN) {
    const [left, middle] = [x + (isFading ? PADDING_PX : (width - text) / 2), y + height / 2];
    fillRounded(draw, left - 4, middle - 9, text + 8, 18, RADIUS_PX);
    draw.fillStyle = colour('bad-text');
    draw.fillText('Offline', left, middle + 4);
  }
  draw.restore();
}

/** Underlines the bars on the critical path. */
export function paintPath(bars: Bars, { draw, colour }: Canvas, path: readonly number[]): void {
  draw.fillStyle = colour('primary');
  for (const execution of path) {
    const box = bars.boxOf(execution);
    if (box === undefined) continue;
    const inset = box.width > 4 * RADIUS_PX ? 3 : 0;
    draw.fillRect(box.x + inset, box.y + box.height - 1, Math.max(1, box.width - 2 * inset - 1), 2);
  }
}
