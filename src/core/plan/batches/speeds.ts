/**
 * Learns how long the items of one kind take, how large their results are, and which nodes are
 * slower at them. Nodes are compared only on items of the same batch, because unlike jobs mislead.
 */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { trimOldest } from '../../lib/collections/trim-oldest.ts';
import type { NodeId } from '../../lib/ids.ts';
import { COMPARED_NODES_MAX } from '../limits.ts';
import { OUTLIER_BYTES_MIN } from './outliers.ts';

/** The number of recent items that are kept for each node. */
const SAMPLES_MAX = 8;
/** A node is rated once it and the faster nodes have run this many items together. */
const COMPARED_SAMPLES_MIN = 4;
/** A node is slow if this many of its latest items, or all that it has run, were slow. */
const SLOW_SAMPLES = 3;
/** An item is slow if it exceeds most items of each normal node by this factor and this time. */
const SLOW_FACTOR = 1.25;
const SLOW_MS_MIN = 100;
/** Items are even if none takes this many times as long as another, allowing for their sizes. */
const EVEN_FACTOR = 2;
/** Files of similar sizes fit either model, so the model changes only if the errors differ this much. */
const CLEAR_DIFFERENCE = 0.05;
/** A rating that no item has confirmed for this long is dropped. */
export const RATING_VALID_MS = 60 * 60_000;

export interface Sample {
  readonly ms: number;
  /** The size of the item's own file, or 0. */
  readonly bytes: number;
  readonly resultBytes: number;
}

/** The latest successful items of one batch on each node, oldest first. */
export type Samples = Map<NodeId, Sample[]>;

export function addSample(samples: Samples, node: NodeId, sample: Sample): void {
  const own = getOrCreate(samples, node, (): Sample[] => []);
  own.push(sample);
  if (own.length > SAMPLES_MAX) own.shift();
  trimOldest(samples, COMPARED_NODES_MAX);
}

/** Predicts a quantity from the size of an item's file. */
type BySize = (bytes: number) => number;

interface NodePace {
  readonly node: NodeId;
  readonly own: readonly Sample[];
  /** The duration of each sample, relative to the usual one for its size. */
  readonly all: readonly number[];
}

/** Takes a quantity as proportional to the size or as constant, whichever varies less on each node. */
class SizeModel {
  private readonly quantity: 'ms' | 'resultBytes';
  private isConstant = false;

  constructor(quantity: 'ms' | 'resultBytes') {
    this.quantity = quantity;
  }

  fit(groups: readonly Sample[][]): BySize {
    const all = groups.flat();
    const meanValue = mean(all.map((one) => one[this.quantity]));
    const meanBytes = mean(all.map(({ bytes }) => bytes));
    if (meanBytes === 0) return () => meanValue;
    const errorOf = (shape: BySize): number =>
      mean(groups.map((own) => variation(own.map((one) => one[this.quantity] / shape(one.bytes)))));
    const relativeSize: BySize = (bytes) => (bytes + 1) / (meanBytes + 1);
    const difference = errorOf(relativeSize) - errorOf(() => 1);
    if (Math.abs(difference) > CLEAR_DIFFERENCE) this.isConstant = difference > 0;
    return this.isConstant ? () => meanValue : (bytes) => meanValue * relativeSize(bytes);
  }
}

export class Speeds {
  /** The duration of an item on the fastest nodes. It is undefined until one has succeeded. */
  workMs: BySize | undefined;
  resultBytes: BySize = () => 0;
  /** The slowness of the slowest node. */
  slownessMax = 1;
  private readonly durations = new SizeModel('ms');
  private readonly results = new SizeModel('resultBytes');
  private readonly slow = new Map<NodeId, { readonly factor: number; readonly at: number }>();
  /** The nodes whose only item in a batch was slow. That item may have been long by nature. */
  private readonly suspected = new Map<NodeId, { readonly item: Sample; readonly at: number }>();

  /** Returns how many times as long as the fastest nodes this one takes. */
  slownessOf(node: NodeId): number {
    return this.slow.get(node)?.factor ?? 1;
  }

  expire(now: number): void {
    for (const marks of [this.slow, this.suspected])
      for (const [node, { at }] of marks) if (now - at > RATING_VALID_MS) marks.delete(node);
    this.findSlowest();
  }

  /** @param samples They must not be empty. A node without samples keeps its rating. */
  learn(samples: Samples, now: number): void {
    const groups = [...samples.values()];
    this.resultBytes = this.results.fit(groups);
    const usualMs = this.durations.fit(groups);
    const paceOf = ({ ms, bytes }: Sample): number => ms / usualMs(bytes);
    const paces = Array.from(samples, ([node, own]) => {
      const all = own.map(paceOf);
      return { node, own, all, median: quantile(all, 0.5) };
    }).sort((a, b) => a.median - b.median);
    if (paces.length > 1) this.rate(paces, usualMs, now);
    const pace = mean(
      paces.flatMap(({ node, all }) => all.map((one) => one / this.slownessOf(node))),
    );
    this.workMs = (bytes) => pace * usualMs(bytes);
  }

  private findSlowest(): void {
    this.slownessMax = Math.max(1, ...Array.from(this.slow.values(), ({ factor }) => factor));
  }

  /** Compares each node, from the fastest on, with the faster nodes that are not slow. */
  private rate(paces: readonly NodePace[], usualMs: BySize, now: number): void {
    const normal = { samples: 0, sum: 0, upper: 0, least: Infinity, most: 0 };
    const isSlow = ({ ms, bytes }: Sample): boolean =>
      ms > normal.upper * usualMs(bytes) * SLOW_FACTOR + SLOW_MS_MIN;
    for (const { node, own, all } of paces) {
      if (normal.samples === 0 || !own.slice(-SLOW_SAMPLES).every(isSlow)) {
        this.slow.delete(node);
        this.suspected.delete(node);
        normal.samples += all.length;
        normal.sum += mean(all) * all.length;
        normal.upper = Math.max(normal.upper, quantile(all, 0.75));
        normal.least = Math.min(normal.least, ...all);
        normal.most = Math.max(normal.most, ...all);
      } else if (normal.samples + own.length >= COMPARED_SAMPLES_MIN) {
        const factor = mean(all.slice(-SLOW_SAMPLES)) / (normal.sum / normal.samples);
        const areItemsEven = normal.most <= normal.least * EVEN_FACTOR;
        if (this.isConclusive(node, own, areItemsEven))
          this.slow.set(node, { factor: Math.max(1, factor), at: now });
        else this.suspected.set(node, { item: own[0]!, at: now });
      }
    }
    trimOldest(this.slow, COMPARED_NODES_MAX);
    trimOldest(this.suspected, COMPARED_NODES_MAX);
    this.findSlowest();
  }

  /**
   * Whether a node's slow items show that the node is slow. That takes two, which may be from
   * different batches, unless the size of a large file says how much work the only one was.
   * @param areItemsEven Whether all items of the normal nodes took the usual time for their size.
   */
  private isConclusive(node: NodeId, own: readonly Sample[], areItemsEven: boolean): boolean {
    const [only] = own;
    if (own.length > 1 || this.slow.has(node)) return true;
    if (areItemsEven && only!.bytes >= OUTLIER_BYTES_MIN) return true;
    return (this.suspected.get(node)?.item ?? only) !== only;
  }
}

/** Returns the mean deviation as a fraction of the mean. */
function variation(values: readonly number[]): number {
  const middle = mean(values);
  return middle === 0 ? 0 : mean(values.map((value) => Math.abs(value - middle))) / middle;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.round(share * (values.length - 1))]!;
}
