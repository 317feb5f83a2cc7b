/** Which cgroups a node takes over, and how it divides them. */
import assert from 'node:assert/strict';
import { chownSync, existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import {
  claimCgroups,
  probeCgroups,
  type CgroupHost,
} from '../../../../src/executor/process/cgroups/delegation.ts';
import { cgroupCores, cgroupMemory } from '../../../../src/options/cgroup.ts';
import { readText } from '../../../../src/options/read-text.ts';
import { hasLaunchers, temporaryFolder } from '../../harness.ts';
import { emptyFiles, fakeGroup } from './fake-cgroup.ts';

const skip = !hasLaunchers && 'needs Perl, and Linux on x64 or arm64';
const GIB = 2 ** 30;
const UNIT = '/system.slice/skein.service';
const [PLAIN, ENFORCING] = [{ enforcesLimits: false }, { enforcesLimits: true }];

/** The node is process 20. Its parent is 10, its child is 30, and 40 is unrelated. */
const parents = { 1: 0, 10: 1, 20: 10, 30: 20, 40: 1 };

function lab(t: TestContext, name = UNIT, delegates = true) {
  const mount = temporaryFolder(t);
  const group = fakeGroup(join(mount, name), {
    ...emptyFiles('cgroup.subtree_control cgroup.kill memory.peak memory.swap.max'),
    'cgroup.procs': '20\n30\n99',
    'cgroup.controllers': 'cpuset cpu io memory pids',
    'pids.max': 5000,
  });
  const proc: Record<string, string> = {
    '/proc/self/cgroup': `0::${name}\n`,
    '/proc/self/mountinfo': `30 20 0:26 / ${mount} rw shared:4 - cgroup2 cgroup2 rw\n`,
    '/proc/swaps': 'Filename Type Size\n/swap file 1024\n',
  };
  for (const [pid, parent] of Object.entries(parents))
    proc[`/proc/${pid}/status`] = `PPid:\t${parent}\n`;
  const asked: string[] = [];
  const host: CgroupHost = {
    pid: 20,
    uid: 0,
    read: (file) => proc[file] ?? (file.startsWith(mount) ? readText(file) : ''),
    systemctl: (...args) => {
      asked.push(args[0]!);
      return `ControlGroup=${name}\nDelegate=${delegates ? 'yes' : 'no'}\n`;
    },
    usableMemory: () => 8 * GIB,
    runsStarter: () => true,
  };
  return { group, proc, host, asked };
}

function addChildren(group: string): void {
  fakeGroup(join(group, 'skein-node'), emptyFiles('cgroup.procs cpu.weight memory.low'));
  fakeGroup(
    join(group, 'skein-modules'),
    emptyFiles('cgroup.subtree_control memory.max memory.swap.max pids.max'),
  );
}

test('a cgroup that is merely writable is left alone', { skip }, (t) => {
  for (const [name, delegates] of [
    ['/', true],
    ['/docker/c0ffee', true],
    ['/user.slice/user-0.slice/session-3.scope', false],
    ['/user.slice/user-7.slice/user@7.service/app.slice/terminal.scope', false],
    ['/system.slice/other.service/skein-modules/1', true],
  ] as const) {
    const { group, host } = lab(t, name, delegates);
    const problem = `the node's cgroup ${name} is not delegated to it`;
    assert.deepEqual(claimCgroups(ENFORCING, host), { problem, limitsProblem: problem });
    assert.equal(existsSync(join(group, 'skein-node')), false);
  }
});

test("a unit's own service manager is asked, and must name the same cgroup", { skip }, (t) => {
  const { host, asked } = lab(t, '/user.slice/user-7.slice/user@7.service/app.slice/skein.service');
  assert.equal(probeCgroups(PLAIN, host).problem, '');
  assert.deepEqual(asked, ['--user']);
  const systemctl = (): string => `ControlGroup=${UNIT}\nDelegate=yes\n`;
  assert.match(probeCgroups(PLAIN, { ...host, systemctl }).problem, /not delegated/);
});

test(
  'a cgroup is delegated to a user who owns it, but not its parent',
  { skip: skip || (process.getuid?.() !== 0 && 'needs root') },
  (t) => {
    const { group, host } = lab(t, '/jobs/skein', false);
    const problem = (): string => probeCgroups(PLAIN, { ...host, uid: 7 }).problem;
    chownSync(group, 7, statSync(group).gid);
    assert.equal(problem(), '');
    chownSync(join(group, '..'), 7, statSync(group).gid);
    assert.match(problem(), /not delegated/);
  },
);

test(
  "a cgroup with other programs is left alone, and the parent's only without limits",
  { skip },
  (t) => {
    const { group, host } = lab(t);
    const accepts = (members: string): boolean[] => {
      fakeGroup(group, { 'cgroup.procs': members });
      return [PLAIN, ENFORCING].map((request) => probeCgroups(request, host).tree !== undefined);
    };
    assert.deepEqual(accepts('20\n30'), [true, true]);
    assert.deepEqual(accepts('10\n20'), [false, true]);
    assert.deepEqual(accepts('20\n40'), [false, false]);
    // The kernel lists a process of another PID namespace as 0.
    assert.deepEqual(accepts('20\n0'), [false, false]);
  },
);

test('a daemon that a tool probe has left does not count as another program', { skip }, (t) => {
  const { group, proc, host } = lab(t);
  const start = (pid: number, parent: number, ticks: number): void => {
    proc[`/proc/${pid}/status`] = `PPid:\t${parent}\n`;
    proc[`/proc/${pid}/stat`] = `${pid} (a) b) S ${parent} ${'0 '.repeat(17)}${ticks} 0\n`;
  };
  const accepts = (members: string, request = PLAIN): boolean => {
    fakeGroup(group, { 'cgroup.procs': members });
    return probeCgroups(request, host).tree !== undefined;
  };
  start(10, 1, 400);
  start(20, 10, 500);
  start(40, 1, 450);
  start(50, 1, 510);
  start(51, 50, 520);
  start(60, 10, 510);
  assert.equal(accepts('20\n50\n51'), true);
  assert.equal(accepts('20\n40'), false, 'a program that is older than the node');
  assert.equal(accepts('10\n20\n60', ENFORCING), false, "a later child of the node's parent");
});

test('modules get no cgroups if the Perl that would put them there fails', { skip }, (t) => {
  const { group, host } = lab(t);
  const { tree, limitsProblem } = claimCgroups(PLAIN, { ...host, runsStarter: () => false });
  assert.equal(tree, undefined);
  assert.match(limitsProblem, /perl does not work on this system$/);
  assert.equal(existsSync(join(group, 'skein-node')), false);
});

test('the probe names what is missing for cgroups and for limits', { skip }, (t) => {
  const { group, proc, host } = lab(t);
  const problems = (): string[] => {
    const { problem, limitsProblem } = probeCgroups(ENFORCING, host);
    return [problem, limitsProblem];
  };
  assert.deepEqual(problems(), ['', '']);
  rmSync(join(group, 'memory.swap.max'));
  assert.match(problems().join('|'), /^\|the kernel does not account for swap/);
  proc['/proc/swaps'] = 'Filename Type Size\n';
  assert.deepEqual(problems(), ['', '']);
  fakeGroup(group, { 'cgroup.controllers': 'memory pids' });
  assert.deepEqual(problems(), ['', "the node's cgroup lacks the controllers cpu"]);
  rmSync(join(group, 'cgroup.kill'));
  assert.match(problems()[0]!, /Linux 5\.14/);
  proc['/proc/self/cgroup'] = '4:memory:/\n';
  assert.match(problems()[0]!, /does not use cgroup v2/);
  assert.equal(existsSync(join(group, 'skein-node')), false);
});

test('the node protects itself, and bounds its modules only when asked to', { skip }, (t) => {
  const { group, host } = lab(t);
  const read = (...names: string[]): string[] =>
    names.map((name) => readFileSync(join(group, name), 'utf8').trim());
  const modules = ['cgroup.subtree_control', 'memory.max', 'memory.swap.max', 'pids.max'].map(
    (name) => `skein-modules/${name}`,
  );
  addChildren(group);
  assert.equal(claimCgroups(PLAIN, host).problem, '');
  assert.deepEqual(read('skein-node/cpu.weight', 'skein-node/memory.low'), ['1000', `${GIB}`]);
  assert.deepEqual(read(...modules), ['+memory', '', '', '']);
  assert.equal(claimCgroups(ENFORCING, host).limitsProblem, '');
  assert.deepEqual(read(...modules), ['+memory +cpu +pids', `${7 * GIB}`, '0', '3976']);
  rmSync(join(group, 'skein-modules/pids.max'));
  assert.match(claimCgroups(ENFORCING, host).limitsProblem, /could not be set up: ENOENT/);
});

test("after it has moved, the node still finds its unit's cgroup and limits", { skip }, (t) => {
  const { group, proc, host } = lab(t);
  const before = probeCgroups(PLAIN, host);
  fakeGroup(group, { 'cgroup.procs': '', 'memory.max': GIB, 'cpu.max': '200000 100000' });
  fakeGroup(join(group, 'skein-node'), { 'cgroup.procs': 20, 'memory.max': 'max' });
  proc['/proc/self/cgroup'] = `0::${UNIT}/skein-node\n`;
  assert.deepEqual(probeCgroups(PLAIN, host), before);
  assert.deepEqual([cgroupMemory(host.read)?.bytes, cgroupCores(host.read)], [GIB, 2]);
});
