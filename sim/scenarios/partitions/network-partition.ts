/**
 * Five nodes are partitioned three against two during a run, with the leader in the minority. The
 * majority elects a new leader and takes over the minority's modules. After healing, a result from
 * the minority counts unless another node finished the module first.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const networkPartition: Scenario = {
  name: 'network-partition',
  description: 'the leader is partitioned into the minority during a run',
  proof: { mutants: ['no-check-quorum'], invariants: ['S25', 'L1'] },
  scenery: { nodes: 5, slots: 2 },
  play(scene) {
    const workload = scene.clients();
    const key = scene.submit(modulesOf(40, { kind: 'ok', durationMs: 1500 }));
    const [a, b, ...rest] = scene.five();
    const { term } = scene.replica(a).raft;
    scene.run(700);
    scene.split([a, b]);
    scene.newLeader(rest);
    const { electionMs } = scene.cluster.init.timing;
    scene.demandWithin(
      'L1',
      2 * electionMs,
      () => scene.replica(a).raft.role !== 'leader',
      `${a.name} is still leader with only one of four followers`,
    );
    scene.run(8000);
    const recorded =
      [...scene.replica(scene.newLeader(rest)).state.runs.values()]
        .find(({ runId }) => runId === scene.runIdOf(key))
        ?.modules.filter(({ phase }) => phase === 'succeeded').length ?? 0;
    scene.demand(
      'L2',
      recorded >= 12,
      `the majority finished only ${recorded} of 40 modules in eight seconds`,
    );
    scene.healAll();
    scene.demandSuccess(key, 60_000);
    scene.demand(
      'S1',
      scene.replica(a).raft.term > term,
      `${a.name} is still in the term from before the partition`,
    );
    scene.demandAllIsWell(workload);
  },
};
