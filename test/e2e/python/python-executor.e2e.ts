/** Python's SkeinExecutor on three real nodes. Its cases are in python-executor/cases.py. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { readPythonClient } from '../../../src/http/client/client-route.ts';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import type { ModuleJson, RunJson } from '../../../src/http/views/runs.ts';
import type { Cluster } from '../support/cluster.ts';
import { micromambaEnvironment, withoutMicromamba } from '../support/micromamba.ts';
import { programsWithoutTools } from '../support/programs.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const python = process.env['TEST_PYTHON_ML'] ?? '';
const skip =
  python === ''
    ? 'TEST_PYTHON_ML does not name a Python with scikit-learn, pandas, pyarrow, Dask, Zarr and IPython'
    : undefined;
const repository = join(import.meta.dirname, '../../..');
const cases = join(import.meta.dirname, 'python-executor/cases.py');
const integrations = join(import.meta.dirname, 'python-executor/integrations.py');
const groups = join(import.meta.dirname, 'python-executor/groups.py');
const daskCases = join(import.meta.dirname, 'python-executor/dask_cases.py');
const oldDask = process.env['TEST_PYTHON_OLD_DASK'] ?? '';
const skipOldDask =
  oldDask === '' ? 'TEST_PYTHON_OLD_DASK does not name a Python with Dask 2024.8' : undefined;

function launch(cluster: Cluster, name: string): Promise<TestNode> {
  return cluster.launch(name, {
    // Each slot imports scikit-learn, which is most of this test's time. One case needs two slots.
    args: ['--slots', name === 'n1' ? '2' : '1', '--label', `rack=${name}`, '--gpu', 'test'],
    env: { PATH: `${join(cluster.root, 'bin')}:${programsWithoutTools()}` },
  });
}

interface Script {
  /** The interpreter. Default: TEST_PYTHON_ML. */
  readonly python?: string;
  /** Environment variables besides those with which the client finds the cluster's nodes. */
  readonly env?: Readonly<Record<string, string>>;
  /** Handles a line that the script prints. The script then receives the line `done`. */
  readonly onRequest?: (words: string[]) => Promise<void>;
}

/** Runs a Python script, asserts that it succeeds, and returns the lines that it printed. */
async function runScript(cluster: Cluster, args: string[], script: Script = {}): Promise<string[]> {
  const child = spawn(script.python ?? python, ['-B', ...args], {
    // The files that calls save arrive here.
    cwd: mkdtempSync(join(cluster.root, 'caller-')),
    env: {
      ...cluster.environmentOf('python'),
      PYTHONPATH: join(repository, 'clients/python/src'),
      ...script.env,
    },
  });
  const closed = once(child, 'close');
  let errors = '';
  child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  const lines: string[] = [];
  for await (const line of createInterface({ input: child.stdout })) {
    lines.push(line);
    await script.onRequest?.(line.split(' ')).then(() => child.stdin.write('done\n'));
  }
  assert.deepEqual(await closed, [0, null], errors);
  return lines;
}

