/**
 * A cleanup job deletes the identity file of one of three voters. The node cannot know how old its
 * log is, so it must not act as its old member. It rejoins as a new one, which is safe because the
 * other voters have everything.
 */
import { loseIdentity } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const lostIdentity: Scenario = {
  name: 'lost-identity',
  description: "a voter's identity file is deleted",
  proof: {
    argument:
      'If the node continued as its old member, it would send messages under that ID, and the scenario asserts that it does not.',
  },
  scenery: { nodes: 3 },
  play(scene) {
    const workload = scene.clients();
    scene.run(2000);
    const [, b] = scene.three();
    const member = scene.member(b);
    scene.cluster.diskLost(b);
    loseIdentity(scene, b);
    scene.demandSilence(member, 'its identity file was deleted');
    scene.boot(b);
    scene.demandWithin(
      'L4',
      60_000,
      () => b.runtime?.host.isMember === true && scene.member(b) !== member,
      `${b.name} did not rejoin as a new member`,
    );
    scene.demandAllIsWell(workload);
  },
};
