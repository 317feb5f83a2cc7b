/**
 * A node that truncates its log at a damaged frame forgets entries that it acknowledged, and may
 * vote or lead without them (nats-io/nats-server#7587). Here two of five logs are damaged, by a
 * flipped bit and by a missing piece, and the leader is cut off. The damaged nodes must not help
 * the other two to elect a leader. When the leader returns, they rejoin as new members.
 */
import { flipLog, truncateLog } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const damagedLog: Scenario = {
  name: 'damaged-log',
  description:
    'two logs are damaged in the middle; their nodes do not vote and rejoin as new members',
  proof: { mutants: ['damage-cut'], invariants: ['S5'] },
  scenery: { nodes: 5, storage: { segmentBytes: 2000, snapshotEntries: 100_000 } },
  play(scene) {
    const workload = scene.clients();
    scene.run(2000);
    const [a, b, c, ...rest] = scene.five();
    const lost = scene.members(b, c);
    scene.isolate(a);
    flipLog(scene, b);
    truncateLog(scene, c);
    for (const member of lost) scene.demandSilence(member, 'its log is damaged');
    for (const node of [b, c]) scene.boot(node);
    for (const node of [b, c])
      scene.demand(
        'S5',
        node.runtime?.host.damaged !== undefined,
        `${node.name} did not detect that its log is damaged`,
      );
    const elected = (): boolean =>
      [b, c, ...rest].some((node) => node.replica?.raft.role === 'leader');
    scene.demandNever(
      'S3',
      6000,
      elected,
      'two intact voters of five elected a leader with the votes of damaged nodes',
    );
    scene.healAll();
    scene.newLeader();
    const back = (): boolean =>
      [b, c].every((node) => node.runtime?.host.isMember === true) &&
      !scene.members(b, c).some((member) => lost.includes(member));
    scene.demandWithin(
      'L4',
      60_000,
      back,
      () =>
        `the damaged nodes did not rejoin as members: ${[b, c].map(({ name, runtime }) => `${name} ${runtime?.phase}`).join(', ')}`,
    );
    scene.demandAllIsWell(workload);
  },
};
