/**
 * Assigns a run's executions to lanes, the rows of the timeline. Lanes are grouped by node or by
 * step (a group of similar modules; see steps.ts).
 */
import { moduleOf, nodeOf, type Times } from './executions.ts';
import type { RunModel } from '../run-model.ts';
import { stepsOf } from '../steps.ts';

export interface Lane {
  /** The name of the node or step. Lanes with the same name are adjacent. */
  readonly name: string;
  /** The lane's executions in time order. They do not overlap. */
  readonly executions: number[];
}

/**
 * Returns lanes grouped by node. Each node gets as many lanes as it had concurrent executions.
 * @param slots The minimum number of lanes of each node. Lanes that are not needed stay empty.
 */
export function lanesOf(model: RunModel, times: Times, slots: ReadonlyMap<string, number>): Lane[] {
  const groups = new Groups();
  for (const name of slots.keys()) groups.of(name);
  for (const execution of times.order)
    groups.add(nodeOf(model, execution), execution, times.from[execution]!, times.to[execution]!);
  return [...groups.lanes]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([name, { lanes }]) => {
      while (lanes.length < (slots.get(name) ?? 0)) lanes.push({ name, executions: [] });
      return lanes;
    });
}

/**
 * In a group of at most this many similar modules, a timeline row is also reserved while a module
 * is queued, so that each module's waiting time is visible.
 */
const WAITS_SHOWN_MAX = 12;

/** Returns lanes grouped by step, in dependency order. */
export function stepLanesOf(model: RunModel, times: Times): Lane[] {
  const { list, stepOf } = stepsOf(model);
  const groups = new Groups();
  const { ready, from, to, order } = times;
  for (const execution of order) {
    const step = list[stepOf[moduleOf(model, execution)]!]!;
    const hasWait = step.members.length <= WAITS_SHOWN_MAX;
    const start = hasWait ? ready[execution]! : from[execution]!;
    groups.add(step.name, execution, start, to[execution]!);
  }
  const places = new Map(list.map(({ name }, position) => [name, position]));
  return [...groups.lanes]
    .toSorted(([a], [b]) => places.get(a)! - places.get(b)!)
    .flatMap(([, { lanes }]) => lanes);
}

class Groups {
  readonly lanes = new Map<string, { readonly lanes: Lane[]; readonly free: FreeLanes }>();

  of(name: string): { readonly lanes: Lane[]; readonly free: FreeLanes } {
    let group = this.lanes.get(name);
    if (group === undefined) this.lanes.set(name, (group = { lanes: [], free: new FreeLanes() }));
    return group;
  }

  add(name: string, execution: number, from: number, to: number): void {
    const { lanes, free } = this.of(name);
    const lane = free.take(from) ?? lanes.push({ name, executions: [] }) - 1;
    lanes[lane]!.executions.push(execution);
    free.give(lane, to);
  }
}

/**
 * A min-heap of lanes ordered by when they become free. A heap is needed because a node may have a
 * thousand lanes.
 */
class FreeLanes {
  readonly #heap: { readonly lane: number; readonly at: number }[] = [];

  /**
   * Removes and returns the lane that has been free the longest at time `at`, or undefined if all
   * are busy.
   */
  take(at: number): number | undefined {
    const [first] = this.#heap;
    if (first === undefined || first.at > at) return undefined;
    const last = this.#heap.pop()!;
    if (last !== first) this.#sink(last);
    return first.lane;
  }

  give(lane: number, at: number): void {
    const heap = this.#heap;
    let position = heap.push({ lane, at }) - 1;
    while (position > 0) {
      const above = (position - 1) >> 1;
      if (heap[above]!.at <= at) break;
      [heap[position], heap[above]] = [heap[above]!, heap[position]!];
      position = above;
    }
  }

  #sink(moved: { readonly lane: number; readonly at: number }): void {
    const heap = this.#heap;
    let position = 0;
    for (;;) {
      let below = 2 * position + 1;
      if (below + 1 < heap.length && heap[below + 1]!.at < heap[below]!.at) below += 1;
      if (below >= heap.length || heap[below]!.at >= moved.at) break;
      heap[position] = heap[below]!;
      position = below;
    }
    heap[position] = moved;
  }
}
