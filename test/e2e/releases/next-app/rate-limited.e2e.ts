/** The shop sends its customers' contacts to a provider with a rate limit, and loses its leader. */
import assert from 'node:assert/strict';
import { NEXT_APP_MS_MAX } from '../../../support/time-limits.ts';
import type { Cluster } from '../../support/cluster.ts';
import { scenario } from '../../support/scenario.ts';
import { until } from '../../support/until.ts';
import { CALLS_PER_SECOND, startCrm, type Crm } from './crm.ts';
import {
  applicationEnv,
  deploy,
  install,
  serve,
  skip,
  startDatabase,
  startNodes,
} from './project.ts';
import { drained, send } from './second-month.ts';

const CALLS = 1000;
const CUSTOMERS = 20;
const PAUSE_MS = 5000;
const WAIT_MS_MAX = 300_000;
/** The batch may take this multiple of what the rate and the pause require. */
const SLACK = 1.2;

scenario(
  'a Next.js application keeps to the rate of a provider through a pause and a failover',
  { skip, profile: 'default', timeoutMs: NEXT_APP_MS_MAX },
  async (cluster, _step, t) => {
    await install();
    await using postgres = await startDatabase();
    await using crm = await startCrm();
    await startNodes(cluster);
    const leader = await cluster.leader();
    // Only `contact` runs here, but the other tasks of its file name their secrets too.
    const secrets = { DATABASE_URL: postgres.url, PAYMENTS_URL: crm.url, CRM_URL: crm.url };
    for (const [name, value] of Object.entries(secrets))
      await leader.ask('PUT', `/api/v1/secrets/${name}`, { value });
    await deploy(cluster, 1);
    const env = await applicationEnv(cluster, postgres, ['contact']);
    await using shop = await serve('turbopack', env);
    t.diagnostic(await keepToRate(shop, crm, cluster));
  },
);

/** Returns a summary of what it has measured. */
async function keepToRate(shop: { url: string }, crm: Crm, cluster: Cluster): Promise<string> {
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

  assert.equal((await drained({ node: await cluster.leader() }, 'contact')).failed, 0);
  const order = [...crm.arrivals.keys()];
  assert.deepEqual(order.toSorted(), ids.toSorted());
  assert.deepEqual(crm.early, []);
  assert.ok(crm.refused.paused > 0);
  const firstHalf = order.slice(0, CALLS / 2).map((id) => customerOf(ids.indexOf(id)));
  assert.equal(new Set(firstHalf).size, CUSTOMERS, 'the customers did not take turns');
  const times = [...crm.arrivals.values()];
  const tookMs = Math.round(times.at(-1)! - times[0]!);
  const requiredMs = 1000 * (CALLS / CALLS_PER_SECOND - 1) + PAUSE_MS;
  const seconds = Map.groupBy(times, (at) => Math.floor((at - times[0]!) / 1000));
  const perSecond = Array.from(
    { length: tookMs / 1000 + 1 },
    (_, at) => seconds.get(at)?.length ?? 0,
  );
  const summary = `${CALLS} calls took ${tookMs} ms instead of ${requiredMs}, and ${crm.refused.excess} exceeded the rate; arrivals in each second: ${perSecond.join(' ')}`;
  assert.ok(tookMs <= SLACK * requiredMs, summary);
  return summary;
}
