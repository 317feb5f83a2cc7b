/** What `--module-user` and `--enforce-limits` allow a container, as far as that needs no engine. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { allowOptions } from '../../../src/executor/drivers/container/allowed-options.ts';
import { allowVolumes } from '../../../src/executor/drivers/container/allowed-volumes.ts';
import { droppedLimits, memoryFailure } from '../../../src/executor/drivers/container/limits.ts';
import { runArguments } from '../../../src/executor/drivers/container/run-arguments.ts';
import type { Confinement } from '../../../src/executor/shared/confinement.ts';
import {
  confinementProblem,
  probeEngine,
  type Engine,
} from '../../../src/executor/capabilities/container-engine.ts';
import { temporaryFolder } from '../harness.ts';

const MIB = 2 ** 20;
const POSIX = { skip: process.platform === 'win32' && 'Windows nodes run no containers' };

const user = { name: 'job', uid: 4300, gid: 4301, groups: [4301, 44], home: '/' };
const limits = { memory: 64 * MIB, cpuWeight: 200, processes: 100 };
const docker: Engine = { name: 'docker', path: 'docker', isRootless: false };
const limited: Confinement = { enforcesLimits: true, allowedOptions: [], allowedVolumes: [] };
const isolated: Confinement = { ...limited, enforcesLimits: false, user };

function argumentsOf(confinement: Confinement, options: string, sharesFiles = true): string {
  const request = { image: 'a', reference: 'a', volumes: [], options: options.match(/\S+/g) ?? [] };
  const settings = { request, mark: 's/b-1', sharesFiles, network: [], gpus: undefined };
  return runArguments(
    docker,
    { ...settings, confinement, limits: confinement.enforcesLimits ? limits : undefined },
    { path: '/x', work: '/x/work' },
    '5:6',
    [6, 999],
  )
    .args.filter((word) => /^--(?:user|group|cap|security-opt=no|mem|cpu|pids)/.test(word))
    .join(' ');
}

test("a container runs as the module user, without capabilities or the node's groups", () => {
  const confined = '--user=4300:4301 --security-opt=no-new-privileges --cap-drop=ALL';
  assert.equal(argumentsOf(isolated, ''), confined);
  assert.equal(argumentsOf(isolated, '', false), confined, "a service's image chooses no user");
  assert.equal(
    argumentsOf({ ...isolated, allowedOptions: ['--user'] }, '-u root'),
    '--security-opt=no-new-privileges --user=root',
  );
});

test('with a module user, any option that is not known to be harmless needs consent', () => {
  const allow = (text: string, ...allowedOptions: string[]): string =>
    allowOptions(text.split(' '), { user, allowedOptions }, undefined).options.join(' ');
  assert.equal(
    allow('-e A=1 -m1g --shm-size 1g --net none --read-only'),
    '--env=A=1 --memory=1g --shm-size=1g --network=none --read-only',
  );
  const refused = {
    '--privileged': 'privileged',
    '-u root': 'user=root',
    '-v/:/host': 'volume=/:/host',
    '--mount type=bind,src=/,dst=/host': 'mount=type=bind,src=/,dst=/host',
    '--env-file /key': 'env-file=/key',
    '--cidfile=/key': 'cidfile=/key',
    '-e SKEIN_KEY': 'env=SKEIN_KEY',
    '--env SKEIN*': 'env=SKEIN*',
    '--ipc host': 'ipc=host',
    '--net container:other': 'network=container:other',
    '--security-opt no-new-privileges=false': 'security-opt=no-new-privileges=false',
    '--group-add 0': 'group-add=0',
    '-qP': 'publish-all',
    '--not-invented-yet 1': 'not-invented-yet=1',
  };
  for (const [text, consent] of Object.entries(refused)) {
    assert.throws(
      () => allow(text, '--ipc=shareable'),
      ({ message }: Error) => message.endsWith(`\`--allow-container-option ${consent}\``),
      text,
    );
    for (const given of [consent, consent.split('=')[0]])
      assert.ok(allow(text, `--${given}`).endsWith(consent));
  }
});

test("a pipeline's options can lower the limits, but not raise them", () => {
  const set = (memory: number, processes: number): string =>
    `--memory=${memory} --memory-swap=${memory} --cpu-shares=2048 --pids-limit=${processes}`;
  assert.ok(argumentsOf(limited, '--device /dev/kvm').endsWith(set(64 * MIB, 100)));
  assert.ok(argumentsOf(limited, '-m 32m --pids-limit 9').endsWith(`999 ${set(32 * MIB, 9)}`));
  for (const text of [
    '-m 65m',
    '--memory=0',
    '--memory=1e9',
    '--memory-swap -1',
    '--pids-limit -1',
    '--pids-limit 101',
    '-c 9999',
    '--cgroup-parent /',
    '--cgroups disabled',
    '--cgroup-conf memory.max=max',
    '--oom-kill-disable',
  ]) {
    const allowedOptions = [text.split(/[ =]/)[0]!];
    assert.throws(() => argumentsOf({ ...limited, allowedOptions }, text), /is refused/, text);
  }
  for (const text of ['--privileged', '--cap-add cap_sys_admin', '--security-opt unmask=ALL'])
    assert.throws(() => argumentsOf(limited, text), /could undo `--enforce-limits`/, text);
  argumentsOf({ ...limited, allowedOptions: ['--privileged'] }, '--privileged');
});

test('with a module user, a volume must lie where the operator allows it', POSIX, (t) => {
  const root = realpathSync(temporaryFolder(t));
  for (const name of ['data/set', 'data/open/inner', 'data-private'])
    mkdirSync(join(root, name), { recursive: true, mode: 0o755 });
  chmodSync(join(root, 'data/open'), 0o775);
  symlinkSync('../data-private', join(root, 'data/out'));
  symlinkSync('set', join(root, 'data/latest'));
  const source = (text: string, allowedVolumes = [`${root}/data/`, 'shared:ro']): string =>
    allowVolumes([text], { user, allowedVolumes })[0]!.source;

  assert.equal(source(`${root}/data/latest:/d`), `${root}/data/set`);
  assert.equal(source(`${root}/data/open:/d`), `${root}/data/open`);
  assert.equal(source('shared:/d:ro'), 'shared');
  assert.equal(source('/temporary'), '');
  assert.equal(source('./a:/d', ['/']), './a');
  for (const [text, message] of Object.entries({
    [`${root}/data-private:/d`]: /--allow-container-volume \S+data-private`/,
    [`${root}/data/../data-private:/d:ro`]: /--allow-container-volume \S+data-private:ro`/,
    [`${root}/data/out:/d`]: /leads to \S+data-private\./,
    [`${root}/data/out/..:/d`]: /is refused/,
    [`${root}/data/open/inner:/d`]: /could replace \S+inner with a link/,
    [`${root}/data/missing:/d`]: /cannot find/,
    [`${root}/missing:/d`]: /--allow-container-volume \S+missing`/,
    './a:/d': /could replace its source/,
    'shared:/d': /--allow-container-volume shared`/,
    'other:/d:ro': /--allow-container-volume other:ro`/,
  }))
    assert.throws(() => source(text), message, text);

  const owner = { ...user, uid: process.getuid!() };
  assert.throws(
    () => allowVolumes([`${root}/data:/d`], { user: owner, allowedVolumes: [root] }),
    /could replace/,
  );
});

test('an engine that drops limits or maps users is not used', POSIX, async (t) => {
  const path = join(temporaryFolder(t), 'engine');
  const problem = async (info: object, confinement: Confinement): Promise<string> => {
    writeFileSync(path, `#!/bin/sh\necho '${JSON.stringify(info)}'`, { mode: 0o755 });
    return confinementProblem((await probeEngine(path))!, confinement);
  };
  const limiting = { MemoryLimit: true, CPUShares: true, PidsLimit: true };
  const able = { OSType: 'linux', CgroupVersion: '2', ...limiting };
  const host = { cgroupVersion: 'v2', cgroupControllers: ['cpu', 'memory', 'pids'] };
  for (const info of [able, { host }]) assert.equal(await problem(info, { ...limited, user }), '');
  for (const info of [
    { ...able, MemoryLimit: false },
    { host: { ...host, cgroupControllers: ['memory', 'pids'] } },
  ])
    assert.match(await problem(info, limited), /cannot apply `--enforce-limits`/);
  assert.match(await problem({ ...able, SecurityOptions: ['name=userns'] }, isolated), /remaps/);
  assert.match(await problem({ host: { security: { rootless: true } } }, isolated), /rootless/);
});

test("a container's own cgroup decides whether it has its limits, and whether it exceeded them", () => {
  const applied = {
    'memory.max': '67108864',
    'memory.swap.max': '0',
    'cpu.weight': '79',
    'pids.max': '100',
    swap: '1024',
  };
  const factsOf = (changes: object) => (name: string) =>
    new Map(Object.entries({ ...applied, ...changes })).get(name);
  const dropped = (changes: object): string | undefined =>
    droppedLimits(docker, limits, factsOf(changes))?.message.match(/\((.*)\)/)?.[1];
  assert.equal(dropped({}), undefined);
  assert.equal(dropped({ 'memory.max': 'max', 'pids.max': '2048' }), 'memory, processes');
  assert.equal(dropped({ 'memory.swap.max': undefined, 'cpu.weight': undefined }), 'swap, CPU');
  assert.equal(dropped({ 'memory.swap.max': undefined, swap: '0' }), undefined);

  assert.equal(memoryFailure(limits, factsOf({ 'memory.events:oom_kill': '0' })), undefined);
  const killed = factsOf({ 'memory.events:oom': '1', 'memory.events:oom_kill': '1' });
  assert.match(memoryFailure(limits, killed)!.message, /exceeded its memory limit of 64 MiB/);
});
