/** A merge is cut off while its target still has a session of the source's leader from before the split. */
import { modulesOf } from '../../runner/stage.ts';
import { merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const staleSessionMidMerge: Scenario = {
  name: 'stale-session-mid-merge',
  description: 'an effect of an interrupted merge waits for its node, whose old session was open',
  proof: { mutants: ['merge-trusts-stale-session'], invariants: ['S20'] },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [first, second, laptop] = scene.three();
    // A cell without runs would join the other one.
    scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 })), 5000);
    // Only a leader ends sessions, so the laptop's stays open while the others have none.
    for (const node of [first, second, laptop]) scene.isolate(node);
    scene.demandCell(laptop);
    const effect = modulesOf(1, { kind: 'ok', durationMs: 50_000 }, { effectful: true });
    const own = scene.submit(effect, { node: laptop });
    scene.until('the effect to start', () => scene.runOf(own, laptop)?.phase === 'running');
    scene.healAll();
    scene.isolate(laptop);
    scene.newLeader([first, second]);
    scene.healAll();
    const isImported = (): boolean => scene.runOf(own, first) !== undefined;
    scene.until('the import', isImported, 60_000, 0.05);
    scene.isolate(laptop);
    scene.run(30_000);
    merge(scene);
    scene.demandSuccess(own, 120_000);
  },
};
