/**
 * The monotonic clock stops while a machine is suspended, so every lease looks valid when it wakes
 * (Jepsen on etcd 3.4.3, TigerBeetle's src/time.zig). A woken worker must not finish an effectful
 * module that another node has restarted, and a woken leader must not plan.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const suspendedLaptop: Scenario = {
  name: 'suspended-laptop',
  description:
    'a machine is suspended; on waking it neither finishes an expired effectful module nor trusts its lease',
  proof: {
    argument:
      "Both assertions depend on detecting the suspend. Without that, the suspended module would finish, and the lease would still look valid on the node's own clock.",
  },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.idle();
    const key = scene.submit(modulesOf(8, { kind: 'ok', durationMs: 8000 }, { effectful: true }));
    const worker = scene.worker();
    scene.run(300);
    const slept = scene
      .executionsOf(key)
      .filter(({ node, end }) => node === worker.id && end === 'running');
    scene.cluster.suspendNode(worker);
    scene.run(10_000);
    scene.cluster.resumeNode(worker);
    scene.run(1000);
    scene.demand(
      'S20',
      slept.length > 0 && slept.every(({ end }) => end === 'stopped'),
      () =>
        `the executions that ${worker.name} started before its suspend were not all stopped: ${slept.map(({ name, end }) => `${name} ${end}`).join(' ')}`,
    );
    const run = scene.demandSuccess(key, 30_000);
    const fences = new Set(slept.map(({ fence }) => fence));
    scene.demand(
      'S20',
      run.modules.every(({ fence }) => !fences.has(fence)),
      'the result of a suspended execution was recorded',
    );

    const leader = scene.newLeader();
    const { term } = scene.replica(leader).raft;
    scene.cluster.suspendNode(leader);
    scene.newLeader(scene.others(leader));
    scene.run(3000);
    scene.cluster.resumeNode(leader);
    // Wait for the woken leader to detect the suspend, which it checks for every 100 ms. Nothing
    // that it proposes before then can be committed.
    scene.run(150);
    const plans = (): boolean =>
      scene.replica(leader).raft.term === term && scene.replica(leader).mayPlan();
    scene.demandNever(
      'S25',
      500,
      plans,
      `${leader.name} planned in term ${term}, which ended while it was suspended`,
    );
    scene.demandAllIsWell(workload);
  },
};
