/**
 * A Next.js application with Prisma and PostgreSQL installs the tarball, and is built for
 * production. It takes a burst of jobs while the leader is killed and new code is deployed. Its
 * second month follows.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { RunSummaryJson } from '../../../../src/http/views/runs.ts';
import { NEXT_APP_MS_MAX } from '../../../support/time-limits.ts';
import type { Cluster } from '../../support/cluster.ts';
import { freePort } from '../../support/ports.ts';
import { scenario } from '../../support/scenario.ts';
import { spawnTied, type TestNode } from '../../support/test-node.ts';
import { until } from '../../support/until.ts';
import { npm, packTarball } from '../tarball.ts';
import { startPayments } from './payments.ts';
import { startPostgres } from './postgres.ts';
import {
  checkOptions,
  checkOutcomes,
  checkRepeats,
  type Disruptions,
  type Records,
} from './records.ts';
import { overtakeBacklog, renameColumn, repairOutage, type Shop } from './second-month.ts';
import { keepToRate } from './rate-limited.ts';

const JOBS = Number(process.env['BURST_JOBS'] ?? 5000);
const VISITORS = 32;
const DRAIN_MS_MAX = 600_000;
const KINDS = ['welcome', 'remind', 'reindex', 'sync', 'charge'];
const USERS = ['ada', 'alan', 'edsger', 'grace', 'niklaus', 'declined', 'unlucky'];

const { TEST_NEXT_APP: packages = '' } = process.env;
const skip = packages === '' ? 'needs TEST_NEXT_APP' : undefined;
const home = mkdtempSync(join(tmpdir(), 'skein-next-'));
after(() => rmSync(home, { recursive: true, force: true }));
const project = join(home, 'shop');
const toolEnv = {
  HOME: home,
  PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
  NEXT_TELEMETRY_DISABLED: '1',
  CHECKPOINT_DISABLE: '1',
  // Generating the client needs no engine, and naming one keeps Prisma from downloading it.
  PRISMA_SCHEMA_ENGINE_BINARY: '/bin/false',
};

/** Runs one of the project's programs. The arguments are separated by spaces. */
function npx(line: string, env = {}): Promise<{ stdout: string; stderr: string }> {
  const [name, ...args] = line.split(' ');
  const options = { cwd: project, env: { ...toolEnv, ...env } };
  return promisify(execFile)(join(project, 'node_modules/.bin', name!), args, options);
}

/** Runs a shell command in the project, and returns all that it has printed. */
async function shell(line: string, { dataDir }: TestNode): Promise<string> {
  const PATH = `${join(project, 'node_modules/.bin')}:${toolEnv.PATH}`;
  const env = { ...toolEnv, PATH, SKEIN_DATA_DIR: dataDir };
  const options = { cwd: project, env, maxBuffer: Infinity };
  const { stdout, stderr } = await promisify(execFile)('sh', ['-c', line], options);
  return stdout + stderr;
}

async function install(): Promise<void> {
  const tarball = await packTarball(home);
  await npm(home, 'install', '-g', '--prefix', join(home, 'nodes'), tarball);
  cpSync(join(packages, 'npm'), project, { recursive: true, verbatimSymlinks: true });
  cpSync(join(import.meta.dirname, 'shop'), project, { recursive: true });
  await npm(project, 'install', '--ignore-scripts', tarball);
  await npx('prisma generate');
}

/** Starts a node, to which the project is an empty directory. */
async function launch(cluster: Cluster, name: string): Promise<void> {
  const prefix = ['unshare', '-rm', 'sh', '-c', 'mount -t tmpfs none "$0" && exec "$@"', project];
  const env = {
    PATH: toolEnv.PATH,
    DOCKER_HOST: `unix://${join(home, 'no-engine.sock')}`,
    SHOP_NODE: name,
    SHOP_HANG: join(home, `hang-${name}`),
    SHOP_FILE: join(project, 'jobs.js'),
  };
  await cluster.launch(name, { prefix, program: join(home, 'nodes/bin/skein'), env });
}

async function startNodes(cluster: Cluster): Promise<void> {
  for (const name of ['n0', 'n1', 'n2']) {
    await launch(cluster, name);
    await until('the first node', () => cluster.node('n0').event('leader-elected'));
  }
  await cluster.ready();
}

/** Builds the application without any configuration, and starts it. */
async function serve(bundler: string, env: object): Promise<AsyncDisposable & { url: string }> {
  const { stdout, stderr } = await npx(`next build --${bundler}`);
  assert.doesNotMatch(stdout + stderr, /warning|node_modules\/skein/i);
  const port = String(await freePort());
  const args = ['start', project, '-H', '127.0.0.1', '-p', port];
  const server = spawnTied(join(project, 'node_modules/.bin/next'), args, { ...toolEnv, ...env });
  const exited = once(server, 'exit');
  server.stdout!.resume();
  server.stderr!.pipe(process.stderr);
  const url = `http://127.0.0.1:${port}/jobs`;
  await until('the server answers', () => fetch(url));
  return {
    url,
    async [Symbol.asyncDispose]() {
      server.kill('SIGKILL');
      await exited;
    },
  };
}

/** Requests a job, and repeats the request after an error, as the sender of a webhook would. */
async function request(url: string, serial: number): Promise<void> {
  const [kind, user] = [KINDS[serial % KINDS.length], USERS[serial % USERS.length]];
  const body = JSON.stringify({ id: `${kind}-${serial}`, kind, user, requestedAt: Date.now() });
  await until(`${body} is accepted`, async () => (await fetch(url, { method: 'POST', body })).ok);
}

async function deploy(cluster: Cluster, release: number): Promise<void> {
  writeFileSync(join(project, 'release.js'), `export const release = ${release};`);
  await npx('skein trigger add jobs.js --all', { SKEIN_DATA_DIR: cluster.alive[0]!.dataDir });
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
    await using postgres = await startPostgres(
      join(packages, 'postgres/bin'),
      join(home, 'database'),
      join(project, 'schema.sql'),
    );
    await startNodes(cluster);
    const leader = await cluster.leader();
    await leader.ask('PUT', '/api/v1/secrets/DATABASE_URL', { value: postgres.url });
    await using payments = await startPayments();
    await leader.ask('PUT', '/api/v1/secrets/PAYMENTS_URL', { value: payments.url });
    await deploy(cluster, 1);
    const scope = [
      ...[...KINDS, 'receipt', 'newsletter', 'alert', 'order', 'confirm', 'contact'].map(
        (name) => `--start ${name}`,
      ),
      ...['input', 'delay', 'debounce', 'mutex'].map((name) => `--param ${name}`),
    ];
    const token = await npx(`skein token create shop ${scope.join(' ')}`, {
      SKEIN_DATA_DIR: leader.dataDir,
    });
    const statuses = await Promise.all(
      [leader, ...cluster.others(leader)].map((node) => node.status()),
    );
    const env = {
      DATABASE_URL: postgres.url,
      SKEIN_API: statuses.map(({ httpUrl }) => httpUrl).join(),
      SKEIN_HTTP_TOKEN: token.stdout.trim(),
    };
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
    await launch(cluster, disruptions.killedNode);
    await cluster.ready();
    t.diagnostic(await keepToRate(shop, cluster));
  },
);
