/** Containers on a whole node: the example, files, and an engine that comes and goes. It runs in an engine box. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../../e2e/support/cli.ts';
import { scenario } from '../../e2e/support/scenario.ts';
import { until } from '../../e2e/support/until.ts';
import { TEST_IMAGE } from '../support/engine-box.ts';

const EXAMPLE = join(import.meta.dirname, '../../../examples/container');

scenario('a node runs modules in containers', {}, async (cluster, step) => {
  const node = await cluster.launch('a', { env: { PATH: process.env['PATH']! } });
  await cluster.leader();
  const path = (name: string): string => join(cluster.root, name);
  const skein = async (...argv: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runCli(cluster, [...argv, '--data-dir', node.dataDir]);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  };
  const submit = async (modules: object): Promise<string> => {
    writeFileSync(path('pipeline.json'), JSON.stringify({ modules }));
    return (await skein('run', path('pipeline.json'), '-d')).trim();
  };
  const container = { image: TEST_IMAGE, volumes: `${cluster.root}:/shared` };

  await step('the example passes source, inputs and outputs', async () => {
    const images = ['image', 'server'].flatMap((name) => ['-p', `${name}=${TEST_IMAGE}`]);
    await skein('run', EXAMPLE, ...images, '--out', path('out'));
    const [page = ''] = globSync(path('out/**/page.html'));
    assert.match(readFileSync(page, 'utf8'), /Hello from a container/);
  });

  await step('caches, checkpoints, progress and summaries work', async () => {
    const cache = { key: 'k', paths: ['kept'] };
    const runId = await submit({
      save: {
        container,
        cache,
        run: 'mkdir kept; echo cached | tee kept/file > $GITHUB_STEP_SUMMARY',
      },
      resume: {
        needs: ['save'],
        container,
        cache,
        checkpoint: 'state every 1s',
        retry: { attempts: 2, backoff: '1ms' },
        run: `if [ $SKEIN_ATTEMPT = 2 ]; then cat kept/file state/file; exit; fi
          echo saved > state/file; echo 50% halfway > $SKEIN_PROGRESS
          until [ -e /shared/seen ]; do sleep 0.1; done; sleep 3; exit 1`,
      },
    });
    await until('the progress', async () =>
      JSON.stringify(await node.get(`/api/v1/runs/${runId}/progress`)).includes('"halfway"'),
    );
    writeFileSync(path('seen'), '');
    assert.equal((await cluster.final(runId)).phase, 'succeeded');
    assert.match(await skein('logs', runId, 'resume'), /^cached\nsaved\n$/m);
    assert.equal(await skein('runs', 'summary', runId, 'save'), 'cached\n');
  });

  await step('a module outlasts a dead engine without losing an attempt', async () => {
    const run = 'echo $SKEIN_ATTEMPT; [ -e /shared/up ] || { touch /shared/up; sleep 600; }';
    const runId = await submit({ a: { container, run } });
    await until('the module', () => existsSync(path('up')));
    execFileSync('box-engine', ['stop']);
    await until('the explanation', async () =>
      (await skein('module', 'explain', runId, 'a')).includes('a running container engine'),
    );
    execFileSync('box-engine', ['start'], { stdio: 'ignore' });
    assert.equal((await cluster.final(runId)).phase, 'succeeded');
    // Both executions were the first attempt.
    assert.equal(await skein('logs', runId, 'a'), '1\n1\n');
  });
});
