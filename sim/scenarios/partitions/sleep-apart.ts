/**
 * Two idle nodes are partitioned, and neither may sleep. After the merge one of them does, but only
 * once the other has its files, and it takes none of the work that arrives meanwhile. A node
 * that wakes into a partition must not take over the runs, because its log is old.
 */
import { modulesOf } from '../../workload/modules.ts';
import { LARGE_OUTPUT } from '../../workload/files.ts';
import { pairOf, partition, TWO_NODES } from '../apart.ts';
import { equipAll } from '../membership/nodes-sleep.ts';
import type { Scenario } from '../scenario.ts';

export const sleepApart: Scenario = {
  name: 'sleep-apart',
  description: 'neither of two partitioned nodes sleeps; after the merge one hands over and does',
  proof: { mutants: ['sole-copy-sleeps', 'works-while-resting'], invariants: ['S99', 'S100'] },
  scenery: { ...TWO_NODES, network: { bytesPerMs: 400 } },
  play(scene) {
    for (const node of scene.cluster.nodes) node.compresses = false;
    const sleeping = equipAll(scene);
    const [first, second] = pairOf(scene);
    partition(scene, second);
    sleeping.idle.afterMs = 1000;
    const files = { inputs: [], outputs: [{ name: LARGE_OUTPUT, pattern: LARGE_OUTPUT }] };
    for (const node of [first, second])
      scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }, { name: node.name, files }), {
        node,
      });
    scene.demandNever('S98', 30_000, () => sleeping.told.length > 0, 'a partitioned node slept');

    // The files take far longer to copy than the node takes to give up its vote.
    scene.healAll();
    scene.until('a node to be asked to sleep', () => sleeping.told.length === 1, 120_000, 10);
    const key = scene.submit(modulesOf(8, { kind: 'ok', durationMs: 20_000 }));
    scene.demandSuccess(key, 60_000);
    const nodes = new Set(scene.executionsOf(key).map(({ node }) => node));
    scene.demand('L2', nodes.size === 2, 'the sleeping node was not woken for the backlog');

    scene.until('a node to sleep again', () => sleeping.asleep.size === 1, 200_000, 100);
    const [sleeper] = sleeping.asleep;
    scene.run(10_000);
    scene.isolate(sleeper!);
    sleeping.wake(sleeper!);
    scene.run(1000);
    scene.writeTo(sleeper!);
    scene.run(30_000);
    const diverged = [...scene.replica(sleeper!).state.lineage.divergedCells.values()];
    const yields = diverged.every((cell) => cell.yields);
    scene.demand('S98', yields, `${sleeper!.name} woke with an old log and took over all runs`);
  },
};