// With short timeouts, a busy host loses sessions, and with them the processes that cases observe.
scenario('SkeinExecutor', { skip, profile: 'default' }, async (cluster, step) => {
  mkdirSync(join(cluster.root, 'bin'));
  symlinkSync(python, join(cluster.root, 'bin/python3'));
  const first = await launch(cluster, 'n0');
  await until('the first node', () => first.event('leader-elected'));
  for (const name of ['n1', 'n2']) await launch(cluster, name);
  await cluster.ready();

  await step('it behaves like the executors of the standard library', async () => {
    await runScript(cluster, [cases, 'Calls']);
  });

  await step('with group_calls, calls share modules but stay independent', async () => {
    await runScript(cluster, [groups, 'Groups']);
  });

  await step('programs give the same results as on a local pool', async () => {
    const compare = join(import.meta.dirname, 'python-executor/programs/compare.py');
    const resultsOn = async (pool: string): Promise<Record<string, string>> =>
      JSON.parse((await runScript(cluster, [compare, pool])).join('')) as Record<string, string>;
    const expected = await resultsOn('local');
    assert.ok(Object.keys(expected).length >= 50);
    assert.deepEqual(await resultsOn('skein'), expected);
    const withoutCloudpickle = await resultsOn('plain');
    assert.ok(Object.keys(withoutCloudpickle).length >= 30);
    assert.deepEqual({ ...expected, ...withoutCloudpickle }, expected);
  });

  await step('it sends modules, variables, chunks and large values', async () => {
    // The single-file client has its own way to extract the code for the nodes.
    writeFileSync(join(cluster.root, 'skein.py'), await readPythonClient());
    const sending = join(import.meta.dirname, 'python-executor/sending.py');
    await runScript(cluster, [sending], { env: { PYTHONPATH: cluster.root } });
  });

  await step('it takes the options of ProcessPoolExecutor', async () => {
    await runScript(cluster, [join(import.meta.dirname, 'python-executor/options.py')]);
  });

  await step('it works with joblib, Dask and IPython', async () => {
    await runScript(cluster, [integrations, 'Joblib', 'Dask', 'Notebook']);
  });

  await step('it returns warnings and files to the caller', async () => {
    await runScript(cluster, [join(import.meta.dirname, 'python-executor/reports.py')]);
  });

  await step('Dask loses no rows or writes', async () => {
    await runScript(cluster, [daskCases]);
  });

  await step(
    'GridSearchCV gives the same scores as with loky even if the leader is killed',
    async () => {
      const leader = await cluster.leader();
      const [survivor] = cluster.others(leader);
      // The client talks to the leader first, so it loses its connection as well.
      const urls = await Promise.all(
        [leader, survivor!].map(async (node) => (await node.status()).httpUrl),
      );
      const untilModule = (
        what: string,
        wanted: (module: ModuleJson) => boolean,
      ): Promise<boolean> =>
        until(what, async () => {
          const { runs } = await survivor!.get<RunListJson>('/api/v1/runs?name=grid');
          const views = await Promise.all(
            runs.map(({ runId }) => survivor!.get<RunJson>(`/api/v1/runs/${runId}`)),
          );
          return views.some(({ moduleList }) => moduleList.some(wanted));
        });
      // A call is blocked in every slot until the script's request has been answered.
      const requests = await runScript(cluster, [integrations, 'GridSearch'], {
        env: { SKEIN_API: urls.join(',') },
        async onRequest() {
          await untilModule(
            'a call on the leader is in the log',
            ({ node }) => node === leader.name,
          );
          await cluster.kill(leader);
          await untilModule('that call is lost', ({ losses }) => losses > 0);
        },
      });
      assert.deepEqual(requests, ['kill']);
      const { runs } = await survivor!.get<RunListJson>('/api/v1/runs?name=grid');
      for (const { runId } of runs) await cluster.final(runId);
      await launch(cluster, leader.name);
      await cluster.ready();
    },
  );

  await step('a burst of calls continues if the leader is killed', async () => {
    const leader = await cluster.leader();
    const urls = await Promise.all(
      [leader, ...cluster.others(leader)].map(async (node) => (await node.status()).httpUrl),
    );
    const requests = await runScript(cluster, [cases, 'Failover'], {
      env: { SKEIN_API: urls.join(',') },
      onRequest: () => cluster.kill(leader),
    });
    assert.deepEqual(requests, ['kill']);
    await launch(cluster, leader.name);
    await cluster.ready();
  });

  await step('the neighbours of a slow call do not run again if its node is killed', async () => {
    const [killed = ''] = await runScript(cluster, [groups, 'LostNode'], {
      onRequest: ([name = '']) => cluster.kill(cluster.node(name)),
    });
    await launch(cluster, killed);
    await cluster.ready();
  });

  await step('it survives the loss of the only copy of an argument or a result', async () => {
    const onRequest = async ([verb, name = '']: string[]): Promise<void> => {
      if (verb === 'kill') return cluster.kill(cluster.node(name));
      for (const node of cluster.alive) await node.ask('DELETE', `/api/v1/blobs/${name}`);
    };
    const requests = await runScript(cluster, [cases, 'Losses'], { onRequest });
    assert.equal(requests.length, 2);
  });
});

scenario(
  'SkeinExecutor installs its packages on a node without Python',
  { skip: skip ?? withoutMicromamba, profile: 'default', size: 1, env: micromambaEnvironment },
  async (cluster) => {
    await runScript(cluster, [join(import.meta.dirname, 'python-executor/packages.py')]);
  },
);

scenario(
  'SkeinExecutor with older Dask',
  { skip: skipOldDask, profile: 'default' },
  async (cluster, step) => {
    mkdirSync(join(cluster.root, 'bin'));
    symlinkSync(oldDask, join(cluster.root, 'bin/python3'));
    await launch(cluster, 'n0');
    await cluster.ready();

    await step('Dask loses no rows or writes', async () => {
      await runScript(cluster, [daskCases], { python: oldDask });
    });
  },
);
