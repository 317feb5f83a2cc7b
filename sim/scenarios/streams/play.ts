/**
 * Runs whose files are several times as large as all disks together, while nodes die and the
 * cluster is split.
 *
 * @invariant S201 Every result of a streaming run reaches its receiver, and the results that wait
 *   for it stay within the window. Only a run that does not fit streams. No result that was cut
 *   off by a full disk is recorded, and a run that cannot continue fails.
 */
import { isRunFinal, type RunRecord } from '../../../src/core/cell/state/state.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scene } from '../scene.ts';
import { BatchClient } from './batch-client.ts';
import { Library } from './library.ts';

export const KIB = 1024;
const FILE_BYTES = 32 * KIB;
export const DISK_BYTES = 16 * FILE_BYTES;
const ITEMS = 80;
const STEP_MS = 250;
const RUN_MS_MAX = 1_200_000;

/** A fault, which happens when this many items have been delivered. It returns its repair and when that is due. */
export type Fault = readonly [
  delivered: number,
  inject: () => readonly [afterMs: number, repair: () => void],
];

export function limitDisks({ cluster }: Scene, bytes: number): void {
  for (const { blobs } of cluster.nodes)
    Object.assign(blobs, { bytesMax: bytes, bytesReported: bytes });
}

/** Steps the receiver, with one fault after another, until the run has succeeded. */
export function complete(
  scene: Scene,
  key: string,
  receiver: { step(): void },
  delivered: () => number,
  faults: readonly Fault[] = [],
): RunRecord {
  const { kernel } = scene.cluster;
  const deadline = kernel.now + RUN_MS_MAX;
  const step = (): void => {
    receiver.step();
    scene.run(STEP_MS);
    scene.demand(
      'S201',
      kernel.now < deadline,
      `only ${delivered()} items of ${key} were delivered`,
    );
  };
  const hasEnded = (): boolean =>
    scene.cluster.up().every((node) => {
      const run = scene.runOf(key, node);
      return run !== undefined && isRunFinal(run.phase);
    });
  for (const [count, inject] of faults) {
    while (!hasEnded() && (delivered() < count || scene.cluster.leader() === undefined)) step();
    scene.pause(2000);
    const [afterMs, repair] = inject();
    for (let ms = 0; ms < afterMs; ms += STEP_MS) step();
    repair();
  }
  while (!hasEnded() || new Set(scene.cluster.nodes.map(({ runtime }) => runtime?.cell)).size > 1)
    step();
  for (let ms = 0; ms < 5000; ms += STEP_MS) step();
  return scene.demandSuccess(key, 1000);
}

export function playBatch(scene: Scene, node: SimNode, faults: readonly Fault[]): void {
  const shape = {
    key: 'batch',
    items: ITEMS,
    inputBytes: FILE_BYTES,
    resultBytes: FILE_BYTES,
    capacityBytes: DISK_BYTES,
  };
  const client = new BatchClient(scene, node, shape);
  complete(scene, shape.key, client, () => client.saved.size, faults);
  scene.demand(
    'S201',
    client.saved.size === ITEMS,
    `the client has ${client.saved.size} of ${ITEMS} results`,
  );
}

export function playLibrary(scene: Scene, faults: readonly Fault[]): void {
  const library = new Library(scene);
  const { share } = library;
  const night = (films: number, own: readonly Fault[]): { run: RunRecord; encoded: number } => {
    library.step();
    const key = library.submit(films, FILE_BYTES);
    const run = complete(scene, key, library, () => share.size, own);
    const published = new Set(Array.from(share.values(), ({ cid }) => cid));
    const lacking = run.modules.filter(
      ({ outcome }) => outcome?.files && !published.has(outcome.files['film']!.cid),
    );
    scene.demand(
      'S201',
      lacking.length === 0 && share.size === films,
      `the share has ${share.size} films, and lacks ${lacking.length} recorded ones`,
    );
    return {
      run,
      encoded: new Set(
        scene
          .executionsOf(key)
          .map(({ name }) => name)
          .filter((name) => name !== 'publish'),
      ).size,
    };
  };
  scene.demand('S201', !night(2, []).run.streams, 'a run that fits has streamed');
  scene.demand('S201', night(ITEMS, faults).run.streams, 'the library has fitted on the disks');
  share.delete([...share.keys()].at(-1)!);
  const { encoded } = night(ITEMS + 1, []);
  scene.demand(
    'S201',
    encoded === 2,
    `${encoded} films were encoded, but only a new and a deleted one were due`,
  );
}
