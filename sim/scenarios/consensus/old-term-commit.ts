/**
 * Figure 8 of the Raft paper (logcabin/logcabin#44, canonical/raft#336). S1 replicates an entry to
 * two of five nodes. S5 becomes leader and writes a different entry at that index. S1 leads again
 * and replicates its old entry to a majority. The entry is still not committed until an entry of
 * S1's new term is, because S5 could win and overwrite it.
 */
import type { SimNode } from '../../sim-node.ts';
import { bigRun } from '../big-run.ts';
import type { Scenario } from '../scenario.ts';

/** More entries than fit in one Append, so that old entries arrive before the new term's Noop. */
const ENTRIES = 8;

export const oldTermCommit: Scenario = {
  name: 'old-term-commit',
  description: 'an entry of an earlier term is stored on a majority but is not committed',
  proof: { mutants: ['commit-old-term'], invariants: ['S7', 'S3'] },
  scenery: { nodes: 5, diskMeanMs: 2, network: { delayMinMs: 3 } },
  play(scene) {
    const workload = scene.clients();
    const [s1, s2, s3, s4, s5] = scene.five();
    const rest = [s3, s4, s5];
    scene.cut(s1, ...rest);
    const { term } = scene.replica(s1).raft;
    const index = scene.replica(s1).raft.lastIndex + ENTRIES;
    for (let i = 0; i < ENTRIES; i += 1) scene.submit(bigRun(), { node: s1 });
    scene.until(
      'the entries to reach two of five nodes',
      () => scene.replica(s2).raft.lastIndex >= index,
      1000,
      0.05,
    );
    scene.crash(s1);
    scene.cut(s2, ...rest);
    const leads = (nodes: readonly SimNode[]) => (): SimNode | undefined =>
      nodes.find((node) => node.state === 'up' && scene.replica(node).raft.role === 'leader');
    const second = leads(rest);
    scene.until('a leader without the entry', () => second() !== undefined, 20_000, 0.02);
    const other = second()!;
    const followers = rest.filter((node) => node !== other);
    scene.cut(other, ...followers);
    scene.run(50);
    scene.crash(other);
    scene.boot(s1);
    scene.healAll();
    const third = leads([s1, s2]);
    scene.until('a leader with the entry', () => third() !== undefined, 20_000, 0.02);
    const spread = (): boolean =>
      followers.some((node) => scene.replica(node).raft.termAt(index - ENTRIES + 1) === term);
    scene.until('the old entries to reach a majority', spread, 1000, 0.02);
    scene.run(7);
    scene.crash(third()!);
    scene.boot(other);
    scene.run(3000);
    scene.bootAll();
    scene.demandAllIsWell(workload);
  },
};
