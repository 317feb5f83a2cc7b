/** A node that is asked to sleep, and the vote that it has given up. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { equipAll } from '../../../sim/scenarios/membership/nodes-sleep.ts';
import { playScenario } from '../../../sim/scenarios/play.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { sleeperOf } from '../../../src/core/cell/tables/sleepers.ts';

function play(scene: Scene): void {
  const sleeping = equipAll(scene);
  const voters = (): number => scene.leader.replica!.config.voters.length;
  sleeping.idle.afterMs = 1000;
  scene.until('a node to be asked to sleep', () => sleeping.told.length === 1, 30_000, 10);
  sleeping.idle.afterMs = Infinity;
  // The simulated command has no effect on a paused node.
  const node = sleeping.told[0]!;
  scene.cluster.pauseNode(node);
  scene.run(4000);
  scene.cluster.resumeNode(node);
  scene.demandNever('S98', 54_000, () => voters() > 1, 'a node that may still sleep got a vote');
  assert.equal(sleeping.asleep.size, 0);
  scene.until('the node to vote again', () => voters() === 3, 10_000, 100);
}

test('a node becomes a voter again after a minute if its sleep command has no effect [full]', () => {
  const { violation } = playScenario(
    {
      name: 'stays-awake',
      description: 'the command of an idle node has no effect',
      proof: { mutants: ['voter-sleeps'], invariants: ['S98'] },
      scenery: { nodes: 3 },
      play,
    },
    { seed: '1', mutants: new Set() },
  );
  assert.equal(violation, undefined);
});

test('a duplicate write request does not cause a sleeping node to be promoted to voter [full]', () => {
  const scene = new Scene({ seed: '1', mutants: new Set() }, { nodes: 3 });
  scene.form();
  const writes: Command[] = [];
  scene.cluster.checkers.watch({
    applied({ command, first }) {
      if (first && command?.type === 'put' && command.table === 'sleepers') writes.push(command);
    },
  });
  const sleeping = equipAll(scene);
  const { leader } = scene;
  const { state, raft } = scene.replica(leader);
  const asleep = () =>
    scene.cluster.nodes.find(({ id }) => sleeperOf(state, id)?.phase === 'asleep');
  sleeping.idle.afterMs = 1000;
  scene.until('a node to be recorded as asleep', () => asleep() !== undefined, 30_000, 10);
  const node = asleep();
  for (const write of writes.toReversed()) scene.call(leader, (replica) => replica.propose(write));
  scene.run(100);
  assert.equal(asleep()?.name, node!.name);
  scene.until('the node to be asked to sleep', () => sleeping.told.length === 1, 5000, 10);
  assert.equal(raft.config.voters.length, 1);
  assert.equal(scene.cluster.violation, undefined);
});
