/** A run that cannot stream has more results than its nodes can hold. */
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import { modulesOf } from '../../workload/modules.ts';
import { RESULT_BYTES_VARIABLE, UNIQUE_FILES_VARIABLE } from '../../workload/behaviour.ts';
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { DISK_BYTES, KIB, limitDisks } from './play.ts';

const ITEMS = 200;
const STEP_MS = 1000;

export const outOfSpace: Scenario = {
  name: 'out-of-space',
  description: 'a run that has filled all disks fails with the reason, but not during a partition',
  proof: { mutants: ['stuck-run-waits'], invariants: ['S201'] },
  scenery: { ...TWO_NODES, slots: 2 },
  play(scene) {
    limitDisks(scene, DISK_BYTES);
    const modules = modulesOf(
      1,
      { kind: 'ok', durationMs: 2000 },
      {
        env: { [RESULT_BYTES_VARIABLE]: String(48 * KIB), [UNIQUE_FILES_VARIABLE]: '1' },
        foreach: {
          source: { type: 'list', values: Array.from({ length: ITEMS }, (_, at) => at) },
          failFast: false,
          parallelMax: 0,
        },
        files: { inputs: [], outputs: [{ name: 'film', pattern: 'film' }] },
      },
    );
    const key = scene.submitRun({ name: 'hoard', params: {}, env: {}, bundles: {}, modules });
    const runs = () => scene.cluster.nodes.map((node) => scene.runOf(key, node));
    scene.run(3000);
    scene.isolate(pairOf(scene)[0]);
    scene.run(60_000);
    const hasEnded = runs().some((run) => run === undefined || isRunFinal(run.phase));
    scene.demand('S201', !hasEnded, 'the run failed although the other node may have had space');
    scene.healAll();
    for (let ms = 0; ms < 240_000 && runs().some((run) => run?.phase !== 'failed'); ms += STEP_MS)
      scene.run(STEP_MS);
    for (const run of runs()) {
      const reason = run?.modules[0]!.outcome?.error?.message ?? `the run is ${run?.phase}`;
      scene.demand('S201', /must fit on the nodes.*this run has filled/.test(reason), reason);
    }
    const { length } = scene.executionsOf(key);
    scene.demand('S201', length <= ITEMS / 4, `${length} executions ran before the run failed`);
  },
};
