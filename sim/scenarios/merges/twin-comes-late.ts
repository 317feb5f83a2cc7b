/**
 * Two clusters accept the same request and merge while one node is partitioned. The duplicate run
 * is cancelled and then removed. Finally that node returns with the duplicate in its old state.
 */
import { findRun } from '../../../src/core/cell/state/accessors.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell, twoClusters } from '../two-clusters.ts';
import { send } from '../apart.ts';

export const twinComesLate: Scenario = {
  name: 'twin-comes-late',
  description:
    'a node that missed a merge returns with a duplicate run that was cancelled and removed',
  proof: { mutants: ['removal-forgotten'], invariants: ['S103'] },
  scenery: { nodes: 4, absent: 3, takeover: 'two' },
  play(scene) {
    const { senior, junior } = twoClusters(scene);
    const modules = modulesOf(1, { kind: 'ok', durationMs: 200_000 }, { effectful: true });
    const key = scene.submit(modules, { node: senior.leader });
    scene.run(100);
    scene.submit(modules, { key, node: junior.leader });
    scene.run(1000);
    const { runs } = junior.leader.replica!.state;
    const { runId } = [...runs.values()].find(({ requestKey }) => requestKey === key)!;
    const twin = () => findRun(scene.newLeader(senior.nodes).replica!.state, runId);

    const late = junior.nodes.find((node) => node !== junior.leader)!;
    scene.healAll();
    scene.isolate(late);
    scene.until('the duplicate run to be imported', () => twin() !== undefined, 20_000);
    scene.demandCell(late);
    send(scene, senior.leader, { type: 'cancel', run: twin()!.number, reason: '' });
    const { process, runtime } = senior.leader.incarnation!;
    process.run(() => runtime.write({ type: 'removeRun', run: twin()!.number }, () => undefined));
    scene.until('the duplicate run to be removed', () => twin() === undefined);
    scene.healAll();
    demandOneCell(scene);
    const { state } = scene.newLeader().replica!;
    scene.demand(
      'S103',
      findRun(state, runId) === undefined,
      `run ${runId} was removed but has reappeared`,
    );
  },
};
