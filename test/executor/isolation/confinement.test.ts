/** The options that restrict modules, and what a node does not do for a pipeline under them. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import test from 'node:test';
import { isolationChecks } from '../../../src/cli/doctor/isolation-checks.ts';
import { checkModuleUser, confinementOf } from '../../../src/executor/isolation/confinement.ts';
import { resolveOptions } from '../../../src/options.ts';
import { parseConfig } from '../../../src/options/config-file.ts';
import { trustsLocalUsers } from '../../../src/options/isolation.ts';
import { refuseLocalRepositories } from '../../../src/pipeline/git/local-repositories.ts';
import { withCheckout } from '../../../src/pipeline/git/remote-checkout.ts';
import type { Capabilities } from '../../../src/records/capabilities.ts';
import { lacks } from '../../support/portable.ts';

const skip = process.platform !== 'linux' && 'needs Linux';
const WITH_GETENT = { skip: skip || lacks('getent') };
const isRoot = !skip && process.geteuid!() === 0;
const noSetpriv =
  !(isRoot && spawnSync('setpriv', ['-V']).status === 0) && 'needs root and setpriv';

test(
  'reads the confinement from flags, variables and the configuration file',
  WITH_GETENT,
  async () => {
    const file = parseConfig('allow-container-option: [privileged, --network=host]', '/c.yaml', {});
    const env = { SKEIN_MODULE_USER: '61001', SKEIN_ALLOW_CONTAINER_VOLUME: '/srv/data:ro,cache' };
    assert.deepEqual(await confinementOf(resolveOptions({ 'enforce-limits': true }, env, file)), {
      enforcesLimits: true,
      user: { name: '61001', uid: 61_001, gid: 61_001, groups: [61_001], home: '/nonexistent' },
      allowedOptions: ['--privileged', '--network=host'],
      allowedVolumes: ['/srv/data:ro', 'cache'],
    });
    assert.throws(() => resolveOptions({ 'allow-container-volume': '../x' }, {}), /absolute path/);
    await assert.rejects(confinementOf({ moduleUser: '-h' }), /name or ID of a user/);
  },
);

test('a module user turns off local trust', () => {
  const flags = [{ 'local-trust': true }, {}, { 'local-trust': true, 'module-user': 'job' }];
  assert.deepEqual(
    flags.map((one) => trustsLocalUsers(resolveOptions(one, {}))),
    [true, false, false],
  );
});

test("refuses a module user who is missing, root or the node's user", WITH_GETENT, async () => {
  await assert.rejects(checkModuleUser('no-such-user-here', 1000), /there is no such user/);
  await assert.rejects(checkModuleUser('root', 1000), /it is root/);
  await assert.rejects(checkModuleUser('0', 1000), /it is root/);
  await assert.rejects(checkModuleUser('61001', 61_001), /the node's own user/);
});

test(
  'a process of an unprivileged node loses its capabilities with its user [full]',
  { skip: noSetpriv },
  () => {
    const file = fileURLToPath(
      new URL('../../../src/executor/isolation/become-user.ts', import.meta.url),
    );
    const script = `const { becomeUser } = await import(${JSON.stringify(file)});
    becomeUser({ uid: 61002, gid: 61002, groups: [61002] });
    console.log(fs.readFileSync('/proc/self/status', 'utf8'));`;
    const caps = '+setuid,+setgid,+dac_override';
    const asNode = [
      '--reuid=61001',
      '--regid=61001',
      '--clear-groups',
      `--inh-caps=${caps}`,
      `--ambient-caps=${caps}`,
    ];
    const { stdout, stderr } = spawnSync('setpriv', [...asNode, process.execPath, '-e', script], {
      encoding: 'utf8',
    });
    assert.match(stdout, /^Uid:(\s61002){4}$[^]*^CapEff:\s0+$[^]*^CapAmb:\s0+$/m, stderr);
  },
);

test('an isolating node fetches no repository from its own disk', async (t) => {
  // Other test files share this process.
  t.after(() => refuseLocalRepositories(false));
  refuseLocalRepositories();
  for (const url of ['/srv/private.git', 'file:///srv/private.git'])
    await assert.rejects(
      withCheckout({ url, ref: 'HEAD', depth: 1 }, async () => undefined),
      /does not read repositories on its own host/,
    );
});

test('`doctor` warns if only some nodes isolate modules', () => {
  const checksOf = (...all: Partial<Capabilities>[]): string[] =>
    isolationChecks(
      all.map((one, at) => ({ name: `n${at}`, self: at === 0, capabilities: one as Capabilities })),
    ).map(({ status, detail }) => `${status} ${detail}`);
  const isolated = { moduleUser: 'job', enforcesLimits: true, noLocalTrust: true };
  assert.match(
    checksOf({}, {}).join('\n'),
    /^skip not enforced.*\nskip .*can read the cluster key; local TCP clients need no token$/,
  );
  assert.match(checksOf(isolated, isolated).join('\n'), /^pass .*\npass modules run as job$/);
  assert.match(checksOf(isolated, { slots: 0 }, isolated)[1]!, /^warn only some .* on n1$/);
  assert.match(checksOf({}, isolated)[1]!, /^warn only some .* on n0$/);
});
