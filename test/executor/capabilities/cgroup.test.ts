/** The limits of cgroups, and the resources that are left for modules. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { cgroupCores, cgroupMemory } from '../../../src/options/cgroup.ts';
import { groupDirectories } from '../../../src/options/own-cgroups.ts';
import { nodeGroups } from '../../../src/io/process-limits.ts';
import { offeredResources } from '../../../src/io/resources.ts';
import { resolveOptions } from '../../../src/options.ts';

const GIB = 1024 ** 3;

function reader(files: Readonly<Record<string, string | number>>): (file: string) => string {
  return (file) => (file in files ? `${files[file]}\n` : '');
}

test('the lowest cgroup v2 limit applies, even if it is set on a parent cgroup', () => {
  const read = reader({
    '/proc/self/cgroup': '0::/work.slice/skein.service',
    '/sys/fs/cgroup/work.slice/cpu.max': '250000 100000',
    '/sys/fs/cgroup/work.slice/memory.max': 2 * GIB,
    '/sys/fs/cgroup/work.slice/memory.current': 1000,
    '/sys/fs/cgroup/work.slice/memory.stat': 'anon 700\ninactive_file 300',
    '/sys/fs/cgroup/work.slice/skein.service/cpu.max': 'max 100000',
    '/sys/fs/cgroup/work.slice/skein.service/memory.max': 'max',
    '/sys/fs/cgroup/work.slice/skein.service/memory.high': 3 * GIB,
  });
  assert.equal(cgroupCores(read), 2.5);
  assert.equal(cgroupMemory(read)?.bytes, 2 * GIB);
  assert.equal(cgroupMemory(read)?.used(), 700);
});

test('cgroup v1 detection in a container resolves mount points and ignores the soft limit', () => {
  const read = reader({
    '/proc/self/cgroup': '5:cpuset:/\n4:memory:/docker/c1/inner\n1:cpu,cpuacct:/docker/c1\n0::/',
    '/proc/self/mountinfo': [
      String.raw`40 36 0:36 /docker/c1 /my\040groups/memory ro master:7 - cgroup cgroup rw,memory`,
      '41 36 0:37 /docker/c1 /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct',
    ].join('\n'),
    '/my groups/memory/memory.limit_in_bytes': '9223372036854771712',
    '/my groups/memory/inner/memory.limit_in_bytes': 4 * GIB,
    '/my groups/memory/inner/memory.soft_limit_in_bytes': GIB,
    '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us': 100_000,
    '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us': 100_000,
  });
  assert.equal(cgroupCores(read), 1);
  assert.equal(cgroupMemory(read)?.bytes, 4 * GIB);
});

test("the node's cgroup is found where only a part of the hierarchy is mounted", () => {
  const read = reader({
    '/proc/self/cgroup': '0::/box/skein.service/skein-node',
    '/proc/self/mountinfo': [
      '40 36 0:36 /box /groups rw - cgroup2 cgroup2 rw',
      '41 36 0:36 /other /others rw - cgroup2 cgroup2 rw',
    ].join('\n'),
  });
  assert.deepEqual(nodeGroups(read), [
    { name: '/box/skein.service', directory: '/groups/skein.service' },
    { name: '/box', directory: '/groups' },
  ]);
  assert.equal(groupDirectories('memory', read)[0], '/groups/skein.service/skein-node');
});

test('no resource limit is detected on a host without cgroups or quotas', () => {
  const unlimited = reader({
    '/proc/self/cgroup': '1:cpu:/',
    '/sys/fs/cgroup/cpu/cpu.cfs_quota_us': -1,
    '/sys/fs/cgroup/cpu/cpu.cfs_period_us': 100_000,
  });
  for (const read of [reader({}), unlimited]) {
    assert.equal(cgroupCores(read), Infinity);
    assert.equal(cgroupMemory(read), undefined);
  }
});

test('--reserve reduces the available slots and memory, but cannot take all of either', () => {
  const offered = (slots: number, ...reserve: string[]) =>
    offeredResources(slots, resolveOptions({ reserve }, {}).reserve, 8 * GIB);
  assert.deepEqual(offered(4, 'cpu=1,memory=2GiB'), { slots: 3, memory: 6 * GIB });
  assert.deepEqual(offered(0, 'cpu=1', 'memory=1GiB'), { slots: 0, memory: 7 * GIB });
  assert.throws(() => offered(2, 'cpu=2'), /leaves nothing for modules/);
  assert.throws(() => offered(2, 'memory=8GiB'), /leaves nothing for modules/);
  assert.throws(() => offered(2, '2'), /cpu=N, memory=SIZE/);
});
