/** The geometry of a run's timeline: the position of each execution's bar, and hit testing. */
import type { Times } from './executions.ts';
import type { Lane } from './lanes.ts';
import type { Arrow, Box } from '../squares.ts';
import type { TimeAxis } from './time-axis.ts';

/** The height of the time axis, which is above the rows. */
export const AXIS_PX = 42;
const LANE_PX_MIN = 3;
const LANE_PX_MAX = 44;
const LANES_HEIGHT_WANTED = 380;
/**
 * The vertical gap in pixels between groups of timeline rows. Each group belongs to one node or one
 * step.
 */
export const GAP_PX = 20;
/** The pointer selects a bar from up to this many pixels away. */
const REACH_PX = 4;

export class Bars {
  readonly lanes: readonly Lane[];
  readonly laneHeight: number;
  /** The height of a bar, which leaves a gap to the next row. */
  readonly barHeight: number;
  readonly height: number;
  readonly times: Times;
  readonly axis: TimeAxis;
  readonly #tops: readonly number[];
  /** The index of each execution's lane (timeline row), or -1 if the execution is not shown. */
  readonly #laneOf: Int32Array;
  readonly #indexOf: Int32Array;

  constructor(lanes: readonly Lane[], times: Times, axis: TimeAxis) {
    this.lanes = lanes;
    this.times = times;
    this.axis = axis;
    this.laneHeight = Math.round(
      Math.min(LANE_PX_MAX, Math.max(LANE_PX_MIN, LANES_HEIGHT_WANTED / Math.max(1, lanes.length))),
    );
    this.barHeight = this.laneHeight - Math.max(1, 2 * Math.floor(this.laneHeight / 11));
    let top = AXIS_PX + GAP_PX / 2;
    this.#tops = lanes.map(({ name }, index) => {
      if (index > 0 && lanes[index - 1]!.name !== name) top += GAP_PX;
      top += this.laneHeight;
      return top - this.laneHeight;
    });
    this.height = top + GAP_PX / 2;
    this.#laneOf = new Int32Array(times.from.length).fill(-1);
    this.#indexOf = new Int32Array(times.from.length);
    for (let lane = 0; lane < lanes.length; lane++) {
      const { executions } = lanes[lane]!;
      for (let index = 0; index < executions.length; index++) {
        this.#laneOf[executions[index]!] = lane;
        this.#indexOf[executions[index]!] = index;
      }
    }
  }

  /** Returns the top edge of the bars in a lane. */
  topOf(lane: number): number {
    return this.#tops[lane]! + Math.floor((this.laneHeight - this.barHeight) / 2);
  }

  /**
   * Returns the box of an execution's bar, clipped to the visible range, or undefined if it is not
   * visible.
   */
  boxOf(execution: number): Box | undefined {
    const lane = this.#laneOf[execution] ?? -1;
    const { left, width } = this.axis;
    if (lane === -1) return undefined;
    const x = this.axis.xOf(this.times.from[execution]!);
    const end = Math.max(x + 1, this.axis.xOf(this.times.to[execution]!));
    if (end <= left || x >= width) return undefined;
    const start = Math.max(left, x);
    return {
      x: start,
      y: this.topOf(lane),
      width: Math.max(1, Math.min(width, end) - start),
      height: this.barHeight,
    };
  }

  at(x: number, y: number): number | undefined {
    const lane = this.#tops.findIndex((top) => y >= top && y < top + this.laneHeight);
    if (lane === -1) return undefined;
    const found = this.#nearest(lane, x);
    const box = found === undefined ? undefined : this.boxOf(found);
    return box !== undefined && x >= box.x - REACH_PX && x <= box.x + box.width + REACH_PX
      ? found
      : undefined;
  }

  /**
   * Returns the execution in a lane at position `x`, or the nearest one if none ran at that time.
   */
  #nearest(lane: number, x: number): number | undefined {
    const { executions } = this.lanes[lane]!;
    const { from, to } = this.times;
    const at = this.axis.timeAt(x);
    let [low, high] = [0, executions.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (from[executions[middle]!]! <= at) low = middle + 1;
      else high = middle;
    }
    const [before, after] = [executions[low - 1], executions[low]];
    if (before === undefined || after === undefined) return before ?? after;
    return at - to[before]! <= from[after]! - at ? before : after;
  }

  /**
   * Returns the execution that an arrow key selects. Left and right move along the lane. Up and
   * down move to the next non-empty lane at about the same time.
   */
  next(execution: number | undefined, arrow: Arrow): number | undefined {
    const lane = this.#laneOf[execution ?? -1] ?? -1;
    if (execution === undefined || lane === -1) return this.times.order[0];
    const step = arrow === 'ArrowLeft' || arrow === 'ArrowUp' ? -1 : 1;
    if (arrow === 'ArrowLeft' || arrow === 'ArrowRight')
      return this.lanes[lane]!.executions[this.#indexOf[execution]! + step] ?? execution;
    const { from, to } = this.times;
    const middle = this.axis.xOf((from[execution]! + to[execution]!) / 2);
    for (let other = lane + step; other >= 0 && other < this.lanes.length; other += step) {
      const found = this.#nearest(other, middle);
      if (found !== undefined) return found;
    }
    return execution;
  }
}
