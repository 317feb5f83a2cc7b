/** Helpers for the scenarios in which two separate clusters merge. */
import { PREVIOUS_FILE } from '../../src/runtime/storage/names.ts';
import type { SimNode } from '../sim-node.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Scene } from './scene.ts';

export interface Side {
  readonly nodes: readonly SimNode[];
  readonly leader: SimNode;
}

/**
 * Starts the nodes that are not running yet as a second cluster, partitioned from the first. Then
 * it submits a run to each cluster.
 */
export function twoClusters(scene: Scene): { readonly senior: Side; readonly junior: Side } {
  const here = scene.cluster.up();
  const there = scene.others(...here);
  scene.split(here, there);
  scene.bootAll(there);
  const senior = { nodes: here, leader: scene.newLeader(here) };
  const junior = { nodes: there, leader: scene.newLeader(there) };
  for (const { leader } of [senior, junior])
    scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }), { node: leader });
  scene.run(5000);
  return { senior, junior };
}

/** Heals the partition and waits until the merge source has stopped starting work. */
export function startMerge(scene: Scene, { leader }: Side): void {
  scene.healAll();
  const isMoving = (): boolean => (leader.replica?.state.lineage.mergingInto ?? '') !== '';
  scene.until('the merge to start', isMoving, 20_000, 0.2);
}

export function demandOneCell(scene: Scene): void {
  const cells = (): number => new Set(scene.cluster.nodes.map(({ runtime }) => runtime?.cell)).size;
  scene.demandWithin(
    'L12',
    30_000,
    () => cells() === 1,
    () => `there are still ${cells()} cells after 30 s`,
  );
}

/** Reports whether any file of a previous log is on the node's disk. */
export function keepsLog({ disk }: SimNode): boolean {
  return disk.list().some((name) => name.startsWith(PREVIOUS_FILE));
}

export function demandReleased(scene: Scene, withinMs: number): void {
  const isReleased = (): boolean => !scene.cluster.nodes.some(keepsLog);
  scene.demandWithin('L12', withinMs, isReleased, 'a previous log is still on a disk');
}
