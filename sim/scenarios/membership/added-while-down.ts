/**
 * A node is added while one of three voters is down. In other systems that yields a cluster of four
 * with two missing (canonical/microk8s#2348, #2898, #4252). In Skein the new node replaces the dead
 * one in one step.
 *
 * Then two of the three voters fail. The third must report that it is stalled, reject writes and
 * commit nothing, even with the replaced node's help. When one of the two returns, the cluster
 * continues. (The merge scenarios cover takeovers.)
 */
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

function oneModule(): RunSpec {
  return {
    name: 'stalled',
    params: {},
    env: {},
    modules: modulesOf(1, { kind: 'ok', durationMs: 10 }),
    bundles: {},
  };
}

export const addedWhileDown: Scenario = {
  name: 'added-while-down',
  description: 'a node is added while another is down; then two of the three voters fail',
  proof: { mutants: ['joint-not-finished'], invariants: ['L4'] },
  scenery: { nodes: 4, absent: 1 },
  play(scene) {
    const workload = scene.clients();
    const [a, b, c] = scene.three();
    const d = scene.cluster.nodes[3]!;
    scene.crash(c, 'power');
    scene.boot(d);
    const voters = (): readonly string[] => scene.cluster.leader()?.replica?.config.voters ?? [];
    const swapped = (): boolean =>
      d.replica !== undefined && voters().length === 3 && voters().includes(scene.member(d));
    scene.demandWithin(
      'L4',
      30_000,
      () => swapped() && !scene.leader.replica!.raft.configChangePending,
      'the new node did not replace the dead one',
    );
    scene.blackout([a, b]);
    scene.boot(c);
    const { cell } = scene.replica(d);
    scene.run(100);
    const committed = scene.cluster.checkers.logs.history(cell).commitIndex;
    const stalled = (): boolean => d.runtime?.phase === 'stalled';
    scene.demandWithin(
      'L9',
      scene.cluster.init.timing.stalledMs + 5000,
      stalled,
      `${d.name} has no quorum but does not report that it is stalled`,
    );
    let code = '';
    d.incarnation?.process.run(() =>
      d.runtime?.submit(
        oneModule(),
        'stalled-1',
        (error) => void (code = error?.code ?? 'accepted'),
      ),
    );
    scene.demandWithin('L9', 35_000, () => code !== '', 'a client of a stalled cell got no reply');
    scene.demand(
      'S5',
      code === 'NO_QUORUM',
      `a client of a stalled cell got ${code} instead of NO_QUORUM`,
    );
    scene.demandNever(
      'S5',
      5000,
      () => scene.cluster.checkers.logs.history(cell).commitIndex > committed,
      'one of three voters committed an entry on its own',
    );
    scene.boot(a);
    scene.newLeader();
    scene.demandAllIsWell(workload, new Map([[b, 'dead']]));
  },
};
