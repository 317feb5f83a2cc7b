/** `skein doctor` examines the right node, although every host has the address of Docker's bridge. */
import assert from 'node:assert/strict';
import { run } from '../../../sim/hosts/shell.ts';
import type { Check } from '../../../src/cli/doctor/check.ts';
import { DOCKER_ADDRESS, homeTest } from '../support/home-cluster.ts';

homeTest('`skein doctor` beside Docker', async (home, t) => {
  const { lan, desk, tower } = home;
  await home.form([tower]);
  const peer = `${tower.link.address}:9000`;
  const checks = async (name: string, flags: string): Promise<Check[]> => {
    const { stdout } = await desk.attempt(`skein doctor -o json ${flags}`);
    return (JSON.parse(stdout) as { checks: Check[] }).checks.filter(({ check }) => check === name);
  };
  const dials = async (flags = ''): Promise<string[]> =>
    (await checks('dial', flags)).map((check) => `${check.peer} ${check.status}`);

  await t.test('passes a peer that responds', async () => {
    assert.deepEqual(await dials(), [`${peer} pass`]);
  });

  await t.test('does not accept its own node as a peer', async () => {
    assert.deepEqual(await dials(`--peer ${DOCKER_ADDRESS}`), [`${DOCKER_ADDRESS}:9000 warn`]);
  });

  await t.test('fails a peer that is unplugged', async () => {
    lan.unplug(tower.link);
    assert.deepEqual(await dials(), [`${peer} fail`]);
  });

  await t.test('suspects the MTU if large packets are lost', async () => {
    lan.plug(tower.link);
    const rules =
      'table inet mtu { chain in { type filter hook input priority 0; meta length > 1400 drop; }; }';
    run('ip', ['netns', 'exec', tower.link.namespace, 'nft', '-f', '-'], rules);
    const [bandwidth] = await checks('bandwidth', `--peer ${peer}`);
    assert.match(bandwidth?.advice ?? '', /MTU/);
  });
});
