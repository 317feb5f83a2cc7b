/** Two modules iterate over the same table, whose rows have files, while the cluster is split. */
import { ROW_FILES, storedFile } from '../../../../src/core/cell/spec/lists/rows.ts';
import { sourceParam } from '../../../../src/core/cell/spec/files/source.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { producersOf } from '../../../../src/core/cell/state/foreach.ts';
import { outputOf } from '../../../workload/behaviour.ts';
import { cidsOf, listOf, simBlobOf, type SimBlob } from '../../../workload/files.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';
import { watchItems, withEffectfulRows } from './started-items.ts';

const OUTPUT = 'trimmed';

const readsOf = (id: number): SimBlob => simBlobOf(Uint8Array.of(id));
const artifactOf = (id: number) => cidsOf('m0', OUTPUT, outputOf('m0', {}, { id }));

/** Uploads the rows' files to all nodes, and submits the run twice. `m2` waits for `m0` and `m1`. */
function submit(
  scene: Scene,
  ids: readonly number[],
  pauseMs: number,
  isIndependent: boolean,
): string {
  const list = listOf(ids.map(readsOf));
  for (const { incarnation, blobs } of scene.cluster.nodes)
    for (const { cid, bytes } of [list, ...ids.map(readsOf)]) {
      const { process, runtime } = incarnation!;
      blobs.put(cid, bytes, undefined, process.wall());
      process.run(() => runtime.blobs.added(cid, bytes.byteLength));
    }
  const values = ids.map((id) => {
    const reads = storedFile({ kind: 'file', cid: readsOf(id).cid, name: 'r', size: 1, count: 1 });
    return { id, [ROW_FILES]: { reads } };
  });
  const rows: Partial<ModuleSpec> = {
    cache: true,
    rows: { param: 'samples' },
    foreach: { source: { type: 'list', values }, failFast: false, parallelMax: 0 },
  };
  const [trim, pause, align] = chain(5000, pauseMs, 1000);
  const inputs = [{ variable: 'IN', module: 0, output: OUTPUT }];
  const modules = [
    { ...trim!, ...rows, files: { inputs: [], outputs: [{ name: OUTPUT, pattern: OUTPUT }] } },
    { ...pause!, timeoutMs: 0 },
    { ...align!, ...rows, needs: [0, 1], after: [1], files: { inputs, outputs: [] } },
  ];
  const uploaded = { kind: 'tree', cid: list.cid, name: '', size: ids.length, count: ids.length };
  const params = { [sourceParam('/table')]: uploaded };
  const spec = {
    name: 'drill',
    params,
    env: {},
    bundles: {},
    modules: isIndependent ? withEffectfulRows(modules) : modules,
  };
  return scene.submitRun(spec, { key: scene.submitRun(spec) });
}

export function play(scene: Scene, isIndependent: boolean): void {
  const [, second] = pairOf(scene);
  const { started, demandStarted } = watchItems(scene, (value, { name, needs }) => {
    const { id } = value as { id: number };
    const artifacts = needs.length > 0 ? artifactOf(id) : [];
    return { label: name, files: [...artifacts, readsOf(id).cid] };
  });

  // Both sides run the first module, and the last one starts after the merge.
  const split = submit(scene, [1, 2], 120_000, isIndependent);
  partition(scene, second);
  scene.run(40_000);
  merge(scene);
  scene.demand('S18', started.length > 2, 'no row ran on both sides');
  demandStarted(split, 'm0[0] m0[1] m2[0] m2[1]');

  // The rows are reordered, and the artifact of a new one is lost before it is used.
  const longer = submit(scene, [2, 3, 1], 10_000, isIndependent);
  scene.until(
    'the artifacts',
    () => scene.runOf(longer)?.modules[0]!.phase === 'succeeded',
    60_000,
  );
  for (const { blobs } of scene.cluster.nodes) for (const cid of artifactOf(3)) blobs.lose(cid);
  // An effectful stage is not cached.
  demandStarted(longer, isIndependent ? 'm0[1] m2[0] m2[1] m2[2]' : 'm0[1] m2[1]');
  const { generation } = producersOf(scene.runOf(longer)!, 0)[1]!;
  scene.demand('S18', generation === 2, 'the lost artifact was not rebuilt');
}

export const rowsApart: Scenario = {
  name: 'rows-apart',
  description: 'each row gets its own file and artifact, also after a merge and a rebuild',
  proof: { argument: 'Without `rowNeeds`, each row gets the artifacts of all rows.' },
  scenery: TWO_NODES,
  play: (scene) => play(scene, false),
};
