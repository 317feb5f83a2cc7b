/**
 * Records the disks of simulated clusters that lose power in states which a real node leaves too
 * quickly to be recorded. Copy this file into a checkout of the release, and run it there:
 *
 *     npx node test/upgrade/record-disks.ts COMMIT LEVEL…
 *
 * It writes `test/protocol/released/COMMIT.disks.gz`, with the nodes acting as each of the levels.
 */
import { writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import type { StageSetup } from '../../sim/runner/stage.ts';
import { Scene } from '../../sim/scenarios/scene.ts';
import { keepsLog, startMerge, twoClusters, type Side } from '../../sim/scenarios/two-clusters.ts';
import type { SimNode } from '../../sim/sim-node.ts';
import { modulesOf } from '../../sim/workload/modules.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';

export interface RecordedCluster {
  readonly story: StoryName;
  readonly level: number;
  /** The virtual time of the power cut, in ms. */
  readonly at: number;
  /** The files of each node in base64, by name. */
  readonly disks: readonly Readonly<Record<string, string>>[];
  /** The modules that had succeeded, for each request key that a client had an answer for. */
  readonly succeeded: Readonly<Record<string, readonly number[]>>;
}

export type StoryName = keyof typeof STORIES;

interface Story {
  readonly scenery: StageSetup;
  /** The first level at which the story can happen. */
  readonly levelMin?: number;
  readonly play: (scene: Scene, level: number) => void;
}

/** The members take their snapshots at different entries, and keep few entries before them. */
const storage = { snapshotEntries: 25, snapshotLogBytesMax: 0, tailEntriesMax: 3 };
const TWO_SIDES = { nodes: 5, absent: 2, takeover: 'two', slots: 16, storage } as const;
const MERGES_LEVEL = 3;
const ROAMING_LEVEL = 6;

/** Submits chains of three modules, of which the later ones are still in progress afterwards. */
function work(scene: Scene, node: SimNode, runs = 8): void {
  for (let count = 0; count < runs; count++) {
    const modules = modulesOf(3, { kind: 'ok', durationMs: 500 }, { effectful: count % 2 === 0 });
    const chain = modules.map((module, at) => ({ ...module, needs: at === 0 ? [] : [at - 1] }));
    scene.submit(chain, { node });
    scene.run(300);
  }
}

function mergeUntil(scene: Scene, what: string, done: (source: Side) => boolean): void {
  const { senior, junior } = twoClusters(scene);
  for (const { leader } of [senior, junior]) work(scene, leader);
  startMerge(scene, junior);
  scene.until(what, () => done(junior), 30_000);
}

const STORIES = {
  three: { scenery: { nodes: 3, storage }, play: (scene) => work(scene, scene.leader) },
  'without a snapshot': { scenery: { nodes: 3 }, play: (scene) => work(scene, scene.leader) },
  two: { scenery: { nodes: 2, storage }, play: (scene) => work(scene, scene.leader) },
  'with a laptop': {
    scenery: { nodes: 2, absent: 1, storage },
    levelMin: ROAMING_LEVEL,
    play(scene) {
      const [laptop] = scene.others(scene.leader);
      laptop!.capabilities = { roaming: true };
      scene.boot(laptop!);
      scene.run(15_000);
      work(scene, scene.leader);
    },
  },
  'behind the snapshot': {
    scenery: { nodes: 3, storage },
    play(scene) {
      const { leader } = scene;
      scene.crash(scene.others(leader).at(-1)!, 'power');
      work(scene, leader, 16);
    },
  },
  moving: {
    scenery: TWO_SIDES,
    levelMin: MERGES_LEVEL,
    play: (scene) => mergeUntil(scene, 'the merge to start', () => true),
  },
  closed: {
    scenery: TWO_SIDES,
    levelMin: MERGES_LEVEL,
    play: (scene) =>
      mergeUntil(scene, 'the source to close', ({ leader }) => !!leader.replica?.state.closedFor),
  },
  'previous logs': {
    scenery: TWO_SIDES,
    levelMin: MERGES_LEVEL,
    play: (scene) =>
      mergeUntil(scene, 'the logs to be set aside', ({ nodes }) =>
        nodes.some((node) => keepsLog(node) && node.runtime?.host.busy === false),
      ),
  },
  'imported by the release': {
    scenery: { ...TWO_SIDES, level: LEVEL },
    levelMin: MERGES_LEVEL,
    play(scene, level) {
      for (const node of scene.others(...scene.cluster.up())) node.level = level;
      mergeUntil(scene, 'the source to close', ({ leader }) => !!leader.replica?.state.closedFor);
      scene.run(700);
    },
  },
} satisfies Record<string, Story>;

function record(name: StoryName, level: number): RecordedCluster {
  const story: Story = STORIES[name];
  const scene = new Scene({ seed: 'recorded', mutants: new Set() }, { level, ...story.scenery });
  const { cluster } = scene;
  scene.form();
  story.play(scene, level);
  const succeeded = Array.from(cluster.checkers.requests.promised.keys(), (key) => {
    const runs = cluster.nodes.flatMap(({ replica }) => [...(replica?.state.runs.values() ?? [])]);
    const modules = runs.flatMap((run) => (run.requestKey === key ? run.modules : []));
    const indexes = modules.filter(({ phase }) => phase === 'succeeded').map(({ index }) => index);
    return [key, [...new Set(indexes)]] as const;
  });
  scene.blackout();
  const disks = cluster.nodes.map(({ disk }) => {
    const files = [...disk.syncedImage()].filter(([file]) => !file.startsWith('reserve'));
    return Object.fromEntries(
      files.map(([file, bytes]) => [file, Buffer.from(bytes).toString('base64')]),
    );
  });
  return {
    story: name,
    level,
    at: cluster.kernel.now,
    disks,
    succeeded: Object.fromEntries(succeeded),
  };
}

const [commit, ...levels] = process.argv.slice(2);
const recorded = levels.map(Number).flatMap((level) =>
  Object.entries<Story>(STORIES)
    .filter(([, { levelMin = 0 }]) => level >= levelMin)
    .map(([name]) => record(name as StoryName, level)),
);
writeFileSync(
  new URL(`../protocol/released/${commit}.disks.gz`, import.meta.url),
  gzipSync(JSON.stringify(recorded), { level: 9 }),
);
