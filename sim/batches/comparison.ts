/** Compares the time of a batch with a pull scheduler's, and with that on a smaller cluster. */
import { MBIT } from '../ports/host-links.ts';
import type { BatchResult, BatchRunner } from './batch-run.ts';
import type { BatchCase, BatchHost } from './cases.ts';
import { pullSchedulerMs } from './pull-scheduler.ts';

export interface Comparison {
  /** The first batch, before any link or speed was measured. */
  readonly cold: BatchResult;
  readonly warm: BatchResult;
  /** The second batch on the cluster without its worst node. */
  readonly smaller: BatchResult;
  readonly pullMs: number;
}

export function compare(
  batch: BatchCase,
  clusterOf: (hosts: readonly BatchHost[]) => BatchRunner,
): Comparison {
  const { hosts, items } = batch;
  const whole = clusterOf(hosts);
  const cold = whole.run(items);
  const warm = whole.run(items);
  const reduced = clusterOf(hosts.toSpliced(worstHost(batch), 1));
  reduced.run(items);
  return { cold, warm, smaller: reduced.run(items), pullMs: pullSchedulerMs(batch) };
}

/** Returns the position of the host that takes longest to return an item, other than the user's. */
function worstHost({ hosts, items }: BatchCase): number {
  const { bytes, workMs, resultBytes } = items[0]!;
  const itemMs = ({ downMbit, slowness, upMbit }: BatchHost): number =>
    bytes / (downMbit * MBIT) + workMs * slowness + resultBytes / (upMbit * MBIT);
  const times = hosts.slice(1).map(itemMs);
  return 1 + times.indexOf(Math.max(...times));
}
