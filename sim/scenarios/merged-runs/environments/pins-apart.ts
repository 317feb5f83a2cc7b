/**
 * The tag of an image moves during runs, between runs of a cached module, and during partitions. An
 * engine goes down, and an image does not exist.
 */
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { isRunFinal, type RunRecord } from '../../../../src/core/cell/state/state.ts';
import type { SimNode } from '../../../sim-node.ts';
import { inImage, rebuild } from '../../../workload/containers.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';

/** Returns a module that runs in the image `app`, and only on this node. */
function on(node: SimNode, name: string, durationMs: number, needs: number[] = []): ModuleSpec {
  const module = inImage(chain(durationMs)[0]!, 'app');
  return { ...module, name, needs, requires: { ...module.requires, labels: [node.name] } };
}

export function ended(scene: Scene, key: string): RunRecord {
  const hasEnded = (): boolean => isRunFinal(scene.runOf(key)?.phase ?? 'queued');
  scene.until(`the end of ${key}`, hasEnded, 90_000, 10);
  return scene.runOf(key)!;
}

function tagMoves(scene: Scene): void {
  const [first, second] = pairOf(scene);
  rebuild(second, 'app', 1);
  scene.run(100);
  const id = rebuild(first, 'app', 2);
  const key = scene.submit([on(first, 'a', 2000), on(second, 'b', 100, [0])]);
  scene.run(1000);
  rebuild(second, 'app', 3);
  scene.crash(first);
  scene.boot(first);
  scene.newLeader();
  const { images } = scene.demandSuccess(key, 30_000);
  scene.demand('S85', images[0]?.id === id, 'the run did not keep its image');

  const executionsOn = (node: SimNode): number => {
    const cached = scene.submit([{ ...on(node, 'a', 100), cache: true }]);
    scene.demandSuccess(cached, 10_000);
    return scene.executionsOf(cached).length;
  };
  const before = [executionsOn(first), executionsOn(second)];
  rebuild(first, 'app', 4);
  const counts = [...before, executionsOn(second), executionsOn(first)].join();
  scene.demand('S86', counts === '1,0,1,0', `the cached module ran ${counts} times`);
}

function imagesFail(scene: Scene): void {
  const [, second] = pairOf(scene);
  second.images.isDown = true;
  const delayed = scene.submit([on(second, 'a', 100)]);
  scene.run(2000);
  second.images.isDown = false;
  const { failures } = scene.demandSuccess(delayed, 30_000).modules[0]!;
  scene.demand('L2', failures === 0, 'an engine that was down cost an attempt');
  const { outcome } = ended(scene, scene.submit([inImage(chain(100)[0]!, 'missing')])).modules[0]!;
  scene.demand(
    'L2',
    outcome?.error?.code === 'IMAGE_NOT_FOUND',
    'a missing image was not reported',
  );
}

/**
 * Runs one module on each side of a partition, in different images.
 * @param sourceMs The duration of the merge source's module.
 */
function pinApart(scene: Scene, sourceMs: number, serial: number): RunRecord {
  const [first, second] = pairOf(scene);
  const start = chain(1500)[0]!;
  const key = scene.submit([start, on(first, 'a', sourceMs, [0]), on(second, 'b', 100, [0])]);
  rebuild(first, 'app', serial);
  rebuild(second, 'app', serial + 1);
  partition(scene, second);
  scene.run(12_000);
  merge(scene);
  return ended(scene, key);
}

export const pinsApart: Scenario = {
  name: 'pins-apart',
  description: 'a run keeps its image while the tag moves, and a merge never mixes two images',
  proof: {
    mutants: [
      'pin-ignored',
      'cache-ignores-images',
      'mixed-images-merged',
      'foreign-image-accepted',
    ],
    invariants: ['S85', 'S86', 'L2'],
  },
  scenery: TWO_NODES,
  play(scene) {
    for (const node of scene.cluster.nodes) {
      scene.crash(node);
      node.capabilities = { labels: { [node.name]: '' } };
      scene.boot(node);
      scene.run(5000);
    }
    tagMoves(scene);
    imagesFail(scene);
    const { reason } = pinApart(scene, 100, 10);
    scene.demand('S85', reason.startsWith('IMAGE_CONFLICT'), `the run ended with "${reason}"`);
    // The source's execution outlasts the partition, and is repeated in the target's image.
    scene.run(10_000);
    const { phase } = pinApart(scene, 50_000, 20);
    scene.demand(
      'L2',
      phase === 'succeeded',
      `the run has ${phase} although only one pin was used`,
    );
  },
};
