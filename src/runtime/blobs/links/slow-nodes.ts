/** Keeps second copies away from the nodes that they would take long to reach. */
import type { NodeId } from '../../../core/lib/ids.ts';
import { knownSpeed } from '../../../core/plan/estimates.ts';
import { SLOW_TARGET_DELAY_MS, SLOW_TARGET_FACTOR } from '../limits.ts';

/** Returns the bytes per second at which a node receives files, or 0 if that is unknown. */
export type RateTo = (node: NodeId) => number;

/**
 * Returns the nodes at which `bytes` arrive about as soon as at the fastest one, in their order.
 * Small differences are ignored, so that equal nodes share the copies.
 */
export function withoutSlow(
  nodes: readonly NodeId[],
  bytes: number,
  rateTo: RateTo = () => 0,
): NodeId[] {
  const times = nodes.map((node) => (bytes / knownSpeed(rateTo(node))) * 1000);
  const soonestMs = Math.min(...times);
  const latestMs = Math.max(soonestMs * SLOW_TARGET_FACTOR, soonestMs + SLOW_TARGET_DELAY_MS);
  return nodes.filter((_, at) => times[at]! <= latestMs);
}

/** Moves the slow nodes to the end. */
export function slowLast(nodes: readonly NodeId[], bytes: number, rateTo?: RateTo): NodeId[] {
  return [...new Set([...withoutSlow(nodes, bytes, rateTo), ...nodes])];
}
