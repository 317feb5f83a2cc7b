/** A node is cut off while it merges back, after it has sent the runs of two concurrency groups. */
import type { SimNode } from '../../sim-node.ts';
import { chain, send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { startMerge } from '../two-clusters.ts';

export const groupMidMerge: Scenario = {
  name: 'group-mid-merge',
  description:
    'the runs of a stalled merge let newer ones pass, and are cancelled only if those start',
  proof: { mutants: ['stalled-merge-keeps-group'], invariants: ['L2'] },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const office = scene.newLeader();
    const laptop = scene.others(office)[0]!;
    const submit = (node: SimNode, durationMs: number): string[] =>
      ['busy', 'idle'].map((group) => {
        const concurrency = { group, cancelInProgress: false, queue: 'max' } as const;
        const modules = chain(10, durationMs);
        return scene.submitRun(
          { name: group, params: {}, env: {}, bundles: {}, modules, concurrency },
          { node },
        );
      });
    scene.submit(chain(10));
    scene.run(1000);
    scene.isolate(laptop);
    scene.demandCell(laptop);
    const [overtaken, kept] = submit(laptop, 20_000);
    scene.run(1000);
    startMerge(scene, { nodes: [laptop], leader: laptop });
    scene.until(
      'the import',
      () => [overtaken!, kept!].every((key) => scene.runOf(key, office)),
      5000,
      0.05,
    );
    scene.crash(laptop, 'power');
    scene.run(5000);

    const [newer, paused] = submit(office, 10);
    scene.run(500);
    send(scene, office, {
      type: 'pauseRun',
      run: scene.runOf(paused!, office)!.number,
      on: true,
      reason: '',
    });
    scene.run(55_000);
    scene.submit(chain(10), { node: office });
    scene.demandSuccess(newer!, 5000);
    scene.demand('S49', scene.runOf(overtaken!)?.phase === 'cancelled', 'an overtaken run is live');
    send(scene, office, { type: 'vouch', node: laptop.id, by: 'operator' });
    scene.demandSuccess(kept!, 60_000);
  },
};
