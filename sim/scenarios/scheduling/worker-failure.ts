/**
 * A worker dies while running modules. Other nodes must restart them within the session timeout. A
 * lost session does not count as an attempt, so a module with a single attempt still succeeds.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const workerFailure: Scenario = {
  name: 'worker-failure',
  description:
    'a worker loses power while running modules; other nodes restart them without using up an attempt',
  proof: { mutants: ['session-never-expires'], invariants: ['L3'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.idle();
    const key = scene.submit(
      modulesOf(
        12,
        { kind: 'ok', durationMs: 3000 },
        { retry: { attempts: 1, backoffMs: 200, factor: 2, jitter: true, capMs: 5000 } },
      ),
    );
    const worker = scene.worker();
    scene.run(300);
    const lost = scene.executionsOf(key).filter(({ node }) => node === worker.id);
    scene.crash(worker, 'power');
    const again = (): boolean =>
      lost.every(({ module, fence }) =>
        scene
          .executionsOf(key)
          .some(
            (other) => other.module === module && other.fence !== fence && other.node !== worker.id,
          ),
      );
    scene.demandWithin(
      'L3',
      8000,
      () => lost.length > 0 && again(),
      `the modules of ${worker.name} were not restarted on other nodes`,
    );
    const run = scene.demandSuccess(key, 20_000);
    scene.demand(
      'S18',
      run.modules.every(({ failures }) => failures === 0),
      'a lost worker was counted as a failed attempt',
    );
    scene.demandAllIsWell(workload, new Map([[worker, 'dead']]));
  },
};
