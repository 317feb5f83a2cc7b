/**
 * Tries each failure of a client's first node, during each kind of call, on all three clients. One
 * real node stands behind all addresses.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { basename, join } from 'node:path';
import type { TestContext } from 'node:test';
import type { RunSummaryJson } from '../../../src/http/views/runs.ts';
import type { Cluster } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { scenario } from '../support/scenario.ts';
import { CLIENTS, hasPython, type Actions, type NewClient } from './failover/clients.ts';
import { deadPort, FaultyFront, type Fault } from './failover/faulty-front.ts';

const LINES = Array.from({ length: 2000 }, (_, at) => String(at + 1));
/** It is too large for a pack of small files. */
const FILE_BYTES = 300_000;

interface Bench {
  readonly cluster: Cluster;
  readonly nodeUrl: string;
  /** A finished run that has printed `LINES`, and has made a copy of `content`. */
  readonly run: string;
  readonly content: Buffer;
}

interface Column {
  /** Matches the request at which the first node fails. */
  readonly trigger: RegExp;
  check(client: Actions, bench: Bench): Promise<void>;
}

const COLUMNS: Readonly<Record<string, Column>> = {
  submit: {
    trigger: /^POST \/api\/v1\/runs$/,
    async check(client, { cluster }) {
      const directory = cluster.newDirectory();
      const [file, name] = [join(directory, 'pipeline.yaml'), basename(directory).toLowerCase()];
      writeFileSync(file, `{ name: ${name}, modules: { make: { run: 'true' } } }`);
      const runId = await client.submit(file);
      const path = `/api/v1/runs?name=${name}`;
      const { runs } = await cluster.node('n0').get<{ runs: RunSummaryJson[] }>(path);
      assert.deepEqual(
        runs.map((run) => run.runId),
        [runId],
      );
    },
  },
  wait: {
    trigger: /\/events/,
    check: async (client, { run }) => void (await client.wait(run)),
  },
  'follow logs': {
    trigger: /\/log\?/,
    check: async (client, { run }) => assert.deepEqual(await client.logs(run), LINES),
  },
  upload: {
    trigger: /^POST \/api\/v1\/blobs(?:\?|$)/,
    async check(client, { cluster }) {
      const content = randomBytes(FILE_BYTES);
      const { moduleList } = await cluster.final(await submitCopy(cluster, client, content));
      const { cid } = moduleList[0]!.files['result']!;
      const copy = await cluster.node('n0').fetch(`/api/v1/blobs/${cid}/content`);
      assert.ok(content.equals(await copy.bytes()));
    },
  },
  download: {
    trigger: /\/content/,
    async check(client, { cluster, run, content }) {
      const directory = cluster.newDirectory();
      await client.download(run, directory);
      assert.ok(content.equals(readFileSync(globSync(`${directory}/**/copy.bin`)[0]!)));
    },
  },
};

function submitCopy(cluster: Cluster, client: Actions, content: Buffer): Promise<string> {
  const directory = cluster.newDirectory();
  const [file, data] = [join(directory, 'pipeline.yaml'), join(directory, 'data.bin')];
  const make = {
    inputs: { data: '${{ params.data }}' },
    outputs: { result: 'copy.bin' },
    run: `cp "$data" copy.bin; seq ${LINES.length}`,
  };
  writeFileSync(data, content);
  writeFileSync(file, JSON.stringify({ params: { data: { type: 'file' } }, modules: { make } }));
  return client.submit(file, data);
}

function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** Lets the timeouts of this process expire at once for the connections to a front that has failed. */
function skipSilence(t: TestContext, fronts: ReadonlySet<FaultyFront>): void {
  const { mock } = t.mock.method(Socket.prototype, 'setTimeout');
  const timer = setInterval(() => {
    const ports = [...fronts].filter(({ hasFailed }) => hasFailed).map(({ port }) => port);
    for (const socket of new Set(mock.calls.map((call) => call.this as Socket)))
      if (socket.timeout && !socket.destroyed && ports.includes(socket.remotePort!))
        socket.emit('timeout');
  }, 300);
  t.after(() => clearInterval(timer));
}

type Cell = (newClient: NewClient, column: Column) => Promise<void>;

async function tryRow(t: TestContext, cell: Cell): Promise<void> {
  const cells = Object.entries(CLIENTS).flatMap(([client, newClient]) =>
    Object.entries(COLUMNS).map(([action, column]) => {
      const skip = client === 'Python' && !hasPython && 'python3 is not installed';
      return t.test(`${action} with ${client}`, { skip }, () => cell(newClient, column));
    }),
  );
  await Promise.all(cells);
}

const FAULTS: Readonly<Record<string, Fault>> = {
  'a connection that goes silent': 'silent',
  "a proxy's 502": 502,
  "a proxy's 503": 503,
  "a proxy's 504": 504,
  'a node without a quorum': 'no quorum',
  'a restart': 'restart',
};

const options = { size: 1, env: { PATH: process.env['PATH'] ?? '' } };

scenario(
  'every client survives every failure of its first node',
  options,
  async (cluster, _, t) => {
    const cache = { XDG_CACHE_HOME: join(cluster.root, 'cache') };
    Object.assign(process.env, cluster.env, cache);
    const env = { ...cluster.environmentOf('client'), ...cache };
    const nodeUrl = (await cluster.node('n0').status()).httpUrl;
    const content = randomBytes(FILE_BYTES);
    const run = await submitCopy(cluster, CLIENTS['skein/tasks']!([nodeUrl], env), content);
    assert.equal((await cluster.final(run)).phase, 'succeeded');
    const bench = { cluster, nodeUrl, run, content };
    const refusing = urlOf(await freePort());
    const concurrency = true;
    const withFirst =
      (url: string): Cell =>
      (newClient, column) =>
        column.check(newClient([url, nodeUrl], env), bench);

    await t.test('a refused connection', { concurrency }, (row) =>
      tryRow(row, withFirst(refusing)),
    );

    const skip = process.platform !== 'linux' && 'needs Linux';
    await t.test('a host that is off', { concurrency, skip }, async (row) => {
      await using off = await deadPort();
      await tryRow(row, withFirst(urlOf(off.port)));
    });

    for (const [name, fault] of Object.entries(FAULTS))
      await t.test(name, { concurrency }, (row) => {
        const fronts = new Set<FaultyFront>();
        if (fault === 'silent') skipSilence(row, fronts);
        return tryRow(row, async (newClient, column) => {
          await using front = await new FaultyFront(nodeUrl, fault, column.trigger).listen();
          const silence = { SILENT_PORT: String(front.port), SILENT_FROM: column.trigger.source };
          // After a restart, the client must return to its first node.
          const api = [urlOf(front.port), fault === 'restart' ? refusing : nodeUrl];
          const client = newClient(api, { ...env, ...(fault === 'silent' && silence) });
          fronts.add(front);
          await column.check(client, bench).finally(() => fronts.delete(front));
          assert.ok(front.hasFailed, 'the client did not meet the failure');
        });
      });
  },
);
