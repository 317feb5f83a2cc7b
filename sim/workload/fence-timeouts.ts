/** An operator who lengthens and shortens the cluster's fence timeout while faults are injected. */
import { encodeValue } from '../../src/core/cell/tables/values.ts';
import type { WriteRequest } from '../../src/protocol/messages.ts';
import { FENCE_TIMEOUT_KEY } from '../../src/records/fence-timeout.ts';
import type { Cluster } from '../cluster.ts';

/** The share of seeds in which the timeout changes. */
const SEED_SHARE = 0.25;
const CHANGE_EVERY_MS = 12_000;
/** The longest is above the quorum timeout, so that a takeover can happen during a lease. */
const TIMEOUTS_MS = [0, 6000, 10_000, 20_000];

export function fenceTimeoutWrite(ms: number, write: string): WriteRequest {
  const value = encodeValue('fenceTimeout', { ms });
  return { type: 'put', table: 'fenceTimeout', key: FENCE_TIMEOUT_KEY, row: '', value, write };
}

/** Changes the timeout through random nodes during the next `forMs`. */
export function changeFenceTimeouts(cluster: Cluster, forMs: number): void {
  const random = cluster.random.fork('fence timeouts');
  if (!random.chance(SEED_SHARE)) return;
  for (let atMs = 0; atMs < forMs; atMs += random.exponential(CHANGE_EVERY_MS)) {
    const node = random.pick(cluster.nodes);
    const ms = random.pick(TIMEOUTS_MS);
    cluster.kernel.after(atMs, undefined, () => {
      const { incarnation } = node;
      if (incarnation === undefined) return;
      cluster.line(node.name, `is asked to set the fence timeout to ${ms} ms`);
      cluster.longestFenceMs = Math.max(cluster.longestFenceMs, ms);
      const request = fenceTimeoutWrite(ms, `fence timeout ${atMs}`);
      incarnation.process.run(() => incarnation.runtime.write(request, () => undefined));
    });
  }
}
