/**
 * A partition outlasts the beacons of both sides, and each side has a cell. The node in everyone's
 * options is off when it heals, so only the address books can bring the sides together.
 */
import type { Scenario } from '../scenario.ts';

const FORGOTTEN_MS = 60_000;

export const longPartitionWithoutMulticast: Scenario = {
  name: 'long-partition-without-multicast',
  description: 'without multicast or the inviter, two sides merge after their beacons have expired',
  proof: { mutants: ['silent-peers-not-dialled'], invariants: ['L50'] },
  scenery: {
    nodes: 5,
    network: { mdns: false },
    takeover: 'two',
    timing: { memberForgottenMs: FORGOTTEN_MS },
  },
  play(scene) {
    const [inviter, cutOff] = scene.cluster.nodes;
    scene.run(20_000);
    scene.crash(inviter!);
    scene.split([cutOff!]);
    scene.run(20_000);
    scene.demandCell(cutOff!);
    scene.run(FORGOTTEN_MS);
    scene.healAll();
    scene.run(60_000);
    const cells = new Set(scene.cluster.up().map(({ runtime }) => runtime?.cell));
    scene.demand('L5', cells.size === 1, 'the two sides did not merge');
  },
};
