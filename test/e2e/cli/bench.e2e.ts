/** `skein bench` and a temporary node, on real nodes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { BenchReport } from '../../../src/cli/commands/bench/report.ts';
import type { NodeListJson } from '../../../src/http/views/cluster.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { script, spawnTied } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const WORKFLOW = new URL('../../../examples/ci-runners/workflow.yml', import.meta.url);
const PIPELINE = `modules:
  make: { run: seq 1000 > numbers, outputs: { numbers: numbers }, requires: { labels: [ci] } }
`;

scenario(
  '`skein bench` measures a cluster and cleans up afterwards',
  { size: 2 },
  async (cluster, step) => {
    const leader = await cluster.leader();
    const other = cluster.others(leader)[0]!;
    const skein = async (...args: string[]): Promise<string> => {
      const cli = await runCli(cluster, [...args, '--data-dir', leader.dataDir]);
      assert.equal(cli.code, 0, cli.stderr);
      return cli.stdout;
    };
    const bench = (file: string): Promise<string> =>
      skein('bench', '--max-bytes', '1MiB', '--json', file);
    const file = join(cluster.root, 'bench.json');

    await step(
      'bench measures everything within its limits, and leaves nothing behind',
      async () => {
        writeFileSync(file, ' an earlier, longer report'.repeat(1000));
        assert.match(await bench(file), /Median per transport/);
        const { modules, local, links, transports } = JSON.parse(
          readFileSync(file, 'utf8'),
        ) as BenchReport;
        assert.equal(
          modules!.nodes.reduce((sum, node) => sum + node.modules, 0),
          100,
        );
        assert.ok(modules!.chainMs > 0 && local.bytes <= 2 ** 20);
        assert.deepEqual(
          links.map(({ status }) => status),
          ['measured', 'measured'],
        );
        assert.ok(links.every(({ bytes }) => bytes! > 0 && bytes! <= 2 ** 20));
        assert.deepEqual(
          transports.map(({ transport }) => transport),
          ['tcp'],
        );
        assert.equal(await skein('runs', 'list', '-o', 'name'), '');
        assert.equal((await leader.get<{ count: number }>('/api/v1/blobs')).count, 0);
      },
    );

    await step(
      "the example workflow's node runs a module, transfers its artifact and exits",
      async () => {
        writeFileSync(join(cluster.root, 'ci.yaml'), PIPELINE);
        const submitted = await skein(
          'run',
          join(cluster.root, 'ci.yaml'),
          '--detach',
          '-o',
          'name',
        );
        const { jobs } = parse(readFileSync(WORKFLOW, 'utf8')) as {
          jobs: { node: { steps: { run: string }[] } };
        };
        const command = `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"\n`;
        writeFileSync(join(cluster.root, 'skein'), command, { mode: 0o755 });
        const key = /SKEIN_KEY=([\w-]+)/.exec(await skein('key', 'show'))![1]!;
        const runner = spawnTied('bash', ['-e', '-c', jobs.node.steps.at(-1)!.run], {
          ...cluster.env,
          PATH: `${cluster.root}:${process.env['PATH']}`,
          RUNNER_TEMP: join(cluster.root, 'runner'),
          SKEIN_KEY: key,
          SKEIN_BOOTSTRAP: `127.0.0.1:${await cluster.port(leader.name)}`,
          SKEIN_EXIT_WHEN_IDLE: '3s',
          SKEIN_P2P_HOST: '127.0.0.1',
          SKEIN_P2P_PORT: '0',
          SKEIN_HTTP_PORT: '0',
        });
        runner.stdout?.resume();
        assert.deepEqual(await once(runner, 'exit'), [0, null]);
        const { moduleList } = await cluster.final(submitted.trim(), leader);
        const stores = await Promise.all([leader, other].map((node) => node.get('/api/v1/blobs')));
        assert.ok(JSON.stringify(stores).includes(moduleList[0]!.files['numbers']!.cid));
        const listed = async (): Promise<number> =>
          (await leader.get<NodeListJson>('/api/v1/nodes')).count;
        await until('the temporary node is no longer listed', async () => (await listed()) === 2);
        assert.deepEqual((await leader.status()).health?.offline, []);
      },
    );

    await step('bench explains skipped measurements', async () => {
      await skein('node', 'drain', leader.name);
      await cluster.kill(other);
      const isOffline = async (): Promise<boolean> =>
        (await leader.status()).health?.offline.length === 1;
      await until('the node is offline', isOffline);
      const { modules, links, notes } = JSON.parse(await bench('-')) as BenchReport;
      assert.deepEqual([modules, links], [null, []]);
      assert.match(
        notes.join('\n'),
        /^Offline.*\nModules were not measured, because every node is drained/,
      );
    });
  },
);
