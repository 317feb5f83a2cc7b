/** A workbook gives the same rows and warnings on every path by which it reaches a node. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const WARNING = /ignoring 1 row of text above it: `Run 7`/;

scenario(
  'a workbook is read wherever it comes from',
  { profile: 'default' },
  async (cluster, step) => {
    const lab = join(cluster.root, 'lab');
    const workbook = join(lab, 'samples.xlsx');
    const ledger = join(cluster.root, 'ledger');
    const incoming = join(cluster.root, 'incoming');
    for (const directory of [lab, incoming]) mkdirSync(directory);
    copyFileSync(new URL('../../pipeline/tables/fixtures/samples.xlsx', import.meta.url), workbook);
    writeFileSync(ledger, '');
    await cluster.launch('n0', { args: ['--share', `lab=${lab}`] });
    await cluster.ready();
    const node = cluster.alive[0]!;

    const run = `echo \${{ item.sample }}=\${{ item.code }} >> ${ledger}`;
    const table = { type: 'table', sheet: 'Samples' };
    const pipeline = {
      params: { samples: table },
      modules: { each: { foreach: '${{ params.samples }}', run } },
    };
    const skein = async (definition: object, ...args: string[]): Promise<string> => {
      const file = join(cluster.root, 'p.json');
      writeFileSync(file, JSON.stringify(definition));
      const cli = await runCli(cluster, [...args, file, '--data-dir', node.dataDir]);
      assert.equal(cli.code, 0, cli.stdout + cli.stderr);
      return cli.stdout + cli.stderr;
    };
    const expectRows = async (): Promise<void> => {
      const rows = (): string[] => readFileSync(ledger, 'utf8').trim().split('\n');
      await until('three rows', () => rows().length >= 3);
      assert.deepEqual(rows().toSorted(), ['007=0042', '3.10=0000', 'SEPT2=0007']);
      writeFileSync(ledger, '');
    };

    await step('a local file and a file on a share', async () => {
      for (const path of [workbook, 'share:lab/samples.xlsx']) {
        assert.match(await skein(pipeline, 'run', '-p', `samples=${path}`), WARNING);
        await expectRows();
      }
    });

    await step('an upload over HTTP', async () => {
      const upload = await node.fetch('/api/v1/blobs', {
        method: 'POST',
        headers: { 'content-type': 'application/octet-stream' },
        body: readFileSync(workbook),
      });
      const { cid } = (await upload.json()) as { cid: string };
      const body = {
        pipeline: JSON.stringify(pipeline),
        params: { samples: { cid, name: 'upload' } },
      };
      for (const route of ['pipelines:check', 'triggers:compile', 'runs']) {
        const answer = await node.ask('POST', `/api/v1/${route}`, body);
        assert.match(JSON.stringify(answer.body), WARNING);
      }
      await expectRows();
    });

    await step("a module's output", async () => {
      const list = {
        run: `cp ${workbook} out.xlsx`,
        outputs: { out: { path: 'out.xlsx', ...table } },
      };
      const each = { needs: 'list', foreach: '${{ needs.list.outputs.out }}', run };
      const output = await skein({ modules: { list, each } }, 'run');
      assert.match(output, WARNING);
      assert.match(output, /… \(2 warnings; to see more, .*\)/);
      await expectRows();
    });

    await step('a watched directory', async () => {
      const files = { path: incoming, glob: '*.xlsx', settled: '1s', poll: '1s' };
      await skein({ ...pipeline, on: { files } }, 'trigger', 'add');
      copyFileSync(workbook, join(incoming, 'new.xlsx'));
      await expectRows();
      await until('the warning', () => WARNING.test(node.errors));
    });
  },
);
