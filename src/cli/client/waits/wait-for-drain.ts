/** Waits for the modules of a drained node to end, for `skein node drain --deadline`. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeJson, NodeWorkJson } from '../../../http/views/cluster.ts';
import type { Client } from '../../../client/client.ts';

const POLL_MS = 500;

export interface DrainProgress {
  readonly node: NodeJson;
  readonly work: NodeWorkJson;
  readonly isComplete: boolean;
}

/** Returns the node's progress once it is drained and idle, or when the time is up. */
export async function waitForDrain(
  client: Client,
  nodeId: string,
  deadlineMs: number,
): Promise<DrainProgress> {
  const endsAt = performance.now() + deadlineMs;
  for (;;) {
    const node = await client.call('GET /api/v1/nodes/{node}', { node: nodeId });
    const work = await client.call('GET /api/v1/nodes/{node}/modules', { node: nodeId });
    // A node that was undrained meanwhile may be idle now, but can get a module at any moment.
    // Cancelled modules keep their slots during their grace period.
    const isIdle = node.state === 'dead' || (node.state === 'draining' && node.slotsUsed === 0);
    const isComplete = isIdle && work.count === 0;
    const leftMs = endsAt - performance.now();
    if (isComplete || leftMs <= 0) return { node, work, isComplete };
    await sleep(Math.min(POLL_MS, leftMs));
  }
}
