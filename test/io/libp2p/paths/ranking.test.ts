import assert from 'node:assert/strict';
import type { NetworkInterfaceInfo } from 'node:os';
import test from 'node:test';
import { addressAt } from '../../../../src/io/libp2p/addresses.ts';
import { localNetworks } from '../../../../src/io/libp2p/paths/local-networks.ts';
import { dialOrder, pathKind, rankAddresses } from '../../../../src/io/libp2p/paths/ranking.ts';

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
    lan: ['192.168.1.6', 'fd00::6', 'fe80::6%eth0', '10.1.0.6', '100.70.0.6', '172.20.0.1'],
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
