/** The history of runs on real nodes: searching, deleting, damage, and a backup. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RUN_AGE_MIN_MS } from '../../../src/records/limits.ts';
import type { HistoryJson } from '../../../src/features/history/http/views.ts';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { clockScript } from '../support/clock-script.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const PIPELINE = `name: report
retention: { max-runs: 1, keep-last: 0 }
params: { region: { default: eu } }
modules:
  check:
    env: { REGION: '\${{ params.region }}' }
    run: test "$REGION" != mars
`;

scenario('summaries outlive their runs and are in backups', {}, async (cluster, step) => {
  const checkout = join(cluster.root, 'checkout');
  const cli = async (node: string, args: readonly string[], code = 0): Promise<string> => {
    const result = await runCli(cluster, [...args, '--data-dir', cluster.dataDir(node)]);
    assert.equal(result.code, code, result.stdout + result.stderr);
    return code === 0 ? result.stdout : result.stdout + result.stderr;
  };
  const history = (node: string): Promise<HistoryJson> =>
    cluster.node(node).get<HistoryJson>('/api/v1/history?consistency=strong');
  const segments = (node: string): string[] =>
    readdirSync(join(cluster.dataDir(node), 'blobs'), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name))
      .filter((file) => readFileSync(file, 'latin1').startsWith('{"format":"skein-history"'));
  const damage = (node: string): void => {
    for (const file of segments(node)) {
      chmodSync(file, 0o600);
      writeFileSync(file, readFileSync(file, 'utf8').replaceAll('mars', 'moon'));
    }
  };

  mkdirSync(checkout);
  writeFileSync(join(checkout, 'report.yaml'), PIPELINE);
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.com', ...args], {
      cwd: checkout,
      encoding: 'utf8',
    });
  git('init', '-q', '-b', 'trunk');
  git('add', '.');
  git('commit', '-qm', 'Add a report');
  const commit = git('rev-parse', '--short=7', 'HEAD').trim();

  const path = (name: string): string => join(cluster.root, name);
  writeFileSync(path('ahead'), '0');
  writeFileSync(path('clock.cjs'), clockScript(path('ahead')));
  const env = { NODE_OPTIONS: `--require=${path('clock.cjs')}` };
  await cluster.launch('n0', { bootstrap: [], env });
  await until('the first node', () => cluster.node('n0').event('leader-elected'));
  await cluster.ready();
  const ids: string[] = [];
  for (const region of ['mars', 'hunter2', 'us']) {
    const args = ['run', join(checkout, 'report.yaml'), '-p', `region=${region}`, '--detach'];
    ids.push((JSON.parse(await cli('n0', [...args, '-o', 'json'])) as AcceptedJson).runId);
    await cluster.final(ids.at(-1)!, cluster.node('n0'));
  }
  const [failed, secret, retained] = ids as [string, string, string];
  // Runs age only from the node's first mark of its uptime, which it makes after a second. No
  // status shows the mark, but on a busy machine its overdue timer fires before the clock is moved.
  await sleep(2000);
  writeFileSync(path('next'), String(2 * RUN_AGE_MIN_MS));
  renameSync(path('next'), path('ahead'));
  await until('two runs to expire', async () => {
    return (await history('n0')).runs.filter(({ hasDetails }) => hasDetails).length === 1;
  });

  await cluster.launch('n1', { env });
  await cluster.redundant();
  await until('a second copy', () => segments('n1').length > 0);

  await step('any node lists and shows expired runs', async () => {
    const listed = await cli('n1', ['runs', 'history', '--branch', 'trunk', '--commit', commit]);
    assert.match(listed, /retained.*region=us\s[^]*expired.*hunter2[^]*failed.*expired.*check: /);
    const found = await cli('n1', ['runs', 'history', '--find', 'REGION=mars', '-o', 'name']);
    assert.equal(found, `${failed}\n`);
    const view = await cli('n1', ['runs', 'view', failed.split('-')[0]!], 2);
    assert.match(view, /branch trunk[^]*region: mars[^]*check +failed[^]*This run has expired/);
    assert.match(await cli('n1', ['runs', 'view', failed, '-o', 'json'], 2), /runs history --run/);
  });

  await step('`runs list` shows and filters by branch and commit', async () => {
    const listed = await cli('n1', ['runs', 'list', '--branch', 'trunk', '--commit', commit]);
    assert.match(listed, new RegExp(`BRANCH +COMMIT[^]*trunk +${commit}`));
    assert.equal(await cli('n1', ['runs', 'list', '--branch', 'trun', '-o', 'name']), '');
  });

  await step('a damaged segment is replaced by its other copy', async () => {
    const intact = await history('n0');
    damage('n0');
    assert.deepEqual(await history('n0'), intact);
  });

  const file = path('cluster.backup');
  await step('a deleted run leaves the history and later backups', async () => {
    const before = segments('n0').length;
    assert.match(await cli('n1', ['runs', 'rm', secret], 2), /has expired[^]*runs rm --expired/);
    await cli('n1', ['runs', 'rm', '--expired', secret]);
    assert.deepEqual(
      (await history('n1')).runs.map(({ runId }) => runId),
      [retained, failed],
    );
    await until('the rewritten segment', () => segments('n0').length > before);
    await until('a backup without the run', async () => {
      await cli('n0', ['backup', file, '--force']);
      return !readFileSync(file).includes('hunter2');
    });
  });

  const saved = await history('n0');
  await cluster.kill(...cluster.alive);
  await step('a restored cluster has the history', async () => {
    await cli('n2', ['restore', file]);
    const node = await cluster.launch('n2', { bootstrap: [], env });
    await until('a leader', () => node.event('leader-elected'));
    assert.deepEqual(await history('n2'), saved);
  });

  await step('a damaged segment is reported if it has no other copy', async () => {
    damage('n2');
    assert.match(await cli('n2', ['runs', 'history'], 1), /The history is incomplete/);
    const result = await runCli(cluster, [
      'backup',
      `${file}2`,
      '--data-dir',
      cluster.dataDir('n2'),
    ]);
    assert.match(result.stderr, /Runs whose history is not in the backup: [1-9]/);
  });
});
