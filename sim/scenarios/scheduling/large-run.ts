/**
 * A run larger than a channel's queue is submitted through a follower and later merged into another
 * cell. Each transfer takes longer than the resend timeout, yet the run must cross the link only
 * once for the submit and once for the merge.
 */
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { mergeViews } from '../../../src/runtime/client/views/merge-views.ts';
import type { SimNode } from '../../sim-node.ts';
import { CHANNEL_QUEUE_BYTES_MAX } from '../../ports/network-options.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const BALLAST_LENGTH = 30_000;
const BALLASTS_PER_MODULE = 100;
const MODULES = Math.ceil(CHANNEL_QUEUE_BYTES_MAX / BALLAST_LENGTH / BALLASTS_PER_MODULE);
const RUN_BYTES = MODULES * BALLASTS_PER_MODULE * BALLAST_LENGTH;

export const largeRun: Scenario = {
  name: 'large-run',
  description: 'a 9 MB run is submitted through a follower and then merged, over a slow link',
  proof: { mutants: ['no-back-pressure'], invariants: ['L14'] },
  scenery: { nodes: 2, takeover: 'two', network: { bytesPerMs: 2000 } },
  play(scene) {
    const first = scene.newLeader();
    const [second] = scene.others(first) as [SimNode];
    const sentBytes = countWork(scene, second);
    const demandSentOnce = (before: number): void =>
      scene.demand(
        'L14',
        sentBytes() - before < 1.1 * RUN_BYTES,
        `${second.name} sent ${sentBytes() - before} bytes for a run of ${RUN_BYTES} bytes`,
      );
    const key = scene.submit(largeModules(), { node: second });
    scene.demandWithin(
      'L2',
      20_000,
      () => scene.runIdOf(key) !== undefined,
      'the large run was not accepted',
    );
    demandSentOnce(0);
    scene.demandSuccess(key, 20_000);
    scene.run(1000);

    scene.isolate(first);
    scene.demandTakeover(second);
    // The second node's cell is the merge target, so the first node sends its run.
    const other = scene.submit(largeModules(), { node: first });
    scene.run(5000);
    const mergedBytes = countWork(scene, first);
    scene.healAll();
    const isShown = (node: SimNode): boolean =>
      mergeViews(node.runtime!).some(({ bytesLeft }) => bytesLeft > 0);
    scene.demandWithin(
      'L12',
      20_000,
      () => isShown(first) && isShown(second),
      'the merge does not appear in the status of both sides',
    );
    scene.demandWithin(
      'L12',
      30_000,
      () => first.runtime?.cell === second.runtime?.cell,
      'the two sides did not merge into one cell',
    );
    scene.demand(
      'L14',
      mergedBytes() > RUN_BYTES && mergedBytes() < 1.1 * RUN_BYTES,
      `the merge sent ${mergedBytes()} bytes for a run of ${RUN_BYTES} bytes`,
    );
    scene.demandSuccess(other, 20_000);
    scene.demand(
      'L12',
      [first, second].every(({ runtime }) => mergeViews(runtime!).length === 0),
      'the status still shows the merge after it has finished',
    );
  },
};

/** Returns modules whose padding is all different, because equal strings are encoded once. */
function largeModules(): ModuleSpec[] {
  return modulesOf(MODULES, { kind: 'ok', durationMs: 10 }).map((module, at) => ({
    ...module,
    env: Object.fromEntries(
      Array.from({ length: BALLASTS_PER_MODULE }, (_, each) => [
        `BALLAST_${each}`,
        `${at} ${each}`.padEnd(BALLAST_LENGTH, '.'),
      ]),
    ),
  }));
}

/**
 * Returns a function that reports how many bytes the node has sent on the work channel since this
 * call.
 */
function countWork({ cluster: { network } }: Scene, node: SimNode): () => number {
  const { onSend } = network;
  let count = 0;
  network.onSend = (from, to, channel, bytes) => {
    onSend?.(from, to, channel, bytes);
    if (from === node.id && channel === 'work') count += bytes.length;
  };
  return () => count;
}
