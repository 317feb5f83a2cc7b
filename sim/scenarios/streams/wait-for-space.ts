/** The disks are full for a moment, as when results wait for their delivery. */
import { modulesOf } from '../../workload/modules.ts';
import { RESULT_BYTES_VARIABLE, UNIQUE_FILES_VARIABLE } from '../../workload/behaviour.ts';
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { complete, KIB, limitDisks, type Fault } from './play.ts';

const ITEMS = 48;
const RESULT_BYTES = 32 * KIB;
const DISK_BYTES = 2 * ITEMS * RESULT_BYTES;
/** An idle node waits longer than this for space. */
const BRIEF_MS = 4500;
const LONG_MS = 40_000;
/** An item that was admitted just before the disk filled may still start for this long. */
const STARTING_MS = 500;

export const waitForSpace: Scenario = {
  name: 'wait-for-space',
  description: 'an idle node waits briefly for space, also across a partition, but not forever',
  proof: {
    argument:
      'Without the wait, items start during a brief shortage. Without its limit, none starts during a long one.',
  },
  scenery: { ...TWO_NODES, slots: 2 },
  play(scene) {
    const { kernel, nodes } = scene.cluster;
    limitDisks(scene, DISK_BYTES);
    const modules = modulesOf(
      1,
      { kind: 'ok', durationMs: 2000 },
      {
        timeoutMs: 0,
        env: { [RESULT_BYTES_VARIABLE]: String(RESULT_BYTES), [UNIQUE_FILES_VARIABLE]: '1' },
        foreach: {
          source: { type: 'list', values: Array.from({ length: ITEMS }, (_, at) => at) },
          failFast: false,
          parallelMax: 0,
        },
        files: { inputs: [], outputs: [{ name: 'film', pattern: 'film' }] },
      },
    );
    const spec = { name: 'patient', params: {}, env: {}, bundles: {}, modules };
    const key = scene.submitRun(spec, { key: scene.submitRun(spec) });
    const finished = (): number =>
      scene.runOf(key)?.modules.filter(({ outcome }) => outcome?.files?.['film']).length ?? 0;
    const fill =
      (fullMs: number, isApart: boolean): Fault[1] =>
      () => {
        const since = kernel.now + STARTING_MS;
        const running = scene.executionsOf(key).filter(({ end }) => end === 'running');
        // The running items still fit. One that failed would make its node stop taking work.
        for (const { id, blobs } of nodes) {
          const { length } = running.filter(({ node }) => node === id);
          blobs.bytesMax = blobs.bytes + (length + 0.5) * RESULT_BYTES;
          blobs.bytesReported = blobs.bytesMax;
        }
        if (isApart) scene.isolate(pairOf(scene)[0]);
        const repair = (): void => {
          const { length } = scene.executionsOf(key).filter(({ startedAt }) => startedAt > since);
          const message = `${length} items started on disks that were full for ${fullMs} ms`;
          scene.demand('S201', length > 0 === (fullMs === LONG_MS), message);
          limitDisks(scene, DISK_BYTES);
          scene.healAll();
        };
        return [fullMs, repair];
      };
    complete(scene, key, { step: () => undefined }, finished, [
      [6, fill(BRIEF_MS, false)],
      [18, fill(BRIEF_MS, true)],
      [30, fill(LONG_MS, true)],
    ]);
    scene.demand(
      'S201',
      finished() === ITEMS,
      `only ${finished()} of ${ITEMS} items have a result`,
    );
  },
};
