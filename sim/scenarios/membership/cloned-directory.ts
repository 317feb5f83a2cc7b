/**
 * A data directory is copied to a new machine, as an administrator might do to add a node, and then
 * to an existing member. Each disk records its node's ID, so the copy is set aside and the machine
 * joins as a new member.
 */
import type { SimNode } from '../../sim-node.ts';
import { copyDisk } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const clonedDirectory: Scenario = {
  name: 'cloned-directory',
  description: "a voter's data directory is copied to a second machine, and both nodes run",
  proof: {
    argument:
      'A copy that acted as the original member would cast a second vote. The scenario asserts that it never does, and that it joins as a new member.',
  },
  scenery: { nodes: 5, absent: 1 },
  play(scene) {
    const workload = scene.clients();
    const [a, b] = scene.three();
    const fresh = scene.cluster.nodes[4]!;
    const member = scene.member(b);
    copyDisk(scene, b, fresh);
    scene.boot(fresh);
    scene.cluster.checkers.watch({
      raftSent: (node, { from, message }) => {
        if (from === member && node.id !== b.id)
          scene.cluster.report(
            'S11',
            `${node.name} sent a ${message.type} message as member ${member}`,
          );
      },
    });
    const own = (node: SimNode): boolean =>
      node.replica !== undefined &&
      node.runtime?.host.isMember === true &&
      scene.member(node) !== member;
    scene.demandWithin(
      'L4',
      40_000,
      () => own(fresh),
      `${fresh.name} did not join as a new member after it got a copied disk`,
    );
    const other = scene.others(a, b, fresh)[0]!;
    const before = scene.member(other);
    copyDisk(scene, b, other);
    scene.boot(other);
    scene.demandWithin(
      'L4',
      60_000,
      () => own(other) && scene.member(other) !== before,
      `${other.name} did not join as a new member after it got a copied disk`,
    );
    scene.demandAllIsWell(workload);
  },
};
