/** Backing up a live cluster, and restoring it on an empty node. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AcceptedJson, RunJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const FILES = `name: files
modules:
  make:
    requires: { labels: [maker] }
    run: |
      mkdir out
      for i in 1 2 3; do echo "file $i" > out/$i.txt; done
      seq 900000 > out/large.txt
      seq 5000
    outputs: { all: out }
`;

const held = (release: string): string => `name: held
modules:
  wait:
    run: until [ -e '${release}' ]; do sleep 0.1; done
`;

scenario('a cluster can be backed up and restored', {}, async (cluster, step) => {
  const path = (name: string): string => join(cluster.root, name);
  const [file, release] = [path('cluster.backup'), path('release')];
  const cli = async (node: string, args: readonly string[], code = 0): Promise<string> => {
    const result = await runCli(cluster, [...args, '--data-dir', cluster.dataDir(node)]);
    assert.equal(result.code, code, result.stdout + result.stderr);
    return code === 0 ? result.stdout : result.stderr;
  };
  const submit = async (node: string, pipeline: string): Promise<string> => {
    writeFileSync(path('pipeline.yaml'), pipeline);
    const output = await cli(node, ['run', path('pipeline.yaml'), '--detach', '-o', 'json']);
    return (JSON.parse(output) as AcceptedJson).runId;
  };
  const phaseOf = async (node: string, run: string): Promise<string> =>
    (await cluster.final(run, cluster.node(node))).phase;

  await cluster.launch('n0', { bootstrap: [] });
  await until('the first node', () => cluster.node('n0').event('leader-elected'));
  await cluster.launch('n1', { args: ['--no-vote', '--label', 'maker'] });
  await cluster.ready();
  const finished = await submit('n0', FILES);
  assert.equal(await phaseOf('n0', finished), 'succeeded');
  const plain = await submit('n0', held(release));
  const deploy = "  deploy: { needs: [wait], effectful: true, run: 'true' }\n";
  const effectful = await submit('n0', held(release) + deploy);
  const waiting = await submit('n0', 'modules: { gate: { wait: { event: go } } }');
  await cluster.run(plain, 'has started', ({ modules }) => modules.claimed > 0);
  await cli('n0', ['node', 'drain', 'n1']);

  await step('a live cluster is backed up, with the files that another node holds', async () => {
    // Delete the copies of the node that makes the backup.
    const { blobs } = await cluster.node('n0').get<{ blobs: { cid: string }[] }>('/api/v1/blobs');
    for (const { cid } of blobs) await cluster.node('n0').ask('DELETE', `/api/v1/blobs/${cid}`);
    assert.match(await cli('n0', ['backup', file]), /Saved 4 runs and [6-9] files/);
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.match(await cli('n0', ['backup', file], 2), /already exists/);
    assert.match(await cli('n1', ['backup', path('other')], 2), /does not store the state/);
    assert.ok(!readdirSync(cluster.root).some((name) => name.startsWith('other')));
  });

  await step('restore cleanly rejects a truncated backup or a locked data directory', async () => {
    writeFileSync(path('truncated'), readFileSync(file).subarray(0, -1));
    assert.match(await cli('n2', ['restore', path('truncated')], 2), /it is truncated/);
    assert.ok(!existsSync(cluster.dataDir('n2')));
    assert.match(await cli('n0', ['restore', file], 6), /DATA_DIR_LOCKED/);
  });

  const later = await submit('n0', "{ name: later, modules: { a: { run: 'true' } } }");
  assert.equal(await phaseOf('n0', later), 'succeeded');
  await cluster.kill(...cluster.alive);

  await step('the restored node has the runs, tables, artifacts and logs', async () => {
    assert.match(await cli('n2', ['restore', file]), /Run \w+ was paused/);
    assert.match(await cli('n2', ['restore', file], 2), /is not empty/);
    const node = await cluster.launch('n2', { bootstrap: [] });
    // A signal is taken as soon as there is a leader.
    await until('a leader', () => node.event('leader-elected'));
    await cli('n2', ['runs', 'signal', waiting, 'go']);
    await cluster.ready([node]);
    await cli('n2', ['runs', 'download', finished, '--out', path('results')]);
    const [large = ''] = readdirSync(path('results'), { recursive: true, encoding: 'utf8' }).filter(
      (name) => name.endsWith('large.txt'),
    );
    assert.match(readFileSync(join(path('results'), large), 'utf8'), /^1\n2\n[\d\n]*900000\n$/);
    assert.match(await cli('n2', ['logs', finished, 'make']), /\b1\n[^]*\b5000\n/);
    assert.equal((await node.get<{ rows: unknown[] }>('/api/v1/tables/drains')).rows.length, 1);
  });

  await step(
    'unfinished runs continue, but effectful ones only when they are resumed',
    async () => {
      writeFileSync(release, '');
      assert.equal(await phaseOf('n2', plain), 'succeeded');
      const run = await cluster.node('n2').get<RunJson>(`/api/v1/runs/${effectful}`);
      assert.match(run.paused?.reason ?? '', /restored from a backup/);
      await cli('n2', ['runs', 'resume', effectful]);
      assert.equal(await phaseOf('n2', effectful), 'succeeded');
    },
  );

  await step('if the original cluster returns, the two merge and no run is lost', async () => {
    await cluster.launch('n0');
    await cluster.ready();
    for (const run of [finished, plain, effectful, waiting, later])
      assert.equal(await phaseOf('n2', run), 'succeeded');
    const { runs } = await cluster
      .node('n0')
      .get<{ runs: unknown[] }>('/api/v1/runs?consistency=strong');
    assert.equal(runs.length, 5);
  });

  await step(
    'skein stop requires a target if several nodes are running, and waits for the node to exit',
    async () => {
      assert.match((await runCli(cluster, ['stop'])).stderr, /Several nodes are running/);
      assert.match(await cli('n0', ['stop']), /has stopped/);
      assert.deepEqual(await cluster.node('n0').exited, { code: 0, signal: null });
      assert.match(await cli('n0', ['stop']), /No node is running/);
    },
  );
});
