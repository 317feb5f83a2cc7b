/** Which addresses an invitation carries. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { invitationAddresses } from '../../../src/cli/join/invitation-addresses.ts';
import { parseAddress } from '../../../src/options/values.ts';

type Member = Parameters<typeof invitationAddresses>[1][number];

function member(hosts: readonly string[], given: Partial<Member> = {}): Member {
  const addresses = hosts.map((host) => parseAddress(host, 'host'));
  return { self: false, state: 'alive', role: 'worker', addresses, ...given };
}

function chosen(own: readonly string[], members: readonly Member[] = []): string[] {
  return invitationAddresses(own, members, []).map((address) => address.replace(':9000', ''));
}

test('neither container bridges nor many IPv6 addresses displace the address on a VPN', () => {
  const bridges = ['172.17.0.1', '172.18.0.1', '172.19.0.1'];
  const ip6 = [1, 2, 3, 4].map((last) => `[2001:db8::${last}]`);
  assert.deepEqual(chosen([...bridges, ...ip6, '192.0.2.1', '100.64.0.1']), [
    '192.0.2.1',
    ip6[0],
    ip6[1],
    '100.64.0.1',
  ]);
});

test('adds three members that are online, voters first, before any bridge', () => {
  const members = [
    member(['192.0.2.2'], { state: 'dead', role: 'voter' }),
    member(['127.0.0.1']),
    member(['172.18.0.1', '192.0.2.3']),
    member(['192.0.2.4']),
    member(['192.0.2.5']),
    member(['192.0.2.6', '198.51.100.6', '100.64.0.6'], { role: 'voter' }),
  ];
  assert.deepEqual(chosen(['127.0.0.1', '172.17.0.1', '192.0.2.1'], members), [
    '192.0.2.1',
    '192.0.2.6',
    '100.64.0.6',
    '192.0.2.3',
    '192.0.2.4',
    '172.17.0.1',
  ]);
});

test('uses a loopback address if the inviter has no other', () => {
  assert.deepEqual(chosen(['127.0.0.1']), ['127.0.0.1']);
});

test('leaves out addresses that would make the line too long to paste', () => {
  const url = (name: string): string => `wss://example.org/${name.repeat(400)}`;
  assert.deepEqual(chosen([url('a')], [member([url('b')])]), [url('a')]);
});
