/** Finds the critical path of a run and suggests how to shorten it. */
import { isEarlier, moduleOf, type Times } from './executions.ts';
import type { RunModel } from './run-model.ts';
import { groupName } from './steps.ts';
import { grouped } from '../ui/format.ts';

/**
 * No advice is given unless one cause accounts for at least this fraction of the run's duration.
 */
const SHARE_MIN = 0.1;
/**
 * A module counts as running alone if, on average, fewer than this many modules (itself included)
 * ran during its execution. The margin above 1 allows for brief overlaps.
 */
const ALONE_MAX = 1.3;
/**
 * To find out why a module waited, its waiting time is split into this many intervals. If other
 * modules of the run started in every interval, the cause is taken to be a lack of slots.
 */
const TURNS = 8;

/**
 * Returns the executions on the critical path, in time order. The predecessor of each execution is
 * whatever it waited for longest: a dependency, or an earlier execution of the same module.
 */
export function criticalPath(model: RunModel, { from, to, order }: Times): number[] {
  const { needs, itemOf } = model;
  const lastItem = new Map<number, number>();
  const earlier = new Map<number, number[]>();
  let last = -1;
  for (const execution of order) {
    if (isEarlier(model, execution)) {
      const module = moduleOf(model, execution);
      earlier.set(module, [...(earlier.get(module) ?? []), execution]);
      continue;
    }
    if (last === -1 || to[execution]! >= to[last]!) last = execution;
    const of = itemOf[execution]!;
    const known = lastItem.get(of);
    if (of !== -1 && (known === undefined || to[execution]! > to[known]!))
      lastItem.set(of, execution);
  }
  /**
   * Returns the execution that this one waited for, or -1. That is the module's previous execution
   * if it has one, or else the dependency that ended last. A dependency that never ran is replaced
   * by its own dependencies.
   */
  const before = (execution: number): number => {
    const module = moduleOf(model, execution);
    let found = -1;
    for (const one of earlier.get(module) ?? [])
      if (
        one !== execution &&
        to[one]! <= from[execution]! &&
        (found === -1 || to[one]! > to[found]!)
      )
        found = one;
    if (found !== -1) return found;
    const seen = new Set<number>();
    const rest = [itemOf[module] === -1 ? module : itemOf[module]!];
    for (let next = rest.pop(); next !== undefined; next = rest.pop())
      for (const need of needs[next]!) {
        if (seen.has(need)) continue;
        seen.add(need);
        const ended = lastItem.get(need) ?? need;
        if (from[ended] === 0) rest.push(need);
        else if (found === -1 || to[ended]! > to[found]!) found = ended;
      }
    return found;
  };
  const path: number[] = [];
  for (; last !== -1; last = before(last)) path.push(last);
  return path.toReversed();
}

export interface Advice {
  /**
   * The start of the advice sentence, such as `71 % of the time was spent in `. It is followed by
   * `name` and `rest`.
   */
  readonly text: string;
  /** The name of a module or a group of modules, or '' for none. */
  readonly name: string;
  readonly rest: string;
}

/** A breakdown of the time on the critical path. */
interface Spent {
  waitedMs: number;
  fetchedMs: number;
  /** Time spent in executions that had to be repeated. */
  againMs: number;
  /** Executions and their running time, by group name. */
  readonly groups: Map<string, { readonly executions: number[]; ms: number }>;
  /** Time spent in executions that had to be repeated, by group name. */
  readonly again: Map<string, number>;
  readonly waits: (readonly [from: number, to: number])[];
}

function spentOn(model: RunModel, times: Times, path: readonly number[]): Spent {
  const { from, fetched, to, begin } = times;
  const spent: Spent = {
    waitedMs: 0,
    fetchedMs: 0,
    againMs: 0,
    groups: new Map(),
    again: new Map(),
    waits: [],
  };
  let reached = begin;
  for (const execution of path) {
    const start = from[execution]!;
    if (start > reached) {
      spent.waits.push([reached, start]);
      spent.waitedMs += start - reached;
    }
    spent.fetchedMs += Math.max(0, fetched[execution]! - Math.max(reached, start));
    const ms = Math.max(0, to[execution]! - Math.max(reached, fetched[execution]!));
    reached = Math.max(reached, to[execution]!);
    const name = groupName(model.names[moduleOf(model, execution)]!);
    if (isEarlier(model, execution)) {
      spent.againMs += ms;
      spent.again.set(name, (spent.again.get(name) ?? 0) + ms);
      continue;
    }
    const group = spent.groups.get(name) ?? { executions: [], ms: 0 };
    spent.groups.set(name, group);
    group.executions.push(execution);
    group.ms += ms;
  }
  return spent;
}

