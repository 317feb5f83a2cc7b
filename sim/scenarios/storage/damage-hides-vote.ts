/**
 * A standby gets the only vote and accepts a run. Then the frames that record the change of voters
 * are damaged. The earlier voter continues without that run, so the standby must keep its log.
 */
import { chain, pairOf, TWO_NODES } from '../apart.ts';
import { flipConfigsAfter } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const damageHidesVote: Scenario = {
  name: 'damage-hides-vote',
  description: 'a node keeps its damaged log if the damage may hide that it became the only voter',
  proof: { mutants: ['damaged-voters-trusted'], invariants: ['S37'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    scene.demandSuccess(scene.submit(chain(10)), 5000);
    const { appliedIndex } = scene.replica(second);
    scene.until('the leader to stop', scene.leave(first), 30_000, 10);
    scene.demandSuccess(scene.submit(chain(10), { node: second }), 5000);
    flipConfigsAfter(scene, second, appliedIndex);
    scene.boot(first);
    scene.run(1000);
    scene.demandCell(first);
    scene.boot(second);
    const hasLeft = (): boolean => second.runtime?.host.damaged === undefined;
    scene.demandNever('S37', 30_000, hasLeft, 'the only copy of an accepted run was given up');
  },
};
