/**
 * A hundred nodes start at once. They must form one cell, all get work, and keep per-node traffic
 * bounded. Then the leader dies, and finally all nodes lose power. The first node to return must
 * not bootstrap a new cell.
 */
import type { SimNode } from '../../sim-node.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

const QUIET_MS = 4000;
/**
 * Allows for 25 beacons per second, each forwarded to six peers, plus other traffic. Only the
 * leader also replies to every node each second.
 */
const MESSAGES_PER_SECOND_MAX = 200;

export const wholeLan: Scenario = {
  name: 'whole-lan',
  description:
    'a hundred nodes form one cell, share work, and survive a killed leader and a power failure',
  proof: {
    argument:
      'With `known-cell-forgotten`, the last step would bootstrap a second cell. The drill `backFirst` shows this with eight nodes.',
  },
  scenery: { nodes: 100 },
  play(scene) {
    const { cluster } = scene;
    const { nodes, network } = cluster;
    const cell = scene.leader.runtime?.cell;

    const sent = network.hosts.map(({ messagesSent }) => messagesSent);
    scene.run(QUIET_MS);
    const rates = network.hosts
      .map(({ messagesSent }, at) => ((messagesSent - sent[at]!) * 1000) / QUIET_MS)
      .toSorted((a, b) => a - b);
    const median = rates[nodes.length / 2]!;
    scene.demand(
      'S26',
      median <= MESSAGES_PER_SECOND_MAX,
      `the median idle node sends ${median} messages per second, which is too many`,
    );

    const first = scene.submit(modulesOf(4 * nodes.length, { kind: 'ok', durationMs: 300 }));
    scene.demandSuccess(first, 5000);
    const busy = new Set(scene.executionsOf(first).map(({ node }) => node));
    scene.demand('L2', busy.size === nodes.length, `only ${busy.size} nodes got work`);

    const second = scene.submit(modulesOf(2 * nodes.length, { kind: 'ok', durationMs: 1000 }));
    scene.run(500);
    const { leader } = scene;
    scene.crash(leader);
    scene.newLeader(scene.others(leader));
    scene.demandSuccess(second, 15_000);

    const worker = nodes.find(({ state, replica }) => state === 'up' && replica === undefined);
    scene.blackout(cluster.up());
    scene.boot(worker!);
    scene.run(5000);
    for (const node of nodes) if (node.state === 'down') scene.boot(node);
    const isBack = ({ runtime }: SimNode): boolean =>
      runtime?.cell === cell && runtime?.worker.sessionId !== 0;
    scene.demandWithin(
      'L5',
      15_000,
      () => nodes.every(isBack),
      () => `${nodes.filter((node) => !isBack(node)).length} nodes did not rejoin their cell`,
    );
  },
};
