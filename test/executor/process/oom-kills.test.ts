/**
 * The file in which Linux counts OOM kills depends on the kernel version, the service and the
 * container.
 */
import { strict as assert } from 'node:assert';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { oomKillCounter } from '../../../src/executor/process/oom-kills.ts';
import { temporaryFolder } from '../harness.ts';

test('the OOM kill count is always read afresh from the first available source', (t) => {
  const folder = temporaryFolder(t);
  const [none, group, machine] = ['none', 'group', 'machine'].map((name) =>
    path.join(folder, name),
  ) as [string, string, string];
  writeFileSync(none, 'oom_kill_disable 0\nunder_oom 0\n');
  writeFileSync(group, 'low 0\noom 4\noom_kill 3\noom_group_kill 0\n');
  writeFileSync(machine, 'nr_free_pages 1\noom_kill 70\n');
  const count = oomKillCounter([path.join(folder, 'absent'), none, group, machine]);
  assert.equal(count(), 3);
  writeFileSync(group, 'oom_kill 5\n');
  assert.equal(count(), 5);
  assert.equal(oomKillCounter([none])(), 0);
  assert.ok(oomKillCounter()() >= 0);
});
