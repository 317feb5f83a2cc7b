/**
 * A Next.js application with Prisma and PostgreSQL installs the tarball, and is built for
 * production. It takes a burst of jobs while the leader is killed and new code is deployed. Its
 * second month follows.
 */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunSummaryJson } from '../../../../src/http/views/runs.ts';
import { NEXT_APP_MS_MAX } from '../../../support/time-limits.ts';
import type { Cluster } from '../../support/cluster.ts';
import { scenario } from '../../support/scenario.ts';
import type { TestNode } from '../../support/test-node.ts';
import { until } from '../../support/until.ts';
import { startPayments } from './payments.ts';
import {
  applicationEnv,
  deploy,
  home,
  install,
  project,
  serve,
  shell,
  skip,
  startDatabase,
  startNodes,
} from './project.ts';
import {
  checkOptions,
  checkOutcomes,
  checkRepeats,
  type Disruptions,
  type Records,
} from './records.ts';
import { overtakeBacklog, renameColumn, repairOutage, type Shop } from './second-month.ts';

const JOBS = Number(process.env['BURST_JOBS'] ?? 5000);
const VISITORS = 32;
const DRAIN_MS_MAX = 600_000;
const KINDS = ['welcome', 'remind', 'reindex', 'sync', 'charge'];
const USERS = ['ada', 'alan', 'edsger', 'grace', 'niklaus', 'declined', 'unlucky'];

/** Requests a job, and repeats the request after an error, as the sender of a webhook would. */
async function request(url: string, serial: number): Promise<void> {
  const [kind, user] = [KINDS[serial % KINDS.length], USERS[serial % USERS.length]];
  const body = JSON.stringify({ id: `${kind}-${serial}`, kind, user, requestedAt: Date.now() });
  await until(`${body} is accepted`, async () => (await fetch(url, { method: 'POST', body })).ok);
}

async function burst(cluster: Cluster, url: string): Promise<Disruptions> {
  let sent = 0;
  const sendUpTo = (share: number): Promise<unknown> =>
    Promise.all(
      Array.from({ length: VISITORS }, async () => {
        while (sent < share * JOBS) await request(url, sent++);
      }),
    );
  const disrupt = async (): Promise<Disruptions> => {
    await until('a quarter is sent', () => sent > JOBS / 4, DRAIN_MS_MAX);
    const leader = await cluster.leader();
    const hang = join(home, `hang-${leader.name}`);
    writeFileSync(hang, '');
    await until('a charge hangs on the leader', () => !existsSync(hang));
    const killedAt = Date.now();
    await cluster.kill(leader);
    await deploy(cluster, 2);
    return { killedNode: leader.name, killedAt, deployedAt: Date.now() };
  };
  const [disruptions] = await Promise.all([disrupt(), sendUpTo(0.9)]);
  // These jobs follow the deployment, however long that has taken.
  await sendUpTo(1);
  return disruptions;
}

async function endedRuns(node: TestNode): Promise<RunSummaryJson[]> {
  type Page = {
    runs: RunSummaryJson[];
    phases: Record<string, number>;
    nextCursor?: string | null;
  };
  const page = (query: string): Promise<Page> =>
    node.get(`/api/v1/runs?consistency=strong&${query}`);
  const haveEnded = async (): Promise<boolean> => {
    // Counting thousands of runs without a pause would slow the leader down.
    await sleep(500);
    const { queued = 0, running = 0 } = (await page('limit=1')).phases;
    return queued + running === 0;
  };
  await until('all jobs have ended', haveEnded, DRAIN_MS_MAX);
  const pages = [await page('limit=1000')];
  for (const { nextCursor } of pages)
    if (nextCursor) pages.push(await page(`limit=1000&cursor=${nextCursor}`));
  return pages.flatMap(({ runs }) => runs);
}

scenario(
  'a Next.js application runs its jobs through a failover, deployments and an outage',
  { skip, profile: 'default', timeoutMs: NEXT_APP_MS_MAX },
  async (cluster, _step, t) => {
    await install();
    await using postgres = await startDatabase();
    await startNodes(cluster);
    const leader = await cluster.leader();
    await leader.ask('PUT', '/api/v1/secrets/DATABASE_URL', { value: postgres.url });
    await using payments = await startPayments();
    await leader.ask('PUT', '/api/v1/secrets/PAYMENTS_URL', { value: payments.url });
    await deploy(cluster, 1);
    const tasks = [...KINDS, 'receipt', 'newsletter', 'alert', 'order', 'confirm'];
    const env = await applicationEnv(cluster, postgres, tasks);
    {
      await using server = await serve('webpack', env);
      await request(server.url, JOBS);
    }
    await using server = await serve('turbopack', env);

    const startedAt = Date.now();
    const disruptions = await burst(cluster, server.url);
    t.diagnostic(`${JOBS} jobs were accepted after ${Date.now() - startedAt} ms`);
    const runs = await endedRuns(await cluster.leader());
    t.diagnostic(`${runs.length} runs had ended after ${Date.now() - startedAt} ms`);

    const records = (await (await fetch(server.url)).json()) as Records;
    assert.equal(records.jobs.length, JOBS + 1);
    const calls = checkRepeats(records, disruptions);
    t.diagnostic(`the kill interrupted ${records.calls.length - calls.length} calls`);
    assert.ok(calls.length < records.calls.length);
    checkOutcomes({ ...records, calls }, runs);
    checkOptions(records, disruptions);

    const node = await cluster.leader();
    const { url } = server;
    const shop: Shop = {
      project,
      node,
      postgres,
      payments,
      url,
      shell: (line) => shell(line, node),
    };
    for (const event of [renameColumn, repairOutage, overtakeBacklog]) {
      const begunAt = Date.now();
      await event(shop);
      t.diagnostic(`${event.name} took ${Date.now() - begunAt} ms`);
    }
  },
);
