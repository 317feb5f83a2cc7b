/** Modules read files on a share while nodes lose it, its files change, and the cluster is split. */
import { shareTool } from '../../../../src/core/cell/spec/shares/share-path.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import type { SimShare } from '../../../ports/shares.ts';
import { modulesOf } from '../../../workload/modules.ts';
import type { SimNode } from '../../../sim-node.ts';
import { listOf, simBlobOf, type SimBlob } from '../../../workload/files.ts';
import { merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';

const NAME = 'lab';
const TOOL = shareTool(NAME);
const [A, B, C] = ['000000', '000001', '000002'];

const version = (number: number): SimBlob => simBlobOf(Uint8Array.of(number));

/** Gives a node the share, or takes it away. */
export function mount(node: SimNode, share: SimShare | undefined): void {
  if (share === undefined) node.shares.delete(NAME);
  else node.shares.set(NAME, share);
  const { process, runtime } = node.incarnation!;
  const { [TOOL]: _before, ...tools } = runtime.context.capabilities.tools;
  process.run(() => {
    runtime.context.capabilities = {
      ...runtime.context.capabilities,
      tools: { ...tools, ...(share && { [TOOL]: '' }) },
    };
    runtime.worker.capabilitiesChanged();
  });
}

/** Lists the share, and submits a run with a cached item for each file. The request is sent twice. */
function submit(
  scene: Scene,
  node: SimNode,
  share: SimShare,
  more: Partial<RunSpec> = {},
  stages = 1,
): string {
  const { cid, bytes } = listOf([...share.values()]);
  const { process, runtime } = node.incarnation!;
  node.blobs.put(cid, bytes, undefined, process.wall());
  process.run(() => runtime.blobs.added(cid, bytes.byteLength));
  const { size } = share;
  const files = { kind: 'tree', cid, name: '', size, count: size, share: { name: NAME, path: '' } };
  const modules = modulesOf(
    1,
    { kind: 'ok', durationMs: 1000 },
    {
      cache: true,
      foreach: { source: { type: 'param', param: 'files' }, failFast: false, parallelMax: 0 },
      requires: { cpu: 1, memory: 0, labels: [], tools: { [TOOL]: '*' }, os: [], arch: [] },
    },
  ).flatMap((first) =>
    Array.from({ length: stages }, (_, at) => ({
      ...first,
      ...(at > 0 && { name: `m${at}`, needs: [at - 1] }),
    })),
  );
  const spec = { name: 'drill', params: { files }, env: {}, bundles: {}, modules, ...more };
  return scene.submitRun(spec, { node, key: scene.submitRun(spec, { node }) });
}

/** Waits for a run's success, and asserts which items were executed. */
function demandExecuted(scene: Scene, key: string, expected: string): void {
  scene.demandSuccess(key, 60_000);
  const names = scene
    .executionsOf(key)
    .map(({ name }) => name)
    .sort()
    .join(' ');
  scene.demand('S18', names === expected, `the executions were "${names}", not "${expected}"`);
}

export const sharesApart: Scenario = {
  name: 'shares-apart',
  description:
    'a lost share requeues its modules, and results of changed files are not reused after a merge',
  proof: { argument: 'Without `inputsDiffered`, the runs after the merge execute nothing.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const share = new Map([A, B, C].map((path, at) => [path, version(at)]));
    const begun = (key: string): void =>
      scene.until('the first item', () => scene.executionsOf(key).length > 0, 20_000, 1);

    // The only node with the share loses it during the run.
    mount(second, share);
    const interrupted = submit(scene, first, share);
    begun(interrupted);
    mount(second, undefined);
    const hasResult = (): boolean =>
      scene.runOf(interrupted)!.modules.some(({ outcome }) => outcome !== null);
    scene.demandNever('S19', 20_000, hasResult, 'an item ended without its share');
    mount(second, share);
    scene.demandSuccess(interrupted, 10_000);
    const isRequeued = scene
      .executionsOf(interrupted)
      .every(({ node, attempt }) => node === second.id && attempt === 1);
    scene.demand('S19', isRequeued, 'an item ran without the share, or lost an attempt');
    demandExecuted(scene, submit(scene, first, share), '');

    // A file changes while its item runs, so only that item is retried.
    mount(first, share);
    const disturbed = submit(scene, first, share.set(A, version(10)));
    begun(disturbed);
    share.set(A, version(11));
    demandExecuted(scene, disturbed, 'm0[0] m0[0] m0[1] m0[2]');

    // Both sides read another version of a file than they have listed. It is restored afterwards.
    partition(scene, second);
    const keys = [first, second].map((node) => submit(scene, node, share));
    share.set(B, version(12));
    const haveEnded = (): boolean =>
      [first, second].every((node, at) => scene.runOf(keys[at]!, node)?.phase === 'succeeded');
    scene.until('the runs of both sides', haveEnded, 60_000, 10);
    merge(scene);
    demandExecuted(scene, submit(scene, first, new Map(share).set(B, version(1))), 'm0[1]');
    share.set(B, version(1));
    const modules = [{ module: 0, earlier: 0, forced: false, items: [1, 2, 3] }];
    const resumes = { run: scene.runIdOf(keys[0]!)!, modules };
    demandExecuted(scene, submit(scene, first, share, { resumes }), 'm0[1]');

    // A file changes between two modules that get it, so the second must not read it.
    const mixed = submit(scene, first, share.set(C, version(13)), {}, 2);
    begun(mixed);
    const hasRead = (): boolean => scene.runOf(mixed)!.modules[0]!.phase === 'succeeded';
    scene.until('the first module', hasRead, 20_000, 1);
    share.set(C, version(14));
    scene.until('the failure', () => scene.runOf(mixed)!.phase === 'failed', 60_000, 10);
  },
};
