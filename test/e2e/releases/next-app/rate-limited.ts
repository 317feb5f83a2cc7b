/** The shop sends its customers' contacts to a provider with a rate limit, and loses its leader. */
import assert from 'node:assert/strict';
import type { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { CALLS_PER_SECOND, startCrm } from './crm.ts';
import { drained, send, type Shop } from './second-month.ts';

const CALLS = 1000;
const CUSTOMERS = 20;
const PAUSE_MS = 5000;
const WAIT_MS_MAX = 300_000;
/** The batch may take this multiple of what the rate and the pause require. */
const SLACK = 1.2;

/** Returns a summary of what it has measured. All three nodes must be running. */
export async function keepToRate(shop: Shop, cluster: Cluster): Promise<string> {
  await using crm = await startCrm();
  await shop.node.ask('PUT', '/api/v1/secrets/CRM_URL', { value: crm.url });
  const arrived = (count: number): Promise<unknown> =>
    until(`${count} calls have arrived`, () => crm.arrivals.size >= count, WAIT_MS_MAX);
  const disrupt = async (): Promise<void> => {
    await arrived(CALLS / 3);
    crm.pause(PAUSE_MS);
    await arrived((2 * CALLS) / 3);
    await cluster.kill(await cluster.leader());
    await arrived(CALLS);
  };
  // Each customer's contacts are sent together, so the first would otherwise hold up the last.
  const customerOf = (serial: number): number => Math.floor((serial * CUSTOMERS) / CALLS);
  const [ids] = await Promise.all([
    send(shop, 'contact', CALLS, (serial) => ({ user: `customer-${customerOf(serial)}` })),
    disrupt(),
  ]);

  assert.equal((await drained({ ...shop, node: await cluster.leader() }, 'contact')).failed, 0);
  const order = [...crm.arrivals.keys()];
  assert.deepEqual(order.toSorted(), ids.toSorted());
  assert.deepEqual(crm.early, []);
  assert.ok(crm.refused.paused > 0);
  const firstHalf = order.slice(0, CALLS / 2).map((id) => customerOf(ids.indexOf(id)));
  assert.equal(new Set(firstHalf).size, CUSTOMERS, 'the customers did not take turns');
  const times = [...crm.arrivals.values()];
  const tookMs = Math.round(times.at(-1)! - times[0]!);
  const requiredMs = 1000 * (CALLS / CALLS_PER_SECOND - 1) + PAUSE_MS;
  const summary = `${CALLS} calls took ${tookMs} ms instead of ${requiredMs}, and ${crm.refused.excess} exceeded the rate`;
  assert.ok(tookMs <= SLACK * requiredMs, summary);
  return summary;
}
