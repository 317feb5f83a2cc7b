/** An `--on-idle` command that succeeds without putting the machine to sleep. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { equipAll } from '../../sim/scenarios/nodes-sleep.ts';
import { playScenario } from '../../sim/scenarios/play.ts';
import type { Scene } from '../../sim/scenarios/scene.ts';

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

test('a node that stays awake after its command votes again after a minute [full]', () => {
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
