/**
 * Two single-node clusters merge, and the merge target becomes unreachable before the joining node
 * has received the merged log. The joining node must continue from its own previous log, even
 * across power losses. It must not start an effectful module that the merge target may be running.
 */
import type { SimNode } from '../../sim-node.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { startMerge, demandOneCell, demandReleased, twoClusters } from '../two-clusters.ts';

/**
 * Upper bound for the disk operations that a node needs to set its log aside during a merge, or to
 * restore it.
 */
const WRITES_MAX = 12;

export const joinBrokenOff: Scenario = {
  name: 'join-broken-off',
  description:
    'the network fails after a merge, before the joining node has the new log; it continues from the old one',
  proof: { mutants: ['previous-log-wiped'], invariants: ['S37'] },
  scenery: { nodes: 2, absent: 1, slots: 2, takeover: 'always' },
  play(scene) {
    const { senior, junior } = twoClusters(scene);
    const joiner = junior.leader;
    const effectful = modulesOf(8, { kind: 'ok', durationMs: 20_000 }, { effectful: true });
    const ordinary = modulesOf(3, { kind: 'ok', durationMs: 1000 });
    const keys = [effectful, ordinary].map((modules) => scene.submit(modules, { node: joiner }));
    scene.run(100);
    startMerge(scene, junior);
    const hasClosed = (): boolean =>
      [...scene.replica(senior.leader).state.lineage.divergedCells.values()].some(
        ({ over }) => over,
      );
    scene.until('the merge to finish', hasClosed);
    scene.isolate(joiner);
    losePowerWhileWriting(scene, joiner);
    scene.run(10_000);
    losePowerWhileWriting(scene, joiner);
    scene.demandTakeover(joiner);
    scene.demandWithin(
      'S37',
      30_000,
      () => scene.runOf(keys[1]!, joiner)?.phase === 'succeeded',
      `${joiner.name} did not finish the run that it had accepted`,
    );
    scene.run(30_000);
    scene.healAll();
    demandOneCell(scene);
    for (const key of keys) scene.demandSuccess(key, 120_000);
    demandReleased(scene, 20_000);
  },
};

function losePowerWhileWriting(scene: Scene, node: SimNode): void {
  let writesLeft = scene.cluster.random.int(1, WRITES_MAX);
  node.diskFault = () => void (writesLeft -= 1);
  scene.comes(() => writesLeft <= 0, 20_000, 0.5);
  node.diskFault = undefined;
  scene.crash(node, 'power');
  scene.boot(node);
}
