/** Computes the estimate for one node from what a module demands. */
import type { NodeId } from '../lib/ids.ts';
import type { LinkQueues } from './batches/link-queues.ts';
import type { Speeds } from './batches/speeds.ts';
import type { Estimate } from './estimates.ts';
import { missingBytes, moveTimeMs, type InputLocations } from './locality.ts';
import type { NodeCapacity } from './placement.ts';

/** What a module demands of any node that runs it. */
export interface Demand {
  readonly now: number;
  readonly links: LinkQueues;
  readonly locations: InputLocations;
  /** The node that is expected to send the missing inputs. */
  readonly sender: NodeId | undefined;
  /** The duration on the fastest nodes. */
  readonly workMs: number;
  readonly speeds: Speeds | undefined;
  readonly resultBytes: number;
  /** The node through which the user downloads the result. */
  readonly reader: NodeId | undefined;
  /** Whether the result waits for a second copy if it is made on `reader`, or if there is none. */
  readonly isCopied: boolean;
}

export function estimateOn(demand: Demand, capacity: NodeCapacity, waitMs = 0): Estimate {
  const { now, links, locations, sender, workMs, speeds, resultBytes } = demand;
  const { nodeId } = capacity.record;
  const bytes = missingBytes(locations, nodeId);
  const isSent = sender !== undefined && sender !== nodeId && bytes > 0;
  const sendRate = isSent ? links.of(sender).up.bytesPerMs * 1000 : Infinity;
  const bytesPerSecond = Math.min(capacity.bytesPerSecond, sendRate);
  const moveMs = Math.max(
    moveTimeMs(locations, nodeId, bytesPerSecond, now),
    isSent ? links.fetchMs(sender, nodeId, bytes) - waitMs : 0,
  );
  const slowness = speeds?.slownessOf(nodeId) ?? 1;
  const predictedMs = workMs * slowness;
  const returnMs = resultBytes / returnBytesPerMs(demand, nodeId);
  const sumMs = waitMs + moveMs + predictedMs + returnMs;
  return { waitMs, bytes, bytesPerSecond, moveMs, predictedMs, slowness, returnMs, sumMs };
}

/** Returns the rate at which a result leaves a node, or Infinity if it need not. */
export function returnBytesPerMs({ links, reader, isCopied }: Demand, node: NodeId): number {
  const sendRate = links.of(node).up.bytesPerMs;
  if (reader === undefined || reader === node) return isCopied ? sendRate : Infinity;
  return Math.min(sendRate, links.of(reader).down.bytesPerMs);
}
