/** The commands of `skein exec` edit their items on a share while their node is lost. */
import { ROW_FILES, storedFile } from '../../../../src/core/cell/spec/lists/rows.ts';
import { anyRequires } from '../../../../src/core/cell/spec/matching.ts';
import { shareTool } from '../../../../src/core/cell/spec/shares/share-path.ts';
import type { InvocationSpec } from '../../../../src/core/cell/spec/types.ts';
import { isRunFinal } from '../../../../src/core/cell/state/state.ts';
import { modulesOf } from '../../../workload/modules.ts';
import type { SimNode } from '../../../sim-node.ts';
import { simBlobOf, type SimBlob } from '../../../workload/files.ts';
import { merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';
import { mount } from './shares-apart.ts';

const ITEMS = ['edited', 'removed', 'untouched'];
const WARNED = /changed after the run was submitted/;
const INVOCATION: InvocationSpec = {
  words: [{ pieces: ['edit'] }],
  isShell: false,
  env: [],
  directory: 'files',
  directories: [],
  stdin: '',
  stdout: '',
  isNumbered: false,
  omitsUnchanged: true,
};

/** Submits the items of a share that only `worker` can reach. */
function submitItems(
  scene: Scene,
  worker: SimNode,
  other: SimNode,
  parallelMax: number,
): { key: string; share: Map<string, SimBlob> } {
  const share = new Map<string, SimBlob>(
    ITEMS.map((path, at) => [path, simBlobOf(Uint8Array.of(at))]),
  );
  mount(worker, share);
  mount(other, undefined);
  scene.run(2000);
  const values = Array.from(share, ([path, { cid }]) => {
    const file = storedFile({
      kind: 'file',
      cid,
      name: path,
      size: 1,
      count: 1,
      share: { name: 'lab', path },
    });
    return { argument: path, [ROW_FILES]: { argument: file } };
  });
  const modules = modulesOf(
    1,
    { kind: 'ok', durationMs: 5000 },
    {
      invocation: INVOCATION,
      rows: { param: '' },
      foreach: { source: { type: 'list', values }, failFast: false, parallelMax },
      requires: { ...anyRequires, cpu: 0.25, tools: { [shareTool('lab')]: '*' } },
    },
  );
  const spec = { name: 'exec', params: {}, env: {}, bundles: {}, modules };
  const key = scene.submitRun(spec, { node: other, key: scene.submitRun(spec, { node: other }) });
  return { key, share };
}

/** Changes the last item while the first one runs. */
function changeWaitingItem(scene: Scene, worker: SimNode, other: SimNode): string {
  const { key, share } = submitItems(scene, worker, other, 1);
  scene.until('the first item', () => scene.executionsOf(key).length === 1, 20_000, 1);
  share.set(ITEMS.at(-1)!, simBlobOf(Uint8Array.of(9)));
  return key;
}

/** Asserts how the last item ends on the side of `node`. */
function demandLastItem(scene: Scene, key: string, node: SimNode, expected: RegExp): void {
  scene.until('the end of the run', () => isRunFinal(scene.runOf(key, node)!.phase), 90_000, 10);
  const { outcome, note } = scene.runOf(key, node)!.modules.at(-1)!;
  const text = outcome?.error?.message ?? note;
  scene.demand('S19', expected.test(text), `the last item ended with "${text}"`);
}

/** Starts all items on `worker`, makes their changes, and then lets `other` reach the share too. */
function startEditing(scene: Scene, worker: SimNode, other: SimNode): string {
  const { key, share } = submitItems(scene, worker, other, 0);
  scene.until('all items', () => scene.executionsOf(key).length === ITEMS.length, 20_000, 1);
  share.set('edited', simBlobOf(Uint8Array.of(9))).delete('removed');
  mount(other, share);
  return key;
}

/** Asserts that the side of `node` repeats only the unchanged item, and names the others. */
function demandStopped(scene: Scene, key: string, node: SimNode): void {
  scene.until('the end of the run', () => isRunFinal(scene.runOf(key, node)!.phase), 90_000, 10);
  const repeated = scene
    .executionsOf(key)
    .filter((execution) => execution.node === node.id)
    .map(({ name }) => name)
    .join();
  scene.demand('S19', repeated === 'm0[2]', `the repeated items were "${repeated}"`);
  const errors = scene
    .runOf(key, node)!
    .modules.slice(1)
    .map(({ outcome }) => outcome?.error?.message ?? 'ok')
    .join();
  const isNamed = /edited has changed.*removed does not exist,ok$/.test(errors);
  scene.demand('S19', isNamed, `the items ended with "${errors}"`);
}

export const editOnShare: Scenario = {
  name: 'edit-on-share',
  description:
    'a command may edit its item on a share, and never starts on one that it may have edited',
  proof: {
    argument: 'Without `editableItemOf`, an edit fails its item, and the retry repeats it.',
  },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    scene.demandSuccess(startEditing(scene, second, first), 20_000);

    // In a healthy cluster, something else must have changed an item that has not started.
    demandLastItem(scene, changeWaitingItem(scene, second, first), first, WARNED);

    // The successes of one side overrule the refusals of the other.
    const apart = startEditing(scene, first, second);
    partition(scene, second);
    demandStopped(scene, apart, second);
    merge(scene);
    scene.demandSuccess(apart, 60_000);

    const [leader, worker] = pairOf(scene);
    // A merge before the submission does not count.
    demandLastItem(scene, changeWaitingItem(scene, leader, worker), leader, WARNED);

    const lost = startEditing(scene, worker, leader);
    scene.crash(worker);
    demandStopped(scene, lost, leader);
    scene.boot(worker);
    scene.run(10_000);

    // The other side of a partition may have run an item that this side has never claimed.
    const [near, far] = pairOf(scene);
    const unclaimed = changeWaitingItem(scene, near, far);
    partition(scene, far);
    demandLastItem(scene, unclaimed, near, /has changed since the batch began/);
    merge(scene);
  },
};
