/** The sample sheet example runs on three nodes with real micromamba, and repeats only what has changed. */
import assert from 'node:assert/strict';
import {
  cpSync,
  globSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { micromambaEnvironment, withoutMicromamba } from '../support/micromamba.ts';
import { scenario } from '../support/scenario.ts';

const example = join(import.meta.dirname, '../../../examples/sample-sheet');

scenario(
  'a sample sheet on a share is processed with packages, and its results are published',
  { slots: 1, profile: 'default', env: micromambaEnvironment, skip: withoutMicromamba },
  async (cluster, step) => {
    const lab = join(cluster.root, 'lab');
    const results = join(lab, 'results');
    cpSync(join(example, 'lab'), lab, { recursive: true });
    // The node that receives the runs does not have the share.
    await cluster.launch('n0');
    await cluster.ready();
    for (const name of ['n1', 'n2']) {
      const mount = join(cluster.root, `mount of ${name}`);
      symlinkSync(lab, mount);
      await cluster.launch(name, { args: ['--share', `lab=${mount}`] });
    }
    await cluster.ready();

    const skein = async (...args: string[]) => {
      const cli = await runCli(cluster, [...args, '--data-dir', cluster.dataDir('n0')]);
      assert.equal(cli.code, 0, cli.stdout + cli.stderr);
      return cli.stdout;
    };
    /** Runs the example, and returns the phases of the rows and then that of the report. */
    const run = async () => {
      await skein('run', example);
      const list = await skein('module', 'list', 'latest', '-o', 'json');
      const { modules } = JSON.parse(list) as { modules: ModuleJson[] };
      const rows = modules.filter(({ item }) => item?.of === 'measure');
      return [...rows, modules.find(({ name }) => name === 'report')!].map(({ phase }) => phase);
    };
    const published = () =>
      Object.fromEntries(
        globSync(['**/*.*', '**/.*'], { cwd: results })
          .filter((name) => !name.endsWith('.skein-published'))
          .map((name) => [name, readFileSync(join(results, name), 'utf8')]),
      );
    const expected: Record<string, string> = {
      'samples/007.tsv': 'liver\t10\n',
      'samples/012.tsv': 'liver\t20\n',
      'samples/SEPT2.tsv': 'brain\t3\n',
      'tissues.tsv': 'brain\t3\nliver\t15\n',
    };

    await step('the first run publishes a result for each row', async () => {
      assert.deepEqual(await run(), ['succeeded', 'succeeded', 'succeeded', 'succeeded']);
      assert.deepEqual(published(), expected);
      assert.match(await skein('runs', 'results', 'latest'), /007 +liver +2\.5 .* 10\b/);
      assert.match(await skein('runs', 'view', 'latest'), /datamash[ =]\d/);
    });

    await step('a new row and a changed input repeat only their own work', async () => {
      const sheet = join(lab, 'samples.csv');
      const { ctimeMs } = statSync(join(results, 'samples/007.tsv'));
      writeFileSync(
        sheet,
        readFileSync(sheet, 'utf8').replace('\n', '\nnew;brain;1;readings/new.txt\n'),
      );
      writeFileSync(join(lab, 'readings/new.txt'), '7\n');
      writeFileSync(join(lab, 'readings/012.txt'), '28\n30\n31\n');
      expected['samples/new.tsv'] = 'brain\t7\n';
      expected['samples/012.tsv'] = 'liver\t30\n';
      expected['tissues.tsv'] = 'brain\t5\nliver\t20\n';
      assert.deepEqual(await run(), ['succeeded', 'cached', 'succeeded', 'cached', 'succeeded']);
      assert.deepEqual(published(), expected);
      assert.equal(statSync(join(results, 'samples/007.tsv')).ctimeMs, ctimeMs);
    });

    await step('a deleted result is restored from the cache', async () => {
      rmSync(join(results, 'samples/SEPT2.tsv'));
      assert.deepEqual(await run(), ['cached', 'cached', 'cached', 'cached', 'cached']);
      assert.deepEqual(published(), expected);
    });
  },
);
