/** Runs each example of `skein init` on a real node, with the command that `init` prints. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { NODE_WITH_TOOLS, scenario } from '../support/scenario.ts';

const noFfmpeg = spawnSync('ffmpeg', ['-version']).status === 0 ? false : 'ffmpeg is not installed';

scenario(
  '`skein init` creates working pipelines from its templates',
  NODE_WITH_TOOLS,
  async (cluster, step, t) => {
    const node = cluster.node('n0');
    const root = cluster.newDirectory();
    const results = (name: string): string => join(root, name, 'results');
    const run = (name: string, file: string): ReturnType<typeof runCli> =>
      runCli(cluster, ['run', file, '--logs', '--out', results(name), '--data-dir', node.dataDir]);
    const initAndRun = async (name: string): Promise<void> => {
      const { stdout } = await runCli(cluster, ['init', name, '--dir', join(root, name)]);
      const [, file = ''] = / run (\S+) --logs --out results$/m.exec(stdout) ?? [];
      const ran = await run(name, file);
      assert.equal(ran.code, 0, ran.stdout + ran.stderr);
    };

    await step('the hello template runs', async () => {
      await initAndRun('hello');
      const text = readFileSync(join(results('hello'), 'loud.txt'), 'utf8');
      assert.equal(text, 'HELLO, WORLD, FROM N0\n');
    });

    await step('the sweep template runs', async () => {
      await initAndRun('sweep');
      const rows = readFileSync(join(results('sweep'), 'ranking.csv'), 'utf8')
        .trim()
        .split('\n');
      assert.deepEqual([rows.length, rows[1]], [7, '0.3,0,0.000000000000']);
    });

    await step('ci packages a good project and fails a broken one', async () => {
      mkdirSync(join(root, 'ci/src/results'), { recursive: true });
      writeFileSync(join(root, 'ci/src/results/table.c'), '');
      await initAndRun('ci');
      const listed = execFileSync('tar', ['-tzf', join(results('ci'), 'project.tar.gz')]);
      assert.deepEqual(listed.toString().trim().split('\n').sort(), [
        './',
        './pipeline.yaml',
        './src/',
        './src/results/',
        './src/results/table.c',
      ]);
      writeFileSync(join(root, 'ci', 'broken.sh'), 'if then\n');
      assert.equal((await run('ci', join(root, 'ci'))).code, 1);
    });

    await t.test(
      'the transcode template preserves every frame and the audio',
      { skip: noFfmpeg },
      async () => {
        await initAndRun('transcode');
        const query = '-v error -show_entries stream=codec_name,nb_frames -of csv=p=0'.split(' ');
        const streams = execFileSync('ffprobe', [
          ...query,
          join(results('transcode'), 'video.mp4'),
        ]);
        assert.match(streams.toString(), /^h264,150\naac,/);
      },
    );
  },
);
