import assert from 'node:assert/strict';
import test from 'node:test';
import type { Connection } from '@libp2p/interface';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { addressAt, hostOf } from '../../../../src/io/libp2p/addresses.ts';
import { BetterPath } from '../../../../src/io/libp2p/paths/better-path.ts';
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

/** A peer that is connected through a tunnel, and listens at the `reachable` hosts. */
function tunnelled(reachable: readonly string[]) {
  const probed: string[] = [];
  const dialled: string[] = [];
  const connection = {} as Connection;
  const path = new BetterPath({
    networks: () => [
      { kind: 'lan', address: OWN, zones: [], prefixLength: 24, contains: subnet(OWN, 24) },
    ],
    costOf: () => PATH_COSTS.tunnel,
    listensAt: async (address) => {
      probed.push(hostOf(address));
      return reachable.includes(hostOf(address));
    },
    dial: async (address) => {
      dialled.push(hostOf(address));
      return { connection };
    },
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
