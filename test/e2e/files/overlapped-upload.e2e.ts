/** Items start while later files are still being uploaded, through a link that the test can hold. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { socketPathOf } from '../../../src/io/paths.ts';
import type { Cluster } from '../support/cluster.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { script, type TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

const NAMES = Array.from({ length: 10 }, (_, at) => `${at}.bin`);
/** The files that pass the link before it holds the rest. The client sends as many at once. */
const EARLY = 3;
const PIPELINE = `params: { films: { type: files } }
modules:
  sum:
    foreach: \${{ params.films }}
    fail-fast: false
    run: cksum < "\${{ item.path }}" > "\${{ item.name }}.sum"
    outputs: { sum: "\${{ item.name }}.sum" }
`;
const RUN = 'exec skein run sum.yaml -p films=in --out out';
const EXEC = `ls in/*.bin > list && exec skein exec --shell -- 'cksum < {} > {}.sum' < list`;

/** A workspace with 70 MiB of new files, whose `skein` reaches a node through a proxy. */
class Laptop extends Workspace {
  node: TestNode;
  #gate = Promise.withResolvers<void>();
  #uploads = 0;

  private constructor(cluster: Cluster, node: TestNode) {
    const content = (): Buffer => Buffer.concat([randomBytes(64)], 7 * 1024 * 1024);
    super(cluster, {
      'sum.yaml': PIPELINE,
      ...Object.fromEntries(NAMES.map((name) => [`in/${name}`, content()])),
    });
    this.node = node;
  }

  static async at(cluster: Cluster, node: TestNode, t: TestContext): Promise<Laptop> {
    const laptop = new Laptop(cluster, node);
    const server = createServer((incoming, outgoing) => {
      const { method, url: path = '', headers } = incoming;
      const isHeld = path.startsWith('/api/v1/blobs?upload=') && laptop.#uploads++ >= EARLY;
      void Promise.resolve(isHeld && laptop.#gate.promise).then(() => {
        const socketPath = socketPathOf(laptop.node.dataDir, cluster.env);
        const forwarded = request({ socketPath, method, path, headers, agent: false }, (answer) => {
          outgoing.writeHead(answer.statusCode!, answer.headers).flushHeaders();
          answer.on('error', () => outgoing.destroy()).pipe(outgoing);
        });
        incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close().closeAllConnections());
    laptop.env['SKEIN_API'] = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return laptop;
  }

  get isHolding(): boolean {
    return this.#uploads > EARLY;
  }

  release(): void {
    this.#gate.resolve();
  }

  async liveRuns(): Promise<RunJson[]> {
    const { runs } = await this.node.get<{ runs: RunJson[] }>('/api/v1/runs');
    return runs.filter(({ finishedAt }) => finishedAt === null);
  }

  /** Waits until the items of the early files have succeeded, and returns the run's ID. */
  untilEarlyItems(): Promise<string> {
    return until('the first items', async () => {
      const [live] = await this.liveRuns();
      const phases = live && (await this.phases(live.runId));
      return phases === 's'.repeat(EARLY).padEnd(NAMES.length, 'r') && live!.runId;
    });
  }

  /** Returns the first letter of each item's phase. */
  async phases(runId: string): Promise<string> {
    const { moduleList } = await this.node.get<RunJson>(`/api/v1/runs/${runId}`);
    return moduleList.flatMap(({ name, phase }) => (name.includes('[') ? phase[0] : [])).join('');
  }

  async assertSums(directory: string, names = NAMES): Promise<void> {
    assert.deepEqual(
      this.find(`${directory}/*.sum`),
      names.map((name) => `${directory}/${name}.sum`),
    );
    const expected = await this.run(`for f in ${names.join(' ')}; do cksum < in/$f; done`);
    const sums = names.map((name) => this.read(`${directory}/${name}.sum`));
    assert.equal(sums.join(''), expected.stdout);
  }
}

scenario('a large batch runs while it is uploaded', { size: 3 }, async (cluster, step, t) => {
  const follower = async (): Promise<TestNode> => cluster.others(await cluster.leader())[0]!;

  await step('`skein exec` fails only the item whose file has changed', async () => {
    const laptop = await Laptop.at(cluster, await follower(), t);
    const { done } = laptop.start(EXEC);
    const runId = await laptop.untilEarlyItems();
    const changed = join(laptop.cwd, 'in/8.bin');
    writeFileSync(changed, readFileSync(changed).fill(1, 0, 64));
    laptop.release();
    const { code, stderr } = await done;
    assert.notEqual(code, 0);
    assert.match(stderr, /8\.bin changed before it was uploaded/);
    assert.equal(await laptop.phases(runId), 'ssssssssfs');
    await laptop.assertSums('in', NAMES.toSpliced(8, 1));
  });

  await step('`skein run --detach` submits only after the last file', async () => {
    const laptop = await Laptop.at(cluster, await follower(), t);
    const { done } = laptop.start('skein run sum.yaml -p films=in --detach');
    await until('a held upload', () => laptop.isHolding);
    assert.deepEqual(await laptop.liveRuns(), []);
    laptop.release();
    assert.equal((await cluster.final((await done).stdout.trim())).phase, 'succeeded');
  });

  await step('Ctrl-C lets the upload finish, and another one fails the rest', async () => {
    for (const expected of ['ssssssssss', 'sssfffffff']) {
      const laptop = await Laptop.at(cluster, await follower(), t);
      const { child, done } = laptop.start(RUN);
      let stderr = '';
      child.stderr!.on('data', (text: string) => (stderr += text));
      const runId = await laptop.untilEarlyItems();
      child.kill('SIGINT');
      await until('the notice', () => stderr.includes('uploading the remaining 7 files'));
      if (expected.includes('f')) child.kill('SIGINT');
      else laptop.release();
      await done;
      await cluster.final(runId);
      assert.equal(await laptop.phases(runId), expected);
    }
  });

  await step('`skein run` survives the loss of the leader that takes its files', async () => {
    await cluster.ready();
    const leader = await cluster.leader();
    const laptop = await Laptop.at(cluster, leader, t);
    const { done } = laptop.start(RUN);
    await laptop.untilEarlyItems();
    await cluster.kill(leader);
    laptop.release();
    laptop.node = await cluster.launch(leader.name);
    const { code, stderr } = await done;
    assert.equal(code, 0, stderr);
    await laptop.assertSums('out');
  });

  await step('`skein run` continues on another node if its node is gone for good', async () => {
    await cluster.ready();
    const lost = await follower();
    const laptop = await Laptop.at(cluster, lost, t);
    const { done } = laptop.start(RUN);
    await laptop.untilEarlyItems();
    laptop.node = await cluster.leader();
    await cluster.kill(lost);
    laptop.release();
    const { code, stderr } = await done;
    assert.equal(code, 0, stderr);
    await laptop.assertSums('out');
  });
});

const { program, skip } = released('e8a103da');

scenario(
  'a large batch is uploaded first if the cluster has a level 5 node',
  { size: 1, program, skip },
  async (cluster, _step, t) => {
    const old = cluster.node('n0');
    const current = await cluster.launch('n1', { program: script });
    await cluster.ready();
    for (const node of [old, current]) {
      const laptop = await Laptop.at(cluster, node, t);
      const { done } = laptop.start(RUN);
      await until('a held upload', () => laptop.isHolding);
      assert.deepEqual(await laptop.liveRuns(), []);
      laptop.release();
      const { code, stderr } = await done;
      assert.equal(code, 0, stderr);
      await laptop.assertSums('out');
    }
  },
);