/**
 * Describes the largest use of time on the critical path. Returns undefined if nothing stands out.
 */
export function advice(model: RunModel, times: Times, path: readonly number[]): Advice | undefined {
  const { from, to, begin, end } = times;
  const { waitedMs, fetchedMs, againMs, groups, again, waits } = spentOn(model, times, path);
  const [most] = [...groups].toSorted(([, a], [, b]) => b.ms - a.ms);
  if (most === undefined || end <= begin) return undefined;
  const [name, { executions, ms }] = most;
  const load = new Load(times);
  const share = (part: number): string =>
    `${Math.round((100 * part) / (end - begin))} % of the time`;
  const largest = Math.max(waitedMs, fetchedMs, againMs, ms);
  if (largest < SHARE_MIN * (end - begin)) return undefined;
  if (largest === fetchedMs)
    return {
      text: `${share(fetchedMs)} was spent fetching files`,
      name: '',
      rest: '. Smaller files or a faster network would shorten the run.',
    };
  if (largest === againMs)
    return {
      text: `${share(againMs)} was spent on executions of `,
      name: [...again].toSorted(([, a], [, b]) => b - a)[0]![0],
      rest: ' that had to be repeated.',
    };
  if (largest === waitedMs)
    return {
      text: `${share(waitedMs)} was spent waiting`,
      name: '',
      rest:
        load.queuedMs(waits) > waitedMs / 2
          ? ' for a free slot. More slots would shorten the run.'
          : '. Ready modules were held up by other runs, a pause or their own requirements.',
    };
  const spans = executions.map((execution) => [from[execution]!, to[execution]!] as const);
  const isAlone = load.during(spans) < ALONE_MAX;
  const text = `${share(ms)} was spent in `;
  if (executions.length > 1)
    return {
      text,
      name,
      rest: `, a chain of ${grouped(executions.length)} modules that ran in sequence.`,
    };
  return {
    text,
    name: model.titles[executions[0]!]!,
    rest: isAlone
      ? ', which ran alone on one slot. Splitting it up would let it use the other slots.'
      : '. Speed up this module first to shorten the run.',
  };
}

/** Measures how many modules ran concurrently. */
class Load {
  /** Sorted start times and end times, each with prefix sums. */
  readonly #starts: Summed;
  readonly #ends: Summed;

  constructor({ from, to, order }: Times) {
    this.#starts = new Summed(Float64Array.from(order, (module) => from[module]!));
    this.#ends = new Summed(Float64Array.from(order, (module) => to[module]!));
  }

  /**
   * Returns how much of the given waiting time was caused by a lack of slots. A wait counts if
   * other modules kept starting throughout it.
   */
  queuedMs(waits: readonly (readonly [from: number, to: number])[]): number {
    return waits.reduce((sum, [from, to]) => {
      const turn = (to - from) / TURNS;
      for (let at = from; at < to - turn / 2; at += turn)
        if (this.#starts.count(at) === this.#starts.count(at + turn)) return sum;
      return sum + to - from;
    }, 0);
  }

  /** Returns the average concurrency during the spans. */
  during(spans: readonly (readonly [from: number, to: number])[]): number {
    let [worked, length] = [0, 0];
    for (const [from, to] of spans) {
      worked += this.#until(to) - this.#until(from);
      length += to - from;
    }
    return length === 0 ? 0 : worked / length;
  }

  /** Returns the combined running time of all modules up to `at`. */
  #until(at: number): number {
    return this.#starts.before(at) - this.#ends.before(at);
  }
}

class Summed {
  readonly #sorted: Float64Array;
  readonly #first: number;
  readonly #sums: Float64Array;

  constructor(times: Float64Array) {
    this.#sorted = times.sort();
    // Sum offsets from the first time, because sums of epoch timestamps would lose millisecond
    // precision.
    this.#first = times[0] ?? 0;
    this.#sums = new Float64Array(times.length + 1);
    for (const [index, at] of times.entries())
      this.#sums[index + 1] = this.#sums[index]! + (at - this.#first);
  }

  /** Returns how many of the timestamps are earlier than `at`. */
  count(at: number): number {
    let [low, high] = [0, this.#sorted.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#sorted[middle]! < at) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the sum of `at - time` over all times earlier than `at`. */
  before(at: number): number {
    const count = this.count(at);
    return count * (at - this.#first) - this.#sums[count]!;
  }
}
