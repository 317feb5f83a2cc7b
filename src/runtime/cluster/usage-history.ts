/**
 * Records the recent resource usage of all nodes from their beacons. Every node keeps this history,
 * so it can be read locally, even for a node that has failed. There is one ring buffer per node,
 * with one sample per time step.
 */
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import type { HostResources } from '../../protocol/messages.ts';
import type { NodeHistory } from '../api.ts';

const STEP_MS = 5000;
/** The number of samples per node, covering ten minutes. */
const STEPS = 120;
/** The maximum number of nodes tracked. The least recently seen is dropped first. */
const NODES_MAX = 2000;

interface NodeUsage {
  readonly load: number;
  readonly slotsUsed: number;
  /** Absent if the node's version does not report it. */
  readonly room?: HostResources | undefined;
}

const measures = ['load', 'slotsUsed', 'memoryUsed', 'diskFree'] as const;

/**
 * The initial capacity of a ring. Rings grow on demand, because there may be thousands of nodes.
 */
const STEPS_FIRST = 4;

/** A ring buffer of samples, indexed by time step. NaN marks a missing sample. */
interface Ring {
  values: number[];
  /** The capacity in time steps. */
  size: number;
  first: number;
  last: number;
}

export class UsageHistory {
  readonly #rings = new Map<NodeId, Ring>();

  /**
   * Records a sample.
   * @param now The monotonic time in milliseconds.
   */
  note(node: NodeId, now: number, { load, slotsUsed, room }: NodeUsage): void {
    const step = Math.floor(now / STEP_MS);
    const ring = this.#rings.get(node) ?? emptyRing(step);
    while (step - ring.first >= ring.size && ring.size < STEPS) grow(ring);
    const { values, size } = ring;
    for (let missed = Math.max(ring.last + 1, step - size + 1); missed < step; missed++)
      values.fill(NaN, ...rangeOf(missed, size));
    const [at] = rangeOf(step, size);
    values[at] = load;
    values[at + 1] = slotsUsed;
    values[at + 2] = room?.memoryUsed ?? NaN;
    values[at + 3] = room?.diskFree ?? NaN;
    ring.last = step;
    this.#rings.delete(node);
    this.#rings.set(node, ring);
    trimOldest(this.#rings, NODES_MAX);
  }

  of(node: NodeId, now: number): NodeHistory {
    const ring = this.#rings.get(node);
    const end = Math.floor(now / STEP_MS);
    const column = (measure: (typeof measures)[number]): (number | null)[] =>
      Array.from({ length: STEPS }, (_, at) => {
        const step = end - STEPS + 1 + at;
        if (ring === undefined || step > ring.last || step <= ring.last - ring.size) return null;
        const value = ring.values[rangeOf(step, ring.size)[0] + measures.indexOf(measure)]!;
        return Number.isNaN(value) ? null : value;
      });
    return {
      stepMs: STEP_MS,
      load: column('load'),
      slotsUsed: column('slotsUsed'),
      memoryUsed: column('memoryUsed'),
      diskFree: column('diskFree'),
    };
  }
}

function emptyRing(step: number): Ring {
  return { values: emptyValues(STEPS_FIRST), size: STEPS_FIRST, first: step, last: step - 1 };
}

function grow(ring: Ring): void {
  const { values, size, last } = ring;
  ring.size = Math.min(STEPS, 2 * size);
  ring.values = emptyValues(ring.size);
  for (let step = last - size + 1; step <= last; step++) {
    const [to] = rangeOf(step, ring.size);
    values.slice(...rangeOf(step, size)).forEach((value, i) => (ring.values[to + i] = value));
  }
}

function emptyValues(steps: number): number[] {
  return Array<number>(steps * measures.length).fill(NaN);
}

function rangeOf(step: number, size: number): [from: number, to: number] {
  // The step can be negative, because the monotonic clock has an arbitrary origin.
  const from = (((step % size) + size) % size) * measures.length;
  return [from, from + measures.length];
}
