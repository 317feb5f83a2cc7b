/** Helpers for the scenarios in which exclusive modules meet a stall. */
import { grantedFenceMs } from '../../../src/core/cell/tables/fence-timeout.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { fenceTimeoutWrite } from '../../workload/fence-timeouts.ts';
import { send } from '../apart.ts';
import type { Scene } from '../scene.ts';

/** Starts as many effectful modules as the running nodes have slots, and returns the request key. */
export function fillWithEffects(scene: Scene, durationMs: number): string {
  const count = scene.cluster.up().length * scene.cluster.init.slots;
  const key = scene.submit(
    modulesOf(count, { kind: 'ok', durationMs }, { effectful: true, timeoutMs: 0 }),
  );
  scene.until('all effects to start', () => scene.executionsOf(key).length === count, 10_000, 10);
  scene.pause(1000);
  return key;
}

export function demandUninterrupted(scene: Scene, key: string, stall: string): void {
  const stopped = scene.executionsOf(key).filter(({ end }) => end === 'stopped');
  scene.demand('S193', stopped.length === 0, `${stall} killed ${stopped.length} modules`);
}

/** Makes each operation of the node's disk take `delayMs` longer. */
export function slowDisk(scene: Scene, node: SimNode, delayMs: number): void {
  scene.cluster.line(node.name, `its disk takes ${delayMs} ms for each operation`);
  node.diskFault = () => ({ type: 'delay', delayMs });
}

export function pauseFor(scene: Scene, node: SimNode, ms: number): void {
  scene.cluster.pauseNode(node);
  scene.run(ms);
  scene.cluster.resumeNode(node);
}

export function suspendFor(scene: Scene, node: SimNode, ms: number): void {
  scene.cluster.suspendNode(node);
  scene.run(ms);
  scene.cluster.resumeNode(node);
}

/** Sets the fence timeout, and waits until every node has renewed its lease with it. */
export function setFenceTimeout(scene: Scene, ms: number, write: string): void {
  const { leader } = scene;
  send(scene, leader, fenceTimeoutWrite(ms, write));
  const isGranted = (): boolean => grantedFenceMs(scene.replica(leader).state) === ms;
  scene.until(`a fence timeout of ${ms} ms`, isGranted, 5000, 10);
  scene.run(2 * scene.cluster.init.timing.keepaliveMs);
}
