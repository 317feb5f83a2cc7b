/**
 * A third voter without slots has an eighth of the others' memory. Whenever it leads, it passes the
 * leadership on, but neither to a node that has just lost it nor again and again.
 */
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/** This is more than a handover needs, and less than it takes to replace a silent voter. */
const HANDOVER_MS = 6000;

export const smallVoter: Scenario = {
  name: 'small-voter',
  description: 'a voter without slots passes the leadership to a larger one, also in a partition',
  proof: { mutants: ['handover-to-former-leader', 'handover-repeated'], invariants: ['L10'] },
  scenery: { nodes: 3, network: { delayMinMs: 5 } },
  play(scene) {
    const [first, second, small] = scene.three();
    restartAsSmall(scene, small);
    transfer(scene, first, small);
    scene.isolate(first);
    demandHandover(scene, small, HANDOVER_MS, [second]);
    scene.healAll();

    // The only larger voter on its side of the partition has just given up the leadership.
    restartAsSmall(scene, small);
    scene.isolate(first);
    transfer(scene, second, small);
    demandLeads(scene, small, HANDOVER_MS, 'returned the leadership to the former leader');

    // The other voter returns, and dies just as the transfer to it begins.
    scene.healAll();
    const isTransferring = (): boolean => !scene.replica(small).mayPlan();
    scene.demandWithin('L1', 20_000, isTransferring, `${small.name} attempted no handover`);
    scene.crash(first);
    scene.run(2000);
    scene.boot(first);
    demandLeads(scene, small, 30_000, 'repeated a failed handover without a pause');

    scene.run(260_000);
    const workload = scene.clients();
    demandHandover(scene, small, 15_000, [first, second]);
    scene.demandAllIsWell(workload);
  },
};

function restartAsSmall(scene: Scene, node: SimNode): void {
  scene.crash(node);
  node.capabilities = { slots: 0, memory: 1024 ** 3 };
  scene.boot(node);
  scene.run(scene.cluster.init.timing.voterDeadMs + 2000);
}

function transfer(scene: Scene, from: SimNode, to: SimNode): void {
  scene.call(from, (replica) => replica.transfer(scene.member(to)));
  scene.newLeader([to]);
}

function demandHandover(scene: Scene, small: SimNode, ms: number, to: readonly SimNode[]): void {
  const hasPassed = (): boolean => to.some((node) => node.replica?.mayPlan() === true);
  scene.demandWithin('L1', ms, hasPassed, `${small.name} did not pass the leadership on`);
}

function demandLeads(scene: Scene, small: SimNode, ms: number, otherwise: string): void {
  const hasStopped = (): boolean => !scene.replica(small).mayPlan();
  scene.demandNever('L10', ms, hasStopped, `${small.name} ${otherwise}`);
}
