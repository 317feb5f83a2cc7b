/** A real node shows how far an installation is, and predicts runs that have `packages`. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findMicromamba } from '../../../src/executor/capabilities/micromamba.ts';
import type { RunProgressJson } from '../../../src/http/views/events.ts';
import { writeChannel } from '../../features/packages/io/channel.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const MAMBA_EXE = findMicromamba(process.env) ?? '';

scenario(
  'packages show their progress, and work in dry runs',
  { size: 1, env: { MAMBA_EXE }, skip: MAMBA_EXE === '' ? 'needs micromamba' : undefined },
  async (cluster, step) => {
    const node = cluster.alive[0]!;
    const root = cluster.newDirectory();
    const write = (name: string, text = ''): void => writeFileSync(join(root, name), text);
    const waitFor = (name: string): string => `until [ -e ${root}/${name} ]; do sleep 0.1; done`;
    const skein = async (...argv: string[]): Promise<string> => {
      const cli = await runCli(cluster, [...argv, '--data-dir', node.dataDir]);
      assert.equal(cli.code, 0, cli.stdout + cli.stderr);
      return cli.stdout;
    };
    const run = (...flags: string[]): Promise<string> =>
      skein('run', join(root, 'pipeline.yaml'), '-p', `rows=${root}/rows.csv`, ...flags);
    const channel = join(root, 'channel');
    const packages = (name: string) => ({
      channels: [`file://${channel}`, 'nodefaults'],
      dependencies: [name],
    });
    const files = { 'bin/.tool-post-link.sh': waitFor('installed') };
    writeChannel(channel, [{ name: 'tool', version: '1', files }]);
    const each = {
      foreach: '${{ params.rows }}',
      packages: packages('${{ item.tool }}'),
      cache: true,
      run: `${waitFor('ended')}; cp "\${{ item.reads }}" out`,
      outputs: { out: 'out' },
    };
    const last = { needs: ['each'], packages: packages('tool>=1'), cache: true, run: 'tool' };
    const params = { rows: { type: 'table', columns: { reads: 'file' } } };
    write('pipeline.yaml', JSON.stringify({ params, modules: { each, last } }));
    write('rows.csv', 'name,reads,tool\na,a.txt,tool\nb,b.txt,tool\n');
    for (const name of ['a.txt', 'b.txt']) write(name, name);

    await step('the installation is the progress of a module until it starts', async () => {
      await run('--detach');
      const shows = (message: RegExp, isPreparing?: true) => async (): Promise<boolean> => {
        const { modules } = await node.get<RunProgressJson>('/api/v1/runs/latest/progress');
        return modules.some((one) => message.test(one.message) && one.isPreparing === isPreparing);
      };
      await until('the download', shows(/^installing packages: 1 of 1 downloaded/, true));
      write('installed');
      await until('the start', shows(/^$/));
      write('ended');
      await skein('runs', 'wait', 'latest');
    });

    await step('a dry run finds cached results, and names a changed file', async () => {
      assert.equal((await run('--dry-run')).match(/reuse\s.* from run \w+$/gm)?.length, 3);
      write('b.txt', 'changed');
      assert.match(
        await run('--dry-run'),
        /\(a\)\s+reuse.*\n.*\(b\)\s+run\s.*: the file in column reads changed/,
      );
    });

    await step('the report of a resume does not wait for the solver', async () => {
      const argv = ['run', join(root, 'pipeline.yaml'), '--resume', 'latest', '--dry-run'];
      const cli = await runCli(cluster, [...argv, '--data-dir', node.dataDir]);
      assert.match(cli.stderr, /Not decided yet, because it depends on its packages/);
      assert.match(cli.stdout, /\(a\)\s+reuse\s+it succeeded in run/);
    });

    await step('a dry run names a new build, and a package that does not exist', async () => {
      writeChannel(channel, [{ name: 'tool', version: '2' }]);
      assert.match(await run('--dry-run'), /\(a\)\s+run\s.*packages changed: tool 1 → 2/);
      write('rows.csv', 'name,reads,tool\na,a.txt,torhc\n');
      assert.match(await run('--dry-run'), /\(a\)\s+fail\s.*torhc/);
    });
  },
);
