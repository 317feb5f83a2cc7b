/**
 * A leader that is being partitioned appends a membership change, its successor appends another,
 * and the first leader returns (erratum to the Raft thesis; databendlabs/openraft#2051). The
 * successor must commit its Noop first, or the quorums of the two changes might not intersect. The
 * old leader's change must be discarded.
 */
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';

export const twoConfigChanges: Scenario = {
  name: 'two-config-changes',
  description: 'two leaders change the membership in different terms, and the old leader returns',
  proof: { mutants: ['config-before-noop'], invariants: ['S9'] },
  scenery: { nodes: 5, diskMeanMs: 2 },
  play(scene) {
    const workload = scene.clients();
    const [a, b, c, d, e] = scene.five();
    scene.split([a, b]);
    scene.call(a, (replica) => replica.changeConfig(scene.members(a, b, c), [], []));
    const { term, lastIndex } = scene.replica(a).raft;
    scene.demand(
      'S9',
      scene.replica(a).config.outgoing.length > 0,
      'scenario setup failed: the old leader has no joint configuration',
    );
    const elected = (): SimNode | undefined =>
      [c, d, e].find((node) => scene.replica(node).raft.role === 'leader');
    scene.until('a leader in the majority', () => elected() !== undefined, 20_000, 0.02);
    // This change is rejected, because the Noop of the new term is not committed yet.
    scene.call(elected()!, (replica) =>
      replica.changeConfig(scene.members(c, d, e), scene.members(a, b), []),
    );
    scene.newLeader([c, d, e]);
    scene.call(elected()!, (replica) =>
      replica.changeConfig(scene.members(c, d, e), scene.members(a, b), []),
    );
    const settled = (): boolean =>
      elected() !== undefined &&
      scene.replica(elected()!).config.voters.length === 3 &&
      !scene.replica(elected()!).raft.configChangePending;
    scene.demandWithin('L4', 5000, settled, "the new leader's membership change did not complete");
    scene.healAll();
    const forgotten = (): boolean => (scene.replica(a).raft.termAt(lastIndex) ?? 0) > term;
    scene.demandWithin(
      'S2',
      10_000,
      forgotten,
      `${a.name} still has its uncommitted membership change at index ${lastIndex}`,
    );
    scene.demandAllIsWell(workload);
  },
};
