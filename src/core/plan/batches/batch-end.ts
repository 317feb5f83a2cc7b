/**
 * Finds the earliest time by which the results of all waiting items of a batch can be delivered.
 */
import { returnBytesPerMs, type Demand } from '../demand.ts';
import type { NodeForecast } from './node-forecast.ts';

/** The search stops when it knows the time to within this fraction. */
const PRECISION = 0.002;
/** A batch that takes longer than this counts as endless. */
const END_MS_MAX = 2 ** 40;

/** The waiting items, each taken to be like their average. */
export interface WaitingItems {
  readonly count: number;
  readonly typical: Demand;
  /** The size of the file that `typical.sender` has for each item. */
  readonly fileBytes: number;
}

export interface BatchEnd {
  readonly endMs: number;
  /** The number of items that the sender's link can carry to other nodes and back by then. */
  readonly awayMax: number;
}

export function batchEnd(nodes: readonly NodeForecast[], waiting: WaitingItems): BatchEnd {
  const { count, typical, fileBytes } = waiting;
  const origin = nodes.find(
    ({ capacity }) => capacity.record.nodeId === (typical.sender ?? typical.reader),
  );
  const others = nodes.filter((node) => node !== origin);
  const countAtOrigin = origin?.counter(typical, 0) ?? (() => 0);
  const counters = others.map((node) => node.counter(typical, fileBytes));
  const loads = sharedLoads(origin, others, waiting);
  const fits = (byMs: number): boolean => {
    const { min, max } = awayRange(loads, byMs);
    const elsewhere = counters.reduce((sum, counter) => sum + counter(byMs), 0);
    return Math.max(min, count - countAtOrigin(byMs)) <= Math.min(max, count, elsewhere);
  };
  let earlyMs = 1;
  let endMs = earlyMs;
  while (endMs < END_MS_MAX && !fits(endMs)) [earlyMs, endMs] = [endMs, 4 * endMs];
  while (endMs - earlyMs > PRECISION * endMs) {
    const middleMs = (earlyMs + endMs) / 2;
    if (fits(middleMs)) endMs = middleMs;
    else earlyMs = middleMs;
  }
  return { endMs, awayMax: awayRange(loads, endMs).max };
}

/**
 * A link is busy for `baseMs` if all items run at the origin, and `perItemMs` more for each that
 * does not.
 */
interface Load {
  readonly baseMs: number;
  readonly perItemMs: number;
}

/** Returns the loads of the links that all nodes share: the sender's uplink and the reader's downlink. */
function sharedLoads(
  origin: NodeForecast | undefined,
  others: readonly NodeForecast[],
  { count, typical, fileBytes }: WaitingItems,
): Load[] {
  const { links, sender, reader, resultBytes } = typical;
  const loads: Load[] = [];
  if (sender !== undefined) {
    const { busyMs, bytesPerMs } = links.of(sender).up;
    // An item that runs at the origin uses the uplink too, for the second copy of its result.
    const copies = returnBytesPerMs(typical, sender) === Infinity ? 0 : 1;
    const copiedBytes = copies * ((origin?.resultBytes ?? 0) + count * resultBytes);
    const perItemMs = (fileBytes - copies * resultBytes) / bytesPerMs;
    loads.push({ baseMs: busyMs + copiedBytes / bytesPerMs, perItemMs });
  }
  if (reader !== undefined) {
    const { bytesPerMs } = links.of(reader).down;
    const dueBytes = others.reduce((sum, node) => sum + node.resultBytes, 0);
    loads.push({ baseMs: dueBytes / bytesPerMs, perItemMs: resultBytes / bytesPerMs });
  }
  return loads;
}

/**
 * Returns how many items must and may run away from the origin if the links are to be done by a
 * time.
 */
function awayRange(loads: readonly Load[], byMs: number): { min: number; max: number } {
  const range = { min: 0, max: Infinity };
  for (const { baseMs, perItemMs } of loads) {
    const items = (byMs - baseMs) / perItemMs;
    if (perItemMs > 0) range.max = Math.min(range.max, Math.floor(items));
    else if (perItemMs < 0) range.min = Math.max(range.min, Math.ceil(items));
    else if (baseMs > byMs) range.max = -1;
  }
  return range;
}
