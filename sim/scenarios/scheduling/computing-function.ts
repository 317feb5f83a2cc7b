/**
 * A registered function blocks its node's event loop for 15 seconds, so the node sends nothing. The
 * node is still alive, so the function must be called only once, on a leader as on a follower. If
 * the node really dies meanwhile, the function runs elsewhere as usual.
 */
import { COMPUTING_FUNCTION } from '../../workload/bundles.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

const COMPUTES_MS = 15_000;
/** Enough calls that every node gets some. */
const CALLS = 12;

export const computingFunction: Scenario = {
  name: 'computing-function',
  description:
    "a registered function blocks its node's event loop for 15 s and is called only once",
  proof: {
    argument:
      'A node that is silent for this long would lose its session, and other nodes would restart its functions, unless the leader can tell that it is only busy.',
  },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.idle();
    const compute = (): string =>
      scene.submit(
        modulesOf(
          CALLS,
          { kind: 'ok', durationMs: COMPUTES_MS },
          { action: { type: 'registered', function: COMPUTING_FUNCTION } },
        ),
      );
    for (const find of [() => scene.worker(), () => scene.newLeader()]) {
      const key = compute();
      scene.run(500);
      const node = find();
      const computes = scene.executionsOf(key).some((execution) => execution.node === node.id);
      scene.demand('L3', computes, `scenario setup failed: ${node.name} is not running a function`);
      scene.cluster.pauseNode(node);
      scene.run(COMPUTES_MS);
      scene.cluster.resumeNode(node);
      const run = scene.demandSuccess(key, 20_000);
      scene.demand(
        'S18',
        scene.executionsOf(key).length === CALLS && run.modules.every(({ losses }) => losses === 0),
        () => `${CALLS} functions were called ${scene.executionsOf(key).length} times`,
      );
    }
    const key = compute();
    const worker = scene.worker();
    scene.run(500);
    const lost = scene.executionsOf(key).filter(({ node }) => node === worker.id);
    scene.crash(worker, 'power');
    scene.demandWithin(
      'L3',
      10_000,
      () => lost.length > 0 && scene.executionsOf(key).length === CALLS + lost.length,
      `the functions that ${worker.name} was running when it lost power were not restarted on other nodes`,
    );
    scene.demandSuccess(key, 40_000);
    scene.demandAllIsWell(workload, new Map([[worker, 'dead']]));
  },
};
