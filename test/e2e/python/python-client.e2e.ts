/** The Python client against real nodes. Its cases are in python-client/. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { programsWithoutTools } from '../support/programs.ts';
import { scenario, type Step } from '../support/scenario.ts';
import { script, type TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const repository = join(import.meta.dirname, '../../..');
const python = spawnSync(
  process.env['TEST_PYTHON_OLDEST'] ?? 'python3',
  ['-c', 'import sys; assert sys.version_info >= (3, 9); print(sys.executable, end="")'],
  { encoding: 'utf8' },
).stdout;
const skip = python ? undefined : 'Python 3.9 or later is not installed';

/** @param library The directory from which Python imports `skein`. */
async function runPython(cluster: Cluster, library: string, ...args: string[]): Promise<string> {
  const nodes = await Promise.all(
    cluster.alive.map(async (node) => {
      const { name, pid, dataDir } = node;
      return { name, pid, dataDir, url: (await node.status()).httpUrl };
    }),
  );
  const env = {
    ...cluster.environmentOf('python'),
    PYTHONPATH: library,
    TEST_NODES: JSON.stringify(nodes),
    TEST_CLI: JSON.stringify([process.execPath, script]),
  };
  return (await promisify(execFile)(python, ['-B', ...args], { env, cwd: cluster.root })).stdout;
}

async function checkExample(cluster: Cluster, step: Step): Promise<void> {
  const example = join(cluster.root, 'example');
  cpSync(join(repository, 'examples/python'), example, { recursive: true });
  const edit = (file: string, change: (text: string) => string): void =>
    writeFileSync(join(example, file), change(readFileSync(join(example, file), 'utf8')));
  const run = async (): Promise<string> => {
    const cli = await runCli(cluster, ['run', example, '-p', 'slope=3', '-o', 'json']);
    assert.equal(cli.code, 0, cli.stdout + cli.stderr);
    const { moduleList } = JSON.parse(cli.stdout) as RunJson;
    assert.deepEqual(moduleList.find(({ name }) => name === 'report')!.values, { slope: 3 });
    return moduleList
      .filter(({ item }) => item !== null)
      .map(({ phase }) => phase)
      .join();
  };

  await step(
    "the CLI reuses the Python client's results until an imported file changes",
    async () => {
      edit('report.py', (text) => text.replace('The slope', 'The best slope'));
      assert.equal(await run(), 'cached,cached,cached');
      edit('regression.py', (text) => text.replace('300', '301'));
      assert.equal(await run(), 'succeeded,succeeded,succeeded');
    },
  );

  await step('validate reports an unknown function and a syntax error', async () => {
    const validate = async (): Promise<string> => {
      const cli = await runCli(cluster, ['pipeline', 'validate', example]);
      assert.equal(cli.code, 2);
      return cli.stderr;
    };
    edit('pipeline.yaml', (text) => text.replace('#train', '#trian'));
    assert.match(await validate(), /does not define `trian`[^]*did you mean `train`/);
    edit('regression.py', (text) => `if x = 1: pass\n${text}`);
    assert.match(await validate(), /regression\.py:1 SyntaxError/);
  });
}

scenario('the Python client runs pipelines on a cluster', { skip }, async (cluster, step, t) => {
  const served = join(cluster.root, 'served');
  mkdirSync(served);
  symlinkSync(python, join(served, 'python3'));
  const env = { PATH: `${served}:${programsWithoutTools()}` };
  const launch = (name: string, ...args: string[]): Promise<TestNode> =>
    cluster.launch(name, { env, args: ['--label', `name=${name}`, ...args] });
  const first = await launch('n0');
  await until('the first node', () => first.event('leader-elected'));
  for (const name of ['n1', 'n2']) await launch(name, '--tls-self-signed');
  await cluster.ready();
  const response = await fetch(`${(await first.status()).httpUrl}/client/skein.py`);
  writeFileSync(join(served, 'skein.py'), await response.text());
  const cases = (file: string): Promise<string> =>
    runPython(cluster, served, join(import.meta.dirname, 'python-client', file));
  const submitExample = async (library: string): Promise<void> => {
    const output = await runPython(cluster, library, join(repository, 'examples/python/submit.py'));
    assert.match(output, /The slope is 3\.0\.\n$/);
  };

  await step('the served file runs the example', () => submitExample(served));
  await checkExample(cluster, step);

  const hasPip = spawnSync(python, ['-c', 'import setuptools, wheel, pip']).status === 0;
  await t.test(
    'pip installs the Python client offline',
    { skip: !hasPip && 'pip, setuptools or wheel is missing' },
    async () => {
      const [copy, target] = [join(cluster.root, 'package'), join(cluster.root, 'installed')];
      cpSync(join(repository, 'clients/python'), copy, { recursive: true });
      const offline = ['--no-index', '--no-build-isolation', '--no-cache-dir', '--no-compile'];
      await runPython(cluster, '', '-m', 'pip', 'install', ...offline, '--target', target, copy);
      assert.ok(existsSync(join(target, 'skein/py.typed')));
      await submitExample(target);
    },
  );

  await step(
    'it submits, and reads results, logs and artifacts',
    async () => void (await cases('runs.py')),
  );
  await step('numbers keep their types', async () => void (await cases('number_types.py')));
  await step(
    'it sends the same files as the command line',
    async () => void (await cases('files.py')),
  );
  await step(
    'it handles faulty servers and certificates',
    async () => void (await cases('connections.py')),
  );
  await step('it continues when its node is killed', async () => void (await cases('failover.py')));
});
