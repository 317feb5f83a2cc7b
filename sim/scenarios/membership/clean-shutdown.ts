/**
 * Three nodes are shut down, and two are started again. They continue by themselves unless the third
 * may have worked without them. In that case they name one command, which is enough.
 */
import { recoverAndVouch } from '../../../src/runtime/takeover/vouched-recovery.ts';
import { run } from '../../../src/runtime/flow.ts';
import { urlOf } from '../../checkers/automation/notifications.ts';
import type { SimNode } from '../../sim-node.ts';
import { addReceiver } from '../../workload/notifying.ts';
import { merge, send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import {
  addSchedule,
  demandScheduledEffect,
  effectCount,
  healthOn,
} from '../partitions/second-night.ts';

const COMMAND = 'skein cluster recover --vouch';

export const cleanShutdown: Scenario = {
  name: 'clean-shutdown',
  description: 'two of three nodes restart, and fire schedules or name the command that lets them',
  proof: {
    mutants: ['shutdown-unexplained', 'reachable-node-vouched', 'former-members-ignored'],
    invariants: ['L24', 'S43', 'S61'],
  },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const nodes = scene.three();
    // A node with functions counts as an embedding program, which is forgotten after a short stay.
    for (const node of nodes) node.capabilities = { functions: [] };
    addSchedule(scene, nodes[0]);
    send(scene, nodes[0], addReceiver(nodes[0], 'ops', ['stalled']));
    const shift = Math.floor(3 * scene.cluster.random.fork('order').float());
    const at = (index: number): SimNode => nodes[(index + shift) % 3]!;
    const [first, second, last] = [at(0), at(1), at(2)];

    shutDown(scene, [nodes]);
    scene.bootAll([first, second]);
    demandScheduledEffect(scene, 'after all nodes stopped together');
    scene.boot(last);
    merge(scene);

    shutDown(scene, [[first], [second], [last]]);
    scene.bootAll([first, last]);
    demandScheduledEffect(scene, 'with the node that stopped last');
    scene.boot(second);
    merge(scene);

    for (const position of [0, 1]) {
      // The first node's log names the second as the only voter, although the vote has moved on.
      const [leader, early, late] = scene.three();
      const pair = [early, leader];
      shutDown(scene, [[early], [leader], [late]]);
      scene.bootAll(pair);
      demandAdvice(scene, pair, late);
      recover(scene, pair[position]!, late);
      demandScheduledEffect(scene, `after ${COMMAND} on ${pair[position]!.name}`);
      returnSlowly(scene, late);
      merge(scene);
    }
  },
};

/** Stops each group of nodes at once, with a pause between the groups. */
function shutDown(scene: Scene, groups: readonly (readonly SimNode[])[]): void {
  for (const group of groups) {
    const left = group.map((node) => scene.leave(node));
    scene.until('the nodes to stop', () => left.every((hasLeft) => hasLeft()), 30_000, 10);
    scene.run(3000);
  }
}

/** Starts the replaced voter, which needs a few seconds to find the others. */
function returnSlowly(scene: Scene, node: SimNode): void {
  const effects = (): number =>
    [...scene.cluster.ledger.records()].filter((one) => one.effectful && one.node === node.id)
      .length;
  const before = effects();
  scene.isolate(node);
  scene.boot(node);
  scene.run(5000);
  scene.demand('S43', effects() === before, `${node.name} repeated an effect when it returned`);
}

function demandAdvice(scene: Scene, nodes: readonly SimNode[], missing: SimNode): void {
  const reasons = (): string[] =>
    scene.cluster.receivers.accepted(urlOf('ops')).map(({ reason }) => reason);
  const [effects, earlier] = [effectCount(scene), reasons().length];
  scene.run(50_000);
  scene.demand('S43', effectCount(scene) === effects, `an effect ran without ${missing.name}`);
  const statuses = nodes.map((node) => healthOn(node).details.join(' '));
  for (const text of [reasons()[earlier] ?? 'no notification', ...statuses])
    scene.demand(
      'L24',
      text.includes(missing.name) && text.includes(COMMAND),
      `no advice: ${text}`,
    );
}

function recover(scene: Scene, node: SimNode, missing: SimNode): void {
  const { process, runtime } = node.incarnation!;
  let answer = '';
  const done = (error: Error | undefined): void => void (answer = error?.message ?? 'ok');
  process.run(() => run(recoverAndVouch(runtime, node.name, 'an operator'), { done }));
  scene.demandWithin(
    'L3',
    10_000,
    () => answer === 'ok',
    () => `the recovery failed: ${answer}`,
  );
  for (const { vouched } of scene.replica(node).state.lineage.divergedCells.values())
    for (const id of vouched.keys())
      scene.demand('S43', id === missing.id, 'a running node was confirmed to be off');
}
