/**
 * Runs whose files are several times as large as all disks together, while nodes die and the
 * cluster is split.
 *
 * @invariant S201 Every result of a streaming run reaches its receiver, and the results that wait
 *   for it stay within the window. Only a run that does not fit streams.
 */
import { isRunFinal, type RunRecord } from '../../../src/core/cell/state/state.ts';
import type { SimNode } from '../../sim-node.ts';
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { BatchClient } from './batch-client.ts';
import { Library } from './library.ts';

const KIB = 1024;
const FILE_BYTES = 64 * KIB;
const DISK_BYTES = 16 * FILE_BYTES;
const ITEMS = 100;
const STEP_MS = 250;
const RUN_MS_MAX = 1_200_000;

/** A fault, which happens when this many items have been delivered. It returns its repair and when that is due. */
type Fault = readonly [
  delivered: number,
  inject: () => readonly [afterMs: number, repair: () => void],
];

function limitDisks({ cluster }: Scene, bytes: number): void {
  for (const { blobs } of cluster.nodes)
    Object.assign(blobs, { bytesMax: bytes, bytesReported: bytes });
}

/** Steps the receiver, with one fault after another, until the run has succeeded. */
function complete(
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

function playBatch(scene: Scene, node: SimNode, faults: readonly Fault[]): void {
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

function playLibrary(scene: Scene, faults: readonly Fault[]): void {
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
      encoded: scene.executionsOf(key).filter(({ name }) => name.startsWith('encode')).length,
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

export const streamKills: Scenario = {
  name: 'stream-kills',
  description:
    'a batch and a library that exceed all disks survive the loss of workers and leaders',
  proof: {
    mutants: ['undelivered-inputs-spent', 'unpublished-results-spent'],
    invariants: ['S32'],
  },
  scenery: { nodes: 3, slots: 2 },
  play(scene) {
    limitDisks(scene, DISK_BYTES);
    const kill =
      (choose: () => SimNode, downMs: number): Fault[1] =>
      () => {
        const node = choose();
        scene.crash(node, 'power');
        return [downMs, () => scene.boot(node)];
      };
    const faults: Fault[] = [
      [20, kill(() => scene.others(scene.newLeader())[0]!, 5000)],
      [40, kill(() => scene.newLeader(), 20_000)],
      [60, kill(() => scene.newLeader(), 1000)],
    ];
    playBatch(scene, scene.newLeader(), faults);
    playLibrary(scene, faults);
  },
};

export const streamApart: Scenario = {
  name: 'stream-apart',
  description: 'a batch and a library that exceed both disks survive partitions and their merges',
  proof: { mutants: ['unpublished-results-spent'], invariants: ['S32'] },
  scenery: { ...TWO_NODES, slots: 2 },
  play(scene) {
    limitDisks(scene, DISK_BYTES);
    const split =
      (apartMs: number): Fault[1] =>
      () => {
        scene.isolate(scene.cluster.nodes[0]!);
        return [apartMs, () => scene.healAll()];
      };
    const faults: Fault[] = [
      [20, split(25_000)],
      [55, split(90_000)],
    ];
    playBatch(
      scene,
      pairOf(scene)[Number(scene.cluster.random.fork('client').chance(0.5))]!,
      faults,
    );
    playLibrary(scene, faults);
  },
};

export const streamStalled: Scenario = {
  name: 'stream-stalled',
  description: 'a client that saves nothing pauses its batch, however large the disks are',
  proof: { mutants: ['result-window-ignored'], invariants: ['S201'] },
  scenery: { nodes: 1, slots: 2 },
  play(scene) {
    const shape = {
      key: 'batch',
      items: 30,
      inputBytes: KIB,
      resultBytes: 1024 * KIB,
      capacityBytes: Infinity,
    };
    const client = new BatchClient(scene, scene.newLeader(), shape);
    client.isStalled = true;
    const resume = (): void => {
      const { length } = scene.executionsOf(shape.key);
      scene.demand('S201', length <= 17 + 2, `${length} items ran while no result was saved`);
      client.isStalled = false;
    };
    complete(scene, shape.key, client, () => client.saved.size, [[0, () => [60_000, resume]]]);
  },
};
