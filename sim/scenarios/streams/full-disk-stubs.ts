/** A command ignores a failed write and exits with 0, as HandBrakeCLI does. */
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import { modulesOf } from '../../workload/modules.ts';
import {
  CARELESS_VARIABLE,
  RESULT_BYTES_VARIABLE,
  UNIQUE_FILES_VARIABLE,
} from '../../workload/behaviour.ts';
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { complete, KIB } from './play.ts';

const ITEMS = 24;
const RESULT_BYTES = 32 * KIB;

export const fullDiskStubs: Scenario = {
  name: 'full-disk-stubs',
  description: 'a command that exits with 0 on a full disk runs again, also across a partition',
  proof: { mutants: ['full-disk-trusted'], invariants: ['S201'] },
  scenery: { ...TWO_NODES, slots: 2 },
  play(scene) {
    const modules = modulesOf(
      1,
      { kind: 'ok', durationMs: 2000 },
      {
        env: {
          [RESULT_BYTES_VARIABLE]: String(RESULT_BYTES),
          [UNIQUE_FILES_VARIABLE]: '1',
          [CARELESS_VARIABLE]: '1',
        },
        foreach: {
          source: { type: 'list', values: Array.from({ length: ITEMS }, (_, at) => at) },
          failFast: false,
          parallelMax: 0,
        },
        files: { inputs: [], outputs: [{ name: 'film', pattern: 'film' }] },
      },
    );
    const spec = { name: 'careless', params: {}, env: {}, bundles: {}, modules };
    const key = scene.submitRun(spec, { key: scene.submitRun(spec) });
    const sizes = (): number[] =>
      scene.runOf(key)?.modules.flatMap(({ outcome }) => outcome?.files?.['film']?.size ?? []) ??
      [];
    // Something else takes the space, so that no forecast can prevent the fault.
    const fill = (isApart: boolean) => (): readonly [number, () => void] => {
      for (const { blobs } of scene.cluster.nodes) blobs.bytesMax = blobs.bytes + RESULT_BYTES / 2;
      if (isApart) scene.isolate(pairOf(scene)[0]);
      return [
        isApart ? 25_000 : 5000,
        () => {
          scene.demand('S201', !isRunFinal(scene.runOf(key)!.phase), 'the run ended on full disks');
          for (const { blobs } of scene.cluster.nodes) blobs.bytesMax = Infinity;
          scene.healAll();
        },
      ];
    };
    complete(scene, key, { step: () => undefined }, () => sizes().length, [
      [2, fill(false)],
      [10, fill(true)],
    ]);
    const whole = sizes().filter((size) => size === RESULT_BYTES).length;
    scene.demand('S201', whole === ITEMS, `only ${whole} of ${ITEMS} results are whole`);
  },
};
