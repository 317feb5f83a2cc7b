import assert from 'node:assert/strict';
import test from 'node:test';
import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { addressAt, hostOf } from '../../../../src/io/libp2p/addresses.ts';
import { BetterPath, type BetterPathInit } from '../../../../src/io/libp2p/paths/better-path.ts';
import { subnet } from '../../../../src/io/libp2p/paths/local-networks.ts';
import { PATH_COSTS } from '../../../../src/io/libp2p/paths/path-cost.ts';

const [OWN, LAN, ROUTED, TUNNEL] = [
  '192.168.1.5',
  '192.168.1.6',
  '192.168.2.6',
  '100.64.0.6',
] as const;
const addresses = ['127.0.0.1', '172.17.0.1', OWN, TUNNEL, ROUTED, LAN].map((host) =>
  addressAt({ host, port: 9000 }),
);

function linkAt(host: string, ownCost: number, cost: number) {
  const remoteAddr = multiaddr(addressAt({ host, port: 9000 }));
  return { connection: { remoteAddr } as Connection, ownCost, cost };
}

/** A peer that is connected through a tunnel, and listens at the `reachable` hosts. */
function tunnelled(reachable: readonly string[], given: Partial<BetterPathInit> = {}) {
  const probed: string[] = [];
  const dialled: string[] = [];
  const connection = {} as Connection;
  const link = linkAt(TUNNEL, PATH_COSTS.tunnel, PATH_COSTS.tunnel);
  const path = new BetterPath({
    networks: () => [
      { kind: 'lan', address: OWN, zones: [], prefixLength: 24, contains: subnet(OWN, 24) },
    ],
    linkTo: () => link,
    listensAt: async (address) => {
      probed.push(hostOf(address));
      return reachable.includes(hostOf(address));
    },
    dial: async (address) => {
      dialled.push(hostOf(address));
      return { connection };
    },
    ...given,
  });
  const seek = (): Promise<void> => path.seek(nodeId('peer'), addresses);
  return { probed, dialled, seek, rate: (cost: number) => path.rated(connection, cost) };
}

test('probes only better addresses, and dials the best one that answers', async () => {
  for (const reachable of [[], [ROUTED], [LAN, ROUTED]]) {
    const { probed, dialled, seek } = tunnelled(reachable);
    await seek();
    assert.deepEqual(probed, [LAN, ROUTED]);
    assert.deepEqual(dialled, reachable.slice(0, 1));
  }
});

test('dials a path again unless the peer has rated it as no better', async () => {
  const { dialled, seek, rate } = tunnelled([LAN]);
  await seek();
  rate(PATH_COSTS.lan);
  await seek();
  rate(PATH_COSTS.tunnel);
  await seek();
  assert.deepEqual(dialled, [LAN, LAN]);
});

test('does not reconnect only because the peer rates the path in use worse', async () => {
  const link = linkAt(LAN, PATH_COSTS.lan, PATH_COSTS.bridge);
  const { probed, seek } = tunnelled([LAN, ROUTED], { linkTo: () => link });
  await seek();
  assert.deepEqual(probed, []);
});

test('skips an address that led to another node, until the peer reconnects', async () => {
  let link = linkAt(ROUTED, PATH_COSTS.routed, PATH_COSTS.routed);
  const { probed, seek } = tunnelled([LAN], {
    linkTo: () => link,
    dial: async () => ({ failure: 'other-peer' }),
  });
  await seek();
  await seek();
  assert.deepEqual(probed, [LAN]);
  link = linkAt(ROUTED, PATH_COSTS.routed, PATH_COSTS.routed);
  await seek();
  assert.deepEqual(probed, [LAN, LAN]);
});

test('in a container, does not probe its own host for a peer', async () => {
  const address = '172.17.0.2';
  const link = linkAt(ROUTED, PATH_COSTS.routed, PATH_COSTS.routed);
  const { probed, seek } = tunnelled([], {
    networks: () => [
      { kind: 'lan', address, zones: [], prefixLength: 16, contains: subnet(address, 16) },
    ],
    linkTo: () => link,
  });
  await seek();
  assert.deepEqual(probed, []);
});
