/** Helpers for the scenarios that partition a cluster of two nodes. */
import type { Concurrency, ModuleSpec } from '../../src/core/cell/spec/types.ts';
import type { RunRecord } from '../../src/core/cell/state/state.ts';
import type { WriteRequest } from '../../src/protocol/messages.ts';
import type { SimNode } from '../sim-node.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Scene } from './scene.ts';
import { demandOneCell } from './two-clusters.ts';

export const TWO_NODES = { nodes: 2, takeover: 'two' } as const;

/** Returns the leader, and the standby that will take over and become the merge target. */
export function pairOf(scene: Scene): readonly [SimNode, SimNode] {
  const first = scene.newLeader();
  return [first, scene.others(first)[0]!];
}

export function partition(scene: Scene, second: SimNode): void {
  scene.run(200);
  scene.isolate(second);
  scene.demandTakeover(second);
}

/** Heals the partition and waits until the merge is complete. */
export function merge(scene: Scene): void {
  scene.healAll();
  demandOneCell(scene);
  scene.run(8000);
}

export function send(scene: Scene, node: SimNode, request: WriteRequest): void {
  const { process, runtime } = node.incarnation!;
  process.run(() => runtime.write(request, () => undefined));
  scene.run(100);
}

/**
 * Returns a chain of modules, each depending on the previous one, with the given durations in ms.
 */
export function chain(...durations: readonly number[]): ModuleSpec[] {
  return durations.map((durationMs, at) => {
    const needs = at === 0 ? [] : [at - 1];
    return modulesOf(1, { kind: 'ok', durationMs }, { name: `m${at}`, needs })[0]!;
  });
}

/** Submits a run of the group `production`. @returns its request key. */
export function release(scene: Scene, node: SimNode, modules: ModuleSpec[], key?: string): string {
  const concurrency: Concurrency = { group: 'production', cancelInProgress: false, queue: 'max' };
  const spec = { name: 'release', params: {}, env: {}, bundles: {}, modules, concurrency };
  const submitted = scene.submitRun(spec, { node, ...(key === undefined ? {} : { key }) });
  scene.run(1000);
  return submitted;
}

/** Makes a leader retire a run early. */
export function expire(scene: Scene, node: SimNode, key: string): void {
  expireRun(scene, node, scene.runOf(key, node)!);
}

export function expireRun(scene: Scene, node: SimNode, { number, runId }: RunRecord): void {
  const replica = scene.replica(node);
  scene.cluster.checkers.ages.expired.add(runId);
  node.incarnation!.process.run(() =>
    replica.propose({ type: 'retire', now: replica.stamp(), runs: [number] }),
  );
  scene.run(100);
}
