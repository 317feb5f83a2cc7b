/** `skein join` succeeds wherever a node could reach the cluster, and otherwise names the true cause. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { decodeInvitation, encodeInvitation } from '../../../src/cli/commands/setup/invitation.ts';
import { firewall } from '../support/commands.ts';
import { DOCKER_ADDRESS, homeTest } from '../support/home-cluster.ts';

const CONFIG = '.config/skein/config.yaml';

homeTest(
  'an invitation has the address on a VPN, despite many container networks',
  async (home) => {
    const { lan, desk, tower } = home;
    for (const octet of [18, 19, 20])
      lan.addInterface(desk.link, `br-${octet}`, `172.${octet}.0.1/16`);
    lan.connect(desk.link, tower.link, 'wg0', '10.8.0');
    lan.unplug(tower.link);
    await home.form([tower]);
  },
);

homeTest('a host joins although the inviter is out of reach', async (home, t) => {
  const { lan, desk, tower, mini } = home;
  const onlyDesk = await home.form([tower]);
  const withTower = await desk.run('skein invite');
  const reachedTower = `Reached the cluster "skein" at ${tower.link.address}:9000.`;
  lan.cut([desk.link], [mini.link]);

  await t.test('nothing is saved if no member can be found', async () => {
    const { code, text } = await mini.attempt(onlyDesk);
    assert.equal(code, 3, text);
    assert.match(text, /LAN discovery reached no member either/);
    assert.equal(existsSync(mini.path('.config')), false);
  });

  await t.test('through another member in the invitation', async () => {
    assert.equal((await mini.run(withTower)).split('\n')[0], reachedTower);
  });

  await t.test('through a member on the LAN, unless mDNS is turned off', async () => {
    lan.setMulticast(true);
    assert.equal((await mini.attempt(`SKEIN_NO_MDNS=1 ${onlyDesk}`)).code, 3);
    assert.equal((await mini.run(onlyDesk)).split('\n')[0], reachedTower);
  });
});

homeTest('a member does not take itself for the cluster', async (home) => {
  const { desk, tower } = home;
  const invitation = decodeInvitation(await home.form([tower]));
  const joinAt = (hosts: readonly string[]): string =>
    `skein join ${encodeInvitation({ ...invitation, addresses: hosts.map((host) => `${host}:9000`) })}`;
  const saved = readFileSync(tower.path(CONFIG), 'utf8');
  await home.powerOff([desk]);

  const outdated = [desk.link.address, DOCKER_ADDRESS];
  for (const hosts of [outdated, outdated.toReversed()]) {
    const { code, text } = await tower.attempt(joinAt(hosts));
    assert.equal(code, 3, text);
    assert.match(text, /172\.17\.0\.1:9000: the address leads back to this host's own node/);
  }
  assert.match(await tower.run('skein invite | skein join'), /The invitation is its own/);
  assert.equal(readFileSync(tower.path(CONFIG), 'utf8'), saved);
});

homeTest('a running node is invited from behind a firewall', async (home, t) => {
  const { lan, desk, tower, mini } = home;
  firewall(home, 0, 'udp dport 5353');
  await Promise.all([desk.start(), tower.start()]);
  const invitation = await desk.run('skein invite');

  await t.test('without multicast, the port is blamed and not the key', async () => {
    const { code, text } = await tower.attempt(invitation);
    assert.equal(code, 3, text);
    assert.match(text, /blocked port.*ufw allow 9000/s);
    assert.doesNotMatch(text, /KEY_MISMATCH|wrong key/);
  });

  lan.setMulticast(true);
  await t.test('no node on the LAN confirms a wrong key', async () => {
    const key = Buffer.alloc(32, 7).toString('base64url');
    const wrong = encodeInvitation({ ...decodeInvitation(invitation), key });
    assert.equal((await mini.attempt(`skein join ${wrong}`)).code, 3);
    assert.equal(existsSync(mini.path('.config')), false);
  });

  await t.test('with multicast, the inviter connects to the new host', async () => {
    const { text } = await tower.attempt(invitation);
    assert.match(text, /its own port is blocked/);
    assert.match(text, /has joined the cluster/);
    await home.ready([desk, tower]);
    assert.equal((await desk.api.call('GET /api/v1/nodes')).nodes.length, 2);
  });
});
