/**
 * A voter loses its disk and returns under its old name. In nats-io/nats-server#7038 and KIP-853,
 * its vote elected a candidate that lacked committed entries. Here a member is a node together with
 * its disk, so an empty disk has no vote.
 */
import { wipe } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const wipedVoter: Scenario = {
  name: 'wiped-voter',
  description:
    'a voter returns with an empty disk and gets a vote request from a candidate that lacks committed entries',
  proof: {
    argument:
      'If the empty disk voted as the old member, the candidate that lacks entries would win. The scenario asserts that neither of these two nodes becomes leader.',
  },
  scenery: { nodes: 3 },
  play(scene) {
    const workload = scene.clients();
    const [a, b, c] = scene.three();
    scene.isolate(c);
    scene.run(1500);
    const member = scene.member(b);
    wipe(scene, b);
    scene.demandSilence(member, 'its disk was wiped');
    scene.crash(a, 'power');
    scene.heal(c, b);
    scene.boot(b);
    const elected = (): boolean => [b, c].some((node) => node.replica?.raft.role === 'leader');
    scene.demandNever(
      'S3',
      8000,
      elected,
      'a voter that lacks entries was elected with the vote of an empty disk',
    );
    scene.healAll();
    scene.boot(a);
    scene.newLeader();
    const back = (): boolean => b.runtime?.host.isMember === true && scene.member(b) !== member;
    scene.demandWithin('L4', 40_000, back, `${b.name} did not rejoin as a new member`);
    scene.demandAllIsWell(workload);
  },
};
