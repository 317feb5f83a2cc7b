/** The detection of cgroups that Linux kills as a whole. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { detectGroupKill } from '../../../src/executor/capabilities/group-kill.ts';

const MIB = 2 ** 20;

function detect(group: string, controls: Readonly<Record<string, string | number>>) {
  const files: typeof controls = {
    '/proc/self/cgroup': `0::${group}`,
    '/proc/self/mountinfo': '30 25 0:26 / /sys/fs/cgroup ro,nosuid - cgroup2 cgroup rw',
    ...controls,
  };
  return detectGroupKill((file) => `${files[file.replace('/sys/fs/cgroup/', '')] ?? ''}\n`);
}

test('a container with memory.oom.group draws a warning that names its limit and the remedy', () => {
  const found = detect('/', { 'memory.oom.group': 1, 'memory.max': 600 * MIB })!;
  assert.equal(found.limit, 600 * MIB);
  assert.match(found.warning, /600 MiB.*singleProcessOOMKill/);
  assert.equal(detect('/', { 'memory.oom.group': 0, 'memory.max': 600 * MIB }), undefined);
});

test('only a limit at or above the cgroup with memory.oom.group kills the node', () => {
  const controls = { 'a/memory.oom.group': 1, 'a/memory.max': 'max', 'a/b/memory.max': MIB };
  assert.equal(detect('/a/b', controls)!.limit, undefined);
  assert.equal(detect('/a/b', { ...controls, 'memory.max': 2 * MIB })!.limit, 2 * MIB);
});
