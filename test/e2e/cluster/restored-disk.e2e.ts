/** The leader of two nodes comes back from an older copy of its data directory. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, lstatSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { script } from '../support/test-node.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario('a leader that is restored from an image loses nothing', { size: 2 }, async (cluster) => {
  const cwd = cluster.newDirectory();
  const files = Array.from({ length: 6 }, (_, at) => `song-${at}.wav`);
  for (const file of files) writeFileSync(join(cwd, file), `sound of ${file}`);
  const convert = async (name: string, suffix: string): Promise<void> => {
    const line = `ls *.wav | "$0" "$1" exec --data-dir "$2" -- cp {} {.}.${suffix}`;
    const args = ['-c', line, process.execPath, script, cluster.dataDir(name)];
    await promisify(execFile)('sh', args, { cwd, env: cluster.environmentOf('cli') });
  };
  const runsOn = async (name: string): Promise<RunJson[]> =>
    (await cluster.node(name).get<{ runs: RunJson[] }>('/api/v1/runs')).runs;

  await cluster.redundant();
  const leader = await cluster.leader();
  const [standby] = cluster.others(leader);
  await convert(leader.name, 'old');
  const image = join(cluster.newDirectory(), 'image');
  leader.kill('SIGSTOP');
  cpSync(leader.dataDir, image, {
    recursive: true,
    preserveTimestamps: true,
    verbatimSymlinks: true,
    filter: (path) => !lstatSync(path).isSocket() && !lstatSync(path).isFIFO(),
  });
  leader.kill('SIGCONT');
  await convert(leader.name, 'newer');
  await cluster.redundant();
  const before = await runsOn(standby!.name);
  assert.equal(before.length, 2);

  await cluster.kill(leader, standby!);
  rmSync(leader.dataDir, { recursive: true });
  cpSync(image, leader.dataDir, {
    recursive: true,
    preserveTimestamps: true,
    verbatimSymlinks: true,
  });
  const restored = await cluster.launch(leader.name);
  const other = await cluster.launch(standby!.name);
  const expected = 'this node came back from an older state; the merge kept 1 newer run';
  await until('the other node reports the merge', async () =>
    (await other.status()).troubles?.some(
      ({ name, text }) => name === leader.name && text.startsWith(expected),
    ),
  );
  assert.ok(restored.event('older-state') && other.event('older-state'));
  for (const node of [restored, other]) {
    assert.equal((await runsOn(node.name)).length, 2);
    // A merge may give a run a new ID, but the old one must still lead to it.
    for (const { runId, submittedAt } of before) {
      const run = await node.get<RunJson>(`/api/v1/runs/${runId}`);
      assert.deepEqual([run.submittedAt, run.phase], [submittedAt, 'succeeded']);
    }
  }
  await convert(leader.name, 'after');
  for (const file of files)
    assert.equal(
      readFileSync(join(cwd, file.replace('.wav', '.after')), 'utf8'),
      `sound of ${file}`,
    );
});
