/** Paints the frame of the timeline: the time axis, the row labels and the current time. */
import type { NodeListJson } from '../../../http/views/cluster.ts';
import type { Canvas, Pen } from '../../ui/canvas.ts';
import { AXIS_PX, GAP_PX, type Bars } from './bars.ts';
import { FORECAST_LANE, type Outlook } from './outlook.ts';

const TICK_PX = 80;
const AXIS_TEXT_Y = 26;
const NOW_PX = 38;
const DAY_MS = 86_400_000;
const ticks = [
  10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 15_000, 30_000, 60_000, 120_000, 300_000,
  600_000, 900_000, 1_800_000, 3_600_000, 7_200_000, 14_400_000, 43_200_000,
];

/** @param nodes The nodes whose state is shown beside their rows. */
export function paintFrame(
  bars: Bars,
  canvas: Canvas,
  outlook: Outlook,
  nodes: NodeListJson['nodes'],
): void {
  const { draw, width, colour, font } = canvas;
  paintAxis(bars, canvas, outlook);
  const isNarrow = bars.axis.left < 120;
  for (const [index, lane] of bars.lanes.entries()) {
    if (bars.lanes[index - 1]?.name === lane.name) continue;
    const top = bars.topOf(index);
    const middle = top + bars.barHeight / 2;
    draw.fillStyle = colour('line');
    draw.fillRect(0, Math.round(middle - bars.laneHeight / 2 - GAP_PX / 2), width, 1);
    const node = isNarrow ? undefined : nodes.find(({ name }) => name === lane.name);
    if (node !== undefined) {
      const isOffline = node.state === 'dead' && node.asleep !== true && node.away !== true;
      const tone = isOffline ? 'bad' : node.state === 'alive' ? 'ok' : 'idle';
      draw.fillStyle = colour(isOffline ? tone : tone === 'ok' ? 'ok-line' : 'line');
      fillRounded(draw, 17, middle - 7, 14, 14, isOffline ? 4 : 7);
      draw.fillStyle = colour(isOffline ? 'surface' : tone);
      if (isOffline) {
        draw.fillRect(23, middle - 4, 2, 5);
        draw.fillRect(23, middle + 2, 2, 2);
      } else fillRounded(draw, 20, middle - 4, 8, 8, 4);
    }
    const x = isNarrow ? 10 : nodes.length > 0 ? 40 : 16;
    draw.font = font(500, 12);
    draw.fillStyle = colour(lane === FORECAST_LANE ? 'text-3' : 'text');
    draw.fillText(shortened(draw, lane.name, bars.axis.left - x - 6), x, middle + 4);
  }
}

function paintAxis(
  { axis, height }: Bars,
  { draw, width, colour, font }: Canvas,
  { now }: Outlook,
): void {
  const wanted = (axis.to - axis.from) / Math.max(1, (axis.width - axis.left) / TICK_PX);
  const step = ticks.find((tick) => tick >= wanted) ?? Math.ceil(wanted / DAY_MS) * DAY_MS;
  const zoneMs = new Date(axis.from).getTimezoneOffset() * 60_000;
  const nowX = now === undefined ? -Infinity : axis.xOf(now);
  draw.font = font(400, 11);
  let free = 0;
  for (let at = Math.ceil((axis.from - zoneMs) / step) * step + zoneMs; at <= axis.to; at += step) {
    const x = Math.round(axis.xOf(at));
    const text = tickText(at, step, axis.to - axis.from);
    const half = draw.measureText(text).width / 2;
    // Ticks crowd together where an idle period is collapsed.
    if (x - half < free) continue;
    free = x + half + 8;
    draw.fillStyle = colour('line');
    draw.fillRect(x, AXIS_PX - 6, 1, height);
    draw.fillStyle = colour('text-3');
    if (x + half < width && Math.abs(x - nowX) > half + NOW_PX / 2)
      draw.fillText(text, x - half, AXIS_TEXT_Y);
  }
  for (const fold of axis.folds) {
    const [x, end] = [axis.xOf(fold.from), axis.xOf(fold.to)];
    draw.fillStyle = colour('fill');
    draw.fillRect(x, AXIS_PX, end - x, height);
    draw.fillStyle = colour('text-3');
    draw.fillText('≈', (x + end) / 2 - 4, AXIS_PX - 2);
  }
}

/** Formats a local time as precisely as the distance between ticks requires. */
function tickText(at: number, stepMs: number, shownMs: number): string {
  const date = new Date(at);
  const time = date.toTimeString().slice(0, stepMs < 60_000 ? 8 : 5);
  if (shownMs > DAY_MS) return `${date.toDateString().slice(4, 10)} ${time}`;
  const fraction = String(date.getMilliseconds()).padStart(3, '0');
  return stepMs < 1000 ? `${time}.${fraction.slice(0, stepMs < 100 ? 2 : 1)}` : time;
}

export function paintNow(
  { axis, height }: Bars,
  { draw, colour, font }: Canvas,
  { now }: Outlook,
): void {
  if (now === undefined || now < axis.from || now > axis.to) return;
  const x = Math.round(axis.xOf(now));
  draw.fillStyle = colour('primary');
  draw.fillRect(x, AXIS_TEXT_Y, 1, height);
  fillRounded(draw, x - NOW_PX / 2, AXIS_TEXT_Y - 13, NOW_PX, 18, 9);
  draw.font = font(500, 12);
  draw.fillStyle = colour('on-primary');
  draw.fillText('Now', x - draw.measureText('Now').width / 2, AXIS_TEXT_Y);
}

export function fillRounded(
  draw: Pen,
  x: number,
  y: number,
  width: number,
  height: number,
  radius: number,
): void {
  draw.beginPath();
  draw.roundRect(x, y, width, height, radius);
  draw.fill();
}

/** Returns as much of the text as fits the width, with an ellipsis if it was shortened. */
export function shortened(draw: Pen, text: string, width: number): string {
  const full = draw.measureText(text).width;
  if (full <= width) return text;
  let kept = Math.ceil((text.length * width) / full);
  while (kept > 1 && draw.measureText(`${text.slice(0, kept)}…`).width > width) kept -= 1;
  return `${text.slice(0, Math.max(1, kept))}…`;
}
