import assert from 'node:assert/strict';
import type { NetworkInterfaceInfo } from 'node:os';
import test from 'node:test';
import { addressAt } from '../../../../src/io/libp2p/addresses.ts';
import { ADDRESSES_PER_PEER_MAX } from '../../../../src/io/libp2p/limits.ts';
import { localNetworks } from '../../../../src/io/libp2p/paths/local-networks.ts';
import { PATH_COSTS, pathCost } from '../../../../src/io/libp2p/paths/path-cost.ts';
import { dialOrder, pathKind, rankAddresses } from '../../../../src/io/libp2p/paths/ranking.ts';
import { makeTransport, silence, stopAll, until } from '../support.ts';

function iface(cidr: string, mac = '02:00:00:00:00:01'): NetworkInterfaceInfo {
  const common = { address: cidr.split('/')[0]!, cidr, mac, netmask: '', internal: false };
  return cidr.includes(':')
    ? { ...common, family: 'IPv6', scopeid: 0 }
    : { ...common, family: 'IPv4' };
}

const networks = localNetworks({
  docker0: [iface('172.17.0.1/16'), iface('fe80::1/64')],
  'br-5f2a9c1d7e3b': [iface('192.168.16.1/20')],
  office: [iface('10.0.0.5/8', '00:00:00:00:00:00')],
  tailscale0: [iface('100.101.0.5/32')],
  ztabcdef12: [iface('192.168.191.5/24')],
  eth0: [iface('192.168.1.5/24'), iface('fd00::5/64'), iface('fe80::5/64')],
  br0: [iface('10.1.0.5/24')],
  eth1: [iface('100.70.0.5/24'), iface('172.20.0.5/16')],
});
const at = (host: string): string => addressAt({ host, port: 9000 });

test('classifies an address by the interface that leads to it', () => {
  const hostsByKind = {
    lan: ['192.168.1.6', 'fd00::6', 'fe80::6%eth0', '10.1.0.6', '100.70.0.6', '172.20.0.6'],
    routed: ['192.168.2.6', '203.0.113.6', 'tower.example', '172.18.0.6'],
    tunnel: ['10.2.0.6', '100.101.0.5', '100.99.0.6', 'fd7a:115c:a1e0::6', '192.168.191.6'],
    bridge: ['172.17.0.1', '172.17.0.2', '192.168.16.1', '172.18.0.1', 'fe80::6%docker0'],
    loopback: ['127.0.0.1', '::1'],
  };
  for (const [kind, hosts] of Object.entries(hostsByKind))
    for (const host of hosts) assert.equal(pathKind(at(host), networks), kind, host);
});

test('ranks the LAN before tunnels and relays, and container bridges after them', () => {
  const ranked = [
    ...['192.168.1.5', 'fd00::5', '203.0.113.6', '100.101.0.5'].map(at),
    '/p2p-circuit',
    ...['172.17.0.1', '127.0.0.1'].map(at),
  ];
  assert.deepEqual(rankAddresses(ranked.toReversed(), networks), ranked);
});

test('does not take a peer with the same Docker address for a local one', () => {
  const own = ['127.0.0.1', '172.17.0.1', '192.168.1.5'].map(at);
  const peer = ['127.0.0.1', '172.17.0.1', '192.168.1.6'].map(at);
  assert.deepEqual(dialOrder(peer, own, '', networks), ['192.168.1.6', '172.17.0.1'].map(at));
  assert.equal(dialOrder(own, own, '', networks)[0], at('127.0.0.1'));
});

test("in a container, dials a peer's Docker address last", () => {
  const inside = localNetworks({ eth0: [iface('172.17.0.2/16')] });
  const ranked = ['172.17.0.3', '192.168.1.6', '172.17.0.1'].map(at);
  assert.deepEqual(dialOrder(ranked.toReversed(), [], '', inside), ranked);
  // Connections to a published port may come from the gateway, and need no replacement.
  assert.equal(pathCost(at('172.17.0.1'), inside), PATH_COSTS.lan);
});

test('takes a named bridge for a LAN unless this host is its gateway', () => {
  const bridged = localNetworks({
    'br-vlan10': [iface('192.168.10.5/24')],
    'br-photos': [iface('192.168.16.1/20'), iface('fd01::1/64')],
  });
  assert.deepEqual(
    ['192.168.10.6', '192.168.16.2', 'fd01::2'].map((host) => pathKind(at(host), bridged)),
    ['lan', 'bridge', 'bridge'],
  );
});

test('rates a direct cable with link-local addresses no worse than Wi-Fi', () => {
  const cabled = localNetworks({ eth0: [iface('169.254.7.5/16'), iface('fe80::5/64')] });
  for (const host of ['169.254.9.6', 'fe80::6'])
    assert.equal(pathCost(at(host), cabled), PATH_COSTS.lan, host);
  assert.equal(pathCost(at('feather.example'), cabled), PATH_COSTS.routed);
});

test('keeps the best address of a peer that has too many [full]', async (t) => {
  const best = '/ip4/127.0.0.1/tcp/1/tls/ws';
  const others = Array.from({ length: ADDRESSES_PER_PEER_MAX }, (_, i) => `127.0.0.${i + 2}:1`);
  const crowded = await makeTransport({
    listen: { hosts: ['127.0.0.1'], port: 0, fixed: true, webSocket: true },
    announce: [...others, best],
  });
  const node = await makeTransport({ bootstrap: [`ws://127.0.0.1:${crowded.port}`] });
  t.after(() => stopAll([node, crowded]));
  for (const each of [crowded, node]) each.start(silence);
  await until(() => node.addressesOf(crowded.self).length > 0, 'the peer is identified');
  assert.ok(node.addressesOf(crowded.self).includes(best));
});
