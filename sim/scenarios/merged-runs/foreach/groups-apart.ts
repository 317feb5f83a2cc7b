/** A module takes the rows of its dependency in groups, while the cluster is split. */
import type { Json, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { outputOf } from '../../../workload/behaviour.ts';
import { cidsOf } from '../../../workload/files.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';
import { watchItems, withEffectfulRows } from './started-items.ts';

const OUTPUT = 'aligned';

/** The ID `a2` stands for lane 2 of sample `a`. */
const sampleOf = (id: string): string => id[0]!;
const rowOf = (id: string): Json => ({ id, sample: sampleOf(id) });
const artifactOf = (id: string): readonly Cid[] =>
  cidsOf('m0', OUTPUT, outputOf('m0', {}, rowOf(id)));

function over(values: readonly Json[]): Partial<ModuleSpec> {
  const foreach = { source: { type: 'list', values }, failFast: false, parallelMax: 0 } as const;
  return { cache: true, rows: { param: 'lanes' }, foreach };
}

/** Submits the run twice. `m2` waits for `m0` and `m1`. */
function submit(
  scene: Scene,
  ids: readonly string[],
  pauseMs: number,
  isIndependent: boolean,
): string {
  const samples = Array.from(Map.groupBy(ids, sampleOf), ([sample, id]) => ({ id, sample }));
  const ofRows = ids.map((id) => samples.findIndex(({ sample }) => sample === sampleOf(id)));
  const [align, pause, join] = chain(5000, pauseMs, 1000);
  const outputs = [{ name: OUTPUT, pattern: OUTPUT }];
  const inputs = [{ variable: 'IN', module: 0, output: OUTPUT }];
  const modules = [
    { ...align!, ...over(ids.map(rowOf)), files: { inputs: [], outputs } },
    { ...pause!, timeoutMs: 0 },
    {
      ...join!,
      ...over(samples),
      groups: { by: ['sample'], ofRows },
      needs: [0, 1],
      after: [1],
      files: { inputs, outputs: [] },
    },
  ];
  const spec = {
    name: 'drill',
    params: {},
    env: {},
    bundles: {},
    modules: isIndependent ? withEffectfulRows(modules) : modules,
  };
  return scene.submitRun(spec, { key: scene.submitRun(spec) });
}

export function play(scene: Scene, isIndependent: boolean): void {
  const [, second] = pairOf(scene);
  const { demandStarted } = watchItems(scene, (value, { needs }) => {
    const { id, sample } = value as { id: string[]; sample: string };
    return needs.length === 0 ? undefined : { label: sample, files: id.flatMap(artifactOf) };
  });

  // Both sides run the rows, and the groups start after the merge.
  const split = submit(scene, ['a1', 'b1', 'a2'], 120_000, isIndependent);
  partition(scene, second);
  scene.run(40_000);
  merge(scene);
  demandStarted(split, 'a b');

  // A sample is inserted, and the artifact of its second lane is lost before it is used.
  const longer = submit(scene, ['c1', 'a1', 'b1', 'c2', 'a2'], 10_000, isIndependent);
  scene.until(
    'the artifacts',
    () => scene.runOf(longer)?.modules[0]!.phase === 'succeeded',
    60_000,
  );
  for (const { blobs } of scene.cluster.nodes) for (const cid of artifactOf('c2')) blobs.lose(cid);
  // An effectful stage is not cached.
  demandStarted(longer, isIndependent ? 'a b c' : 'c');
}

export const groupsApart: Scenario = {
  name: 'groups-apart',
  description: 'each group gets the artifacts of its own rows, also after a merge and a rebuild',
  proof: { argument: 'Without `groups`, each group gets the artifact of the row at its position.' },
  scenery: TWO_NODES,
  play: (scene) => play(scene, false),
};
