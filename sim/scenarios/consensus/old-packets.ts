/**
 * Messages are duplicated and reordered during elections and membership changes, and ten minutes
 * later all of them are delivered again. The term, index and round in each message must identify it
 * as stale.
 */
import type { NodeId } from '../../../src/core/lib/ids.ts';
import { decodeRaft, withNodes } from '../../../src/protocol/raft-codec.ts';
import type { Scenario } from '../scenario.ts';

export const oldPackets: Scenario = {
  name: 'old-packets',
  description: 'messages are duplicated, and all of them are replayed ten minutes later',
  proof: {
    argument:
      'Replayed messages take the same code path as all others. A reply or vote that counted in a later term would change a term or a commit, and the scenario asserts that this never happens.',
  },
  scenery: {
    nodes: 3,
    network: { nastyChannels: ['raft'], duplicateRate: 0.3, reorderRate: 0.2, reorderMeanMs: 300 },
  },
  play(scene) {
    const workload = scene.clients();
    const { network } = scene.cluster;
    const kept: { readonly from: NodeId; readonly to: NodeId; readonly bytes: Uint8Array }[] = [];
    const looks = network.onSend;
    network.onSend = (from, to, channel, bytes) => {
      looks?.(from, to, channel, bytes);
      if (channel === 'raft') kept.push({ from, to, bytes });
    };
    for (let round = 0; round < 3; round += 1) {
      const leader = scene.newLeader();
      scene.run(500);
      scene.crash(leader);
      scene.newLeader();
      scene.run(500);
      scene.boot(leader);
      scene.run(1000);
    }
    if (looks !== undefined) network.onSend = looks;
    workload.stop();
    scene.demand(
      'S2',
      kept.some(({ bytes }) => decodeRaft(bytes).message.type === 'vote'),
      'scenario setup failed: no vote request was recorded',
    );
    network.options = { ...network.options, nastyChannels: [] };
    scene.run(600_000);
    const leader = scene.newLeader();
    const { term } = scene.replica(leader).raft;
    for (const { from, to, bytes } of scene.cluster.random.fork('late').shuffle(kept)) {
      const node = scene.cluster.nodes.find(({ id }) => id === to);
      node?.incarnation?.process.run(() =>
        node.runtime?.host.raft(from, withNodes(decodeRaft(bytes), from, node.id)),
      );
      scene.demand(
        'L8',
        scene.replica(leader).raft.term === term && scene.replica(leader).raft.role === 'leader',
        'a ten-minute-old message deposed the leader',
      );
    }
    scene.demandNever(
      'L8',
      5000,
      () => scene.cluster.nodes.some((node) => scene.replica(node).raft.term !== term),
      'ten-minute-old messages started a new term',
    );
    scene.demandAllIsWell(workload);
  },
};
