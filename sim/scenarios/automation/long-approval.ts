/**
 * A run waits three weeks for an approval, most of them with all nodes off. Neither the default
 * timeout nor the retention of files applies, so the deployment gets the artifact that was approved.
 *
 * @invariant L26 A wait can be answered after weeks, and its run's artifacts still exist.
 */
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { isOpen } from '../../../src/core/cell/waits/status.ts';
import type { Answer } from '../../../src/records/automation/wait.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { waitModule } from '../../workload/waits.ts';
import { send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const WEEK_MS = 7 * 86_400_000;

/** Returns a build, the approval `gate`, and an effectful deployment of the build's artifact. */
export function gatedRelease(): ModuleSpec[] {
  const [build, deploy] = modulesOf(2, { kind: 'ok', durationMs: 50 });
  return [
    { ...build!, files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } },
    waitModule('gate', [0]),
    {
      ...deploy!,
      needs: [0, 1],
      effectful: true,
      files: { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] },
    },
  ];
}

export function answer(
  scene: Scene,
  key: string,
  verb: Answer['verb'],
  node: SimNode = scene.newLeader(),
): void {
  const run = scene.runOf(key, node)!.number;
  const write = `answer at ${scene.cluster.kernel.now}`;
  send(scene, node, { type: 'answer', run, verb, name: 'gate', values: {}, by: 'ada', write });
}

export const longApproval: Scenario = {
  name: 'long-approval',
  description: 'a run waits three weeks for an approval, and its artifact is still there',
  proof: {
    argument:
      'a timeout would fail the run, and a lost artifact would be rebuilt and close the approval',
  },
  scenery: { nodes: 3, storage: { blobSweepMs: 500, blobRecentMs: 1000 } },
  play(scene) {
    const key = scene.submit(gatedRelease());
    scene.run(3000);
    for (let week = 0; week < 3; week++) {
      scene.blackout();
      scene.run(WEEK_MS);
      scene.bootAll();
      scene.newLeader();
      scene.run(5000);
    }
    const gate = scene.runOf(key)!.modules[1]!;
    scene.demand('L26', isOpen(gate), `the approval is ${gate.phase} after three weeks`);
    answer(scene, key, 'approve');
    const { modules } = scene.demandSuccess(key, 10_000);
    scene.demand('L26', modules[0]!.generation === 1, 'the artifact had to be rebuilt');
    const { durationMs } = modules[1]!.outcome!;
    scene.demand('L26', durationMs >= 3 * WEEK_MS, `the wait lasted only ${durationMs} ms`);
  },
};
