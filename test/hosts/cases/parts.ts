/** Clusters that are cut in two, or lose half of their machines, with people's own timing. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cli } from '../../e2e/support/cli.ts';
import { readLedger } from '../../e2e/support/ledger.ts';
import { layers, waitingFor, working } from '../../e2e/support/pipelines.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import { until } from '../../e2e/support/until.ts';
import type { HostCase } from '../support/world.ts';

const CLAIMED_AGAIN_MS = 20_000;
const ONE_CLUSTER_MS = 30_000;

const eitherOfTwo: HostCase = {
  name: 'either-of-two',
  hosts: 2,
  what: 'when either of two hosts is killed during a run, the other takes over within 20 s and lets it rejoin',
  async body({ cluster }) {
    const leader = await cluster.leader();
    for (const gone of [leader, ...cluster.others(leader)]) {
      const [stays] = cluster.others(gone);
      assert.ok(stays);
      await cluster.redundant();
      const gate = join(cluster.root, `${gone.name}-killed`);
      const held = { run: waitingFor(gate) };
      // Three modules need the slots of both nodes.
      const runId = await cluster.submit(stays, {
        ledger: cluster.ledger,
        modules: { a: held, b: held, c: held, last: { run: working(0), needs: ['a', 'b', 'c'] } },
      });
      const begunOn = ({ name }: TestNode): string[] =>
        readLedger(cluster.ledger)
          .filter((one) => one.runId === runId && one.node === name)
          .map(({ module }) => module);
      const lost = await until(`${gone.name} runs a module`, () => begunOn(gone)[0]);
      await cluster.run(runId, 'runs on both nodes', ({ modules }) => modules.claimed === 3, stays);
      await cluster.kill(gone);
      const killedAt = performance.now();
      writeFileSync(gate, '');
      await until('the lost module begins again', () => begunOn(stays).includes(lost));
      const tookMs = performance.now() - killedAt;
      assert.ok(tookMs < CLAIMED_AGAIN_MS, `it began again after ${Math.round(tookMs)} ms`);
      assert.equal((await cluster.final(runId, stays)).phase, 'succeeded');
      await cluster.launch(gone.name);
      await cluster.ready();
      await until(
        'the first leader leads',
        async () => (await cluster.leader()).name === leader.name,
      );
    }
  },
};

const halves: HostCase = {
  name: 'halves',
  what: 'both sides of a 3|2 partition execute runs, and merge within 30 s of healing',
  async body(world) {
    const { cluster } = world;
    const { others } = await world.court();
    const two = others.slice(0, 2);
    const three = cluster.others(...two);
    world.cut(two, three);
    const here = await cluster.submit(three[0]!, layers(cluster.ledger, 3, 8, 0.5));
    const there = await until('the smaller half takes a run', async () =>
      cluster.submit(two[0]!, layers(cluster.ledger, 2, 3, 0.2)).catch(() => undefined),
    );
    await cluster.final(there, two[0]);
    const healedAt = performance.now();
    await world.heal();
    const tookMs = performance.now() - healedAt;
    assert.ok(tookMs < ONE_CLUSTER_MS, `one cluster after ${Math.round(tookMs)} ms`);
    for (const runId of [here, there]) await cluster.final(runId, two[1]);
  },
};

const cable: HostCase = {
  name: 'cable',
  hosts: 2,
  what: 'a deployment and its watcher survive unplugging and reconnecting two hosts',
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    const [second] = others;
    assert.ok(second);
    await cluster.final(await cluster.submit(leader, layers(cluster.ledger, 1, 1, 0)));
    await cluster.redundant();
    world.cut([leader], [second]);
    await until('the second one goes on', () => second.event('cell-succeeded'));
    const gate = join(cluster.root, 'gate');
    const runId = await cluster.submit(leader, {
      ledger: cluster.ledger,
      modules: {
        deploy: { run: waitingFor(gate), effectful: true },
        check: { run: working(0), needs: ['deploy'] },
      },
    });
    const watcher = new Cli(cluster, ['runs', 'watch', runId, '--data-dir', leader.dataDir]);
    await until('somebody watches', () => `${watcher.stdout}${watcher.stderr}`.includes('deploy'));
    await world.heal();
    assert.ok(leader.event('cell-moving'), 'the one that led gives way');
    writeFileSync(gate, '');
    assert.equal((await cluster.final(runId, second)).phase, 'succeeded');
    const { code } = await until('the watcher is told the end', () => watcher.ended);
    assert.equal(code, 0, watcher.stderr);
    const begun = readLedger(cluster.ledger).filter((one) => one.runId === runId);
    assert.deepEqual(
      begun.map(({ module }) => module),
      ['deploy', 'check'],
    );
  },
};

export const partCases = [eitherOfTwo, halves, cable];
