/** A renewed term starves no merge, is never withheld for long, and does not look like an election. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { pairOf } from '../../../sim/scenarios/apart.ts';
import { playScenario } from '../../../sim/scenarios/play.ts';
import {
  cutOff,
  mergeAcrossDroppingLink,
  mergeDespiteOutages,
} from '../../../sim/scenarios/restores/merge-across-dropping-link.ts';
import { runSeveral } from '../../../sim/scenarios/restores/memory-snapshot.ts';
import { dropConnection } from '../../../sim/scenarios/restores/script.ts';
import type { Scenario } from '../../../sim/scenarios/scenario.ts';
import type { Scene } from '../../../sim/scenarios/scene.ts';
import { twoClusters } from '../../../sim/scenarios/two-clusters.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import type { ClusterEvent, RunEvent } from '../../../src/runtime/api.ts';
import { EVERYTHING } from '../../../src/runtime/client/events/event-feed.ts';

function check(play: Scenario['play'], scenery = mergeAcrossDroppingLink.scenery): void {
  const scenario = { ...mergeAcrossDroppingLink, scenery, play };
  assert.equal(playScenario(scenario, { seed: '1', mutants: new Set() }).violation, undefined);
}

/** Returns the sequence numbers of the `leads` events that a node replays to a subscriber. */
function leadsEvents(scene: Scene, node: SimNode, after: number): number[] {
  const events: (RunEvent | ClusterEvent)[] = [];
  const { feed } = node.runtime!;
  const { state } = scene.replica(node);
  scene.call(node, () => feed.watch(EVERYTHING, after, state, (more) => events.push(...more)));
  scene.run(100);
  return events.flatMap((one) => ('change' in one && one.change === 'leads' ? [one.sequence] : []));
}

const nextSequence = (scene: Scene, node: SimNode): number =>
  (scene.replica(node).appliedIndex + 1) * 2 ** 20 - 1;

for (const [up, down] of [
  [30, 10],
  [20, 10],
  [30, 90],
] as const)
  test(`a merge finishes on a link that is up for ${up} s and down for ${down} s [full]`, () =>
    check((scene) => mergeDespiteOutages(scene, up * 1000, down * 1000)));

test('the first lost contact during a merge begins a term at once, and a merge that stops withholds none for long [full]', () =>
  check((scene) => {
    const { senior, junior } = twoClusters(scene);
    const [standby] = scene.others(senior.leader, junior.leader);
    runSeveral(scene, junior.leader, 'source', 40);
    const { raft, state } = scene.replica(senior.leader);
    scene.cluster.slowNode(junior.leader, 120);
    scene.healAll();
    scene.until('some runs to arrive', () => state.runs.size > 5, 60_000);
    const before = raft.term;
    cutOff(scene, senior.leader);
    scene.run(1000);
    const first = raft.term;
    assert.ok(first > before);
    scene.heal(senior.leader, standby!);
    scene.run(50_000);
    assert.equal(raft.term, first);
    scene.run(11_000);
    assert.ok(raft.term > first);
  }));

test('a visible cell that cannot merge withholds no term [full]', () =>
  check((scene) => {
    const { senior, junior } = twoClusters(scene);
    const [standby] = scene.others(senior.leader, junior.leader);
    junior.leader.runtime!.mergeSource.sighted = () => {};
    scene.healAll();
    const { raft } = scene.replica(senior.leader);
    scene.run(5000);
    assert.ok(senior.leader.runtime!.beacons.bestCell(senior.leader.runtime!.cell) !== undefined);
    for (let drop = 0; drop < 5; drop += 1) {
      const { term } = raft;
      dropConnection(scene, senior.leader, standby!);
      scene.run(3000);
      assert.ok(raft.term > term, `drop ${drop}`);
    }
  }));

test('no member reports a renewed term as an election', () =>
  check(
    (scene) => {
      const pair = pairOf(scene);
      const [voter, standby] = pair;
      const after = nextSequence(scene, voter);
      const { term } = scene.replica(voter).raft;
      dropConnection(scene, voter, standby);
      scene.run(3000);
      for (const node of pair) {
        const replica = scene.replica(node);
        assert.ok(replica.raft.term > term);
        assert.deepEqual(leadsEvents(scene, node, after), []);
        assert.equal(replica.electionTerm, term);
      }
    },
    { nodes: 2 },
  ));

test('a standby that learns of an election only after a renewal reports it once', () =>
  check(
    (scene) => {
      const [voter, standby] = pairOf(scene);
      const after = nextSequence(scene, voter);
      scene.isolate(standby);
      scene.crash(voter, 'process');
      scene.boot(voter);
      scene.newLeader([voter]);
      scene.run(500);
      const replica = scene.replica(voter);
      const { term } = replica.raft;
      scene.call(voter, () => replica.renewTerm());
      scene.run(100);
      scene.healAll();
      scene.run(5000);
      const events = leadsEvents(scene, voter, after);
      assert.equal(events.length, 1);
      assert.deepEqual(leadsEvents(scene, standby, after), events);
      assert.equal(scene.replica(standby).electionTerm, term);
    },
    { nodes: 2 },
  ));
