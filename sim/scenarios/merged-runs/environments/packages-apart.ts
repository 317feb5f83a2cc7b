/**
 * A channel gets new versions during runs, between runs of a cached module, and during partitions.
 * It goes offline, and a package does not exist.
 */
import { pinnedPackages } from '../../../../src/core/cell/images/package-pins.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import type { SimNode } from '../../../sim-node.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';
import { ended } from './pins-apart.ts';

/** Returns a module that needs the package `tool`, and runs only on this node. */
function on(node: SimNode, name: string, durationMs: number, needs: number[] = []): ModuleSpec {
  const module = chain(durationMs)[0]!;
  const requires = { ...module.requires, labels: [node.name] };
  return { ...module, name, needs, requires, packages: { specs: ['tool'], channels: [] } };
}

function publish(scene: Scene, version: number): void {
  for (const { packages } of scene.cluster.nodes) packages.version = version;
}

function versionsOf({ images }: RunRecord): string {
  return pinnedPackages(images)
    .map(({ versions }) => versions[0]?.version)
    .join();
}

function channelMoves(scene: Scene): void {
  const [first, second] = pairOf(scene);
  const key = scene.submit([on(first, 'a', 2000), on(second, 'b', 100, [0])]);
  scene.run(1000);
  publish(scene, 2);
  scene.crash(first);
  scene.boot(first);
  scene.newLeader();
  const versions = versionsOf(scene.demandSuccess(key, 30_000));
  const solves = first.packages.solves + second.packages.solves;
  scene.demand('S85', versions === '1' && solves === 1, `${solves} solves gave ${versions}`);

  const installsOn = (node: SimNode): number => {
    node.packages.installs = 0;
    scene.demandSuccess(scene.submit([{ ...on(node, 'a', 100), cache: true }]), 10_000);
    return node.packages.installs;
  };
  const before = [installsOn(first), installsOn(second)];
  publish(scene, 3);
  const counts = [...before, installsOn(second), installsOn(first)].join();
  scene.demand('S86', counts === '1,0,1,0', `the cached module was installed ${counts} times`);
}

function solvesFail(scene: Scene): void {
  const [, node] = pairOf(scene);
  node.packages.isOffline = true;
  const delayed = scene.submit([on(node, 'a', 100)]);
  scene.run(400);
  node.packages.isOffline = false;
  const { failures } = scene.demandSuccess(delayed, 90_000).modules[0]!;
  scene.demand('L2', failures === 0, 'a channel that was offline cost an attempt');

  node.packages.solves = 0;
  const many = Array.from({ length: 20 }, (_, at) => ({
    ...on(node, `m${at}`, 100, at === 0 ? [] : [at - 1]),
    packages: { specs: ['missing'], channels: [] },
    continueOnError: true,
  }));
  const { modules } = ended(scene, scene.submit(many));
  const isReported = modules.every(
    ({ outcome }) => outcome?.error?.message === 'nothing provides missing',
  );
  scene.demand('L2', isReported, "a module did not fail with the solver's message");
  const { solves } = node.packages;
  scene.demand('L2', solves === modules[0]!.failures, `a missing package cost ${solves} solves`);
  // This module ends while its environment is being installed.
  ended(scene, scene.submit([{ ...on(node, 'a', 100), timeoutMs: 400 }]));
}

/**
 * Runs one module on each side of a partition, with different versions.
 * @param sourceMs The duration of the merge source's module.
 */
function solveApart(scene: Scene, sourceMs: number): RunRecord {
  const [first, second] = pairOf(scene);
  const start = chain(1500)[0]!;
  const key = scene.submit([start, on(first, 'a', sourceMs, [0]), on(second, 'b', 100, [0])]);
  [first.packages.version, second.packages.version] = [4, 5];
  partition(scene, second);
  scene.run(12_000);
  merge(scene);
  return ended(scene, key);
}

export const packagesApart: Scenario = {
  name: 'packages-apart',
  description:
    'a run keeps its package versions while the channel moves, and a merge never mixes two locks',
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
    channelMoves(scene);
    const mixed = solveApart(scene, 100);
    scene.demand(
      'S85',
      mixed.reason.startsWith('PACKAGES_CONFLICT'),
      `it ended with "${mixed.reason}"`,
    );
    scene.demand('S85', /^(4,5|5,4)$/.test(versionsOf(mixed)), 'the merge lost a lock');
    // The source's execution outlasts the partition, and is repeated with the target's versions.
    scene.run(10_000);
    const { phase } = solveApart(scene, 50_000);
    scene.demand(
      'L2',
      phase === 'succeeded',
      `the run has ${phase} although only one lock was used`,
    );
    solvesFail(scene);
    scene.run(1000);
    const isHeld = scene.cluster.nodes.some(({ packages }) => packages.held.size > 0);
    scene.demand('L2', !isHeld, 'an environment was not released');
  },
};
