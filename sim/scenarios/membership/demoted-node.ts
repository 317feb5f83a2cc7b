/**
 * A node that was removed or demoted while partitioned returns with a higher term and deposes one
 * leader after another (hashicorp/raft#524, #525). Here the removed node receives no Appends and
 * its PreVote is rejected. The demoted node's term causes one election but no more, since it cannot
 * campaign. A third node is evicted while connected; it is notified and rejoins as a new member.
 */
import type { SimNode } from '../../sim-node.ts';
import type { Scene } from '../scene.ts';
import type { Scenario } from '../scenario.ts';

/**
 * Partitions a node and delivers a late TimeoutNow, so that it campaigns in a new term and loses.
 */
function raiseTerm(scene: Scene, node: SimNode): void {
  const leader = scene.member(scene.newLeader());
  scene.isolate(node);
  scene.call(node, (replica) => {
    const { term, lastIndex } = replica.raft;
    replica.receive(leader, {
      type: 'timeoutNow',
      term,
      lastIndex,
      lastTerm: replica.raft.termAt(lastIndex) ?? 0,
    });
  });
  // Wait until the connections time out, so that no stalled message is delivered later.
  scene.run(scene.cluster.network.options.cutNoticedMaxMs + 500);
  scene.demand(
    'L10',
    scene.replica(node).raft.term > scene.replica(scene.newLeader()).raft.term,
    'scenario setup failed: the partitioned node does not have a higher term',
  );
}

export const demotedNode: Scenario = {
  name: 'demoted-node',
  description: 'removed and demoted nodes with a higher term do not keep deposing leaders',
  proof: { mutants: ['removed-accepted'], invariants: ['L10'] },
  scenery: { nodes: 5 },
  play(scene) {
    const workload = scene.clients();
    const [a, x, y, b, c] = scene.five();
    raiseTerm(scene, x);
    scene.call(a, (replica) =>
      replica.changeConfig(scene.members(a, b, c), scene.members(y), scene.members(x)),
    );
    scene.until(
      'the member to be removed',
      () =>
        scene.replica(a).config.removed.includes(scene.member(x)) &&
        !scene.replica(a).raft.configChangePending,
      3000,
      1,
    );
    const { term } = scene.replica(a).raft;
    const deposed = (): boolean =>
      scene.replica(a).raft.role !== 'leader' || scene.replica(a).raft.term !== term;
    // Deliver a long-delayed reply that the node sent while it was still a member.
    const late = scene.replica(x).raft.term;
    scene.call(a, (replica) =>
      replica.receive(scene.member(x), {
        type: 'appendReply',
        term: late,
        ok: false,
        index: 0,
        hintTerm: 0,
        sentAt: 0,
        round: 0,
      }),
    );
    scene.healAll();
    scene.demandNever('L10', 8000, deposed, `the removed node ${x.name} deposed the leader`);

    const leader = scene.newLeader();
    const { config } = scene.replica(leader);
    const demoted = scene.nodeOf(config.voters.find((member) => member !== scene.member(leader))!);
    const keep = scene
      .others(leader, demoted)
      .filter((node) => config.voters.includes(scene.member(node)) || node === y)
      .slice(0, 2);
    raiseTerm(scene, demoted);
    scene.call(leader, (replica) =>
      replica.changeConfig(scene.members(leader, ...keep), scene.members(demoted), []),
    );
    scene.run(1000);
    scene.healAll();
    scene.run(5000);
    const settled = scene.newLeader();
    const now = scene.replica(settled).raft.term;
    scene.demandNever(
      'L10',
      8000,
      () => scene.replica(settled).raft.term !== now,
      `the demoted node ${demoted.name} keeps deposing leaders`,
    );

    const evicted = scene.others(settled).find((node) => node.runtime?.host.isMember === true)!;
    const member = scene.member(evicted);
    const stay = scene
      .replica(settled)
      .config.voters.filter((one) => one !== member)
      .slice(0, 3);
    scene.call(settled, (replica) => replica.changeConfig(stay, [], [member]));
    const back = (): boolean =>
      evicted.runtime?.host.isMember === true && scene.member(evicted) !== member;
    scene.demandWithin(
      'L4',
      20_000,
      back,
      `${evicted.name} was evicted while connected and did not rejoin as a member`,
    );
    scene.demandAllIsWell(workload);
  },
};
