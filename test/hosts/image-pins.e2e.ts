/** On a real engine, a run keeps its image while the tag moves, and its cache follows the image. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import type { RunJson } from '../../src/http/views/runs.ts';
import { runCli } from '../e2e/support/cli.ts';
import { scenario } from '../e2e/support/scenario.ts';
import { boxEngine, skipUnlessBox, TEST_IMAGE, testInBox } from './support/engine-box.ts';

/** Returns a command that builds the image `app`, with this number in its variable `BUILD`. */
const build = (number: number): string =>
  `${boxEngine} import -c 'ENV PATH=/bin BUILD=${number}' ${process.env['BOX_DIR']}/busybox.tar docker.io/library/app:latest`;
const report = 'echo "build=$BUILD" >> "$SKEIN_OUTPUT"';

if (boxEngine === undefined)
  test('pins container images with Docker', { skip: skipUnlessBox('docker') }, () =>
    testInBox('docker', import.meta.filename),
  );
else
  scenario('container images are pinned for the duration of a run', {}, async (cluster, step) => {
    const node = await cluster.launch('a', { env: { PATH: process.env['PATH']! } });
    await cluster.leader();
    const project = join(cluster.root, 'project');
    mkdirSync(project);
    const skein = async (...argv: string[]): Promise<string> => {
      const { stdout, stderr } = await runCli(cluster, [...argv, '--data-dir', node.dataDir]);
      assert.notEqual(stdout, '', stderr);
      return stdout;
    };
    const run = async (modules: object): Promise<RunJson> => {
      const file = join(project, 'pipeline.json');
      writeFileSync(file, JSON.stringify({ name: 'pins', modules }));
      const { runId } = JSON.parse(await skein('run', file, '-o', 'json')) as RunJson;
      return cluster.final(runId);
    };
    const builds = ({ moduleList }: RunJson): unknown[] =>
      moduleList.flatMap(({ values }) => values['build'] ?? []).map(String);

    await step('all spellings of a name keep the image that the run built first', async () => {
      const found = await run({
        make: { run: `${build(1)}; echo image=app >> "$SKEIN_OUTPUT"` },
        first: { needs: ['make'], container: '${{ needs.make.outputs.image }}', run: report },
        move: { needs: ['first'], run: build(2) },
        items: {
          needs: ['move'],
          strategy: { matrix: { image: ['app:latest', 'docker.io/library/app'] } },
          container: '${{ matrix.image }}',
          run: report,
        },
        skipped: { if: false, container: 'localhost/absent', run: 'true' },
      });
      assert.deepEqual([found.phase, new Set(builds(found))], ['succeeded', new Set(['1'])]);
      assert.equal(found.images?.length, 1);
      assert.match(
        await skein('runs', 'view', found.runId),
        /^images:\n {2}docker\.io\/library\/app:latest \(\w+\): sha256:[0-9a-f]{12}$/m,
      );
    });

    await step('a cached module runs again only after a rebuild', async () => {
      const cached = async (): Promise<unknown[]> => {
        const found = await run({ test: { container: 'app', cache: true, run: report } });
        return [found.moduleList[0]!.phase, ...builds(found)];
      };
      assert.deepEqual(await cached(), ['succeeded', '2']);
      assert.deepEqual(await cached(), ['cached', '2']);
      execSync(build(3));
      assert.deepEqual(await cached(), ['succeeded', '3']);
    });

    await step('a cache hit reports no lost log, and a timeout is quoted as written', async () => {
      const file = join(project, 'messages.json');
      const logs = async (module: object): Promise<string> => {
        writeFileSync(file, JSON.stringify({ modules: { test: { container: 'app', ...module } } }));
        const argv = ['run', file, '--logs', '--data-dir', node.dataDir];
        const { stdout, stderr } = await runCli(cluster, argv);
        return stdout + stderr;
      };
      await logs({ cache: true, run: 'echo built' });
      const hit = await logs({ cache: true, run: 'echo built' });
      assert.match(hit, /cached: this output is from an earlier run/);
      assert.doesNotMatch(hit, /discarded/);
      assert.match(await logs({ timeout: '2s', run: 'sleep 600' }), /its timeout of 2 s/);
    });

    await step('images with different names do not share a dependency cache', async () => {
      const caches = { key: 'packages', paths: ['packages'] };
      const command = 'BUILD=$(cat packages || echo none); echo built > packages';
      const found: unknown[] = [];
      for (const container of ['app', TEST_IMAGE, 'app'])
        found.push(
          ...builds(
            await run({ test: { container, cache: caches, run: `${command}; ${report}` } }),
          ),
        );
      assert.deepEqual(found, ['none', 'none', 'built']);
    });

    await step('an image that exists nowhere fails its module', async () => {
      const found = await run({ test: { container: 'localhost/absent', run: 'true' } });
      const { code, message = '' } = found.moduleList[0]!.error ?? {};
      assert.equal(code, 'IMAGE_NOT_FOUND');
      assert.match(message, /localhost\/absent/);
    });
  });
