/**
 * Sends and checks jobs with `delay`, `debounce`, `unique`, `mutex` and `limit` for the `jobs-*` scenarios.
 *
 * @invariant S240 A job runs when its delay has ended and within its limit, unless a newer job with
 *   its `debounce` key has replaced it during that delay. A request with `unique` gets the
 *   unfinished job of its value if there is one, and so does its resend. An attempt runs the code
 *   of the last later deployment with `--waiting`, or else that with which its job was accepted.
 */
import type { JobFields } from '../../../src/pipeline/jobs/job-fields.ts';
import type { SimNode } from '../../sim-node.ts';
import { jobSpec } from '../../workload/job-spec.ts';
import type { Scene } from '../scene.ts';

export const HOUR_MS = 3_600_000;
export const MUTEX = { mutex: 'user' };
export const LIMIT = { limit: { key: 'api', max: 2 } };
/** This covers the opening of a wait, a claim and the drift of clocks. */
export const TOLERANCE_MS = 3000;
export const proof = {
  argument: 'the ledger shows each execution that is early, late, missing or surplus',
};

export function sendTwice(
  scene: Scene,
  node: SimNode,
  options: JobFields,
  durationMs?: number,
): string {
  const spec = jobSpec(options, durationMs);
  const key = scene.submitRun(spec, { node });
  scene.until('the job is accepted', () => scene.runIdOf(key) !== undefined);
  scene.submitRun(spec, { node, key });
  scene.run(50);
  return key;
}

/** Sends a job with a delay, and returns its key and the virtual time at which it is due. */
export function sendDelayed(
  scene: Scene,
  node: SimNode,
  delayMs: number,
): { readonly key: string; readonly dueAt: number } {
  const key = sendTwice(scene, node, { delay: `${delayMs}ms` });
  return { key, dueAt: scene.cluster.kernel.now + delayMs };
}

/** Sends a job that the other side of a partition has accepted. */
export function resend(node: SimNode, key: string, options: JobFields, durationMs?: number): void {
  const { process, runtime } = node.incarnation!;
  process.run(() => runtime.submit(jobSpec(options, durationMs), key, () => undefined));
}

export function sendThree(scene: Scene, node: SimNode, options: JobFields): string[] {
  return Array.from({ length: 3 }, () => sendTwice(scene, node, options));
}

export function demandExecutions(scene: Scene, key: string, count: number): void {
  const { length } = scene.executionsOf(key);
  scene.demand('S240', length === count, `${key} ran ${length} times instead of ${count}`);
}

export function demandOnce(scene: Scene, key: string): void {
  scene.demandSuccess(key, 200_000);
  demandExecutions(scene, key, 1);
}

export function demandReplaced(scene: Scene, key: string): void {
  const { phase } = scene.runOf(key)!;
  scene.demand('S240', phase === 'cancelled', `${key} should be replaced, but is ${phase}`);
  demandExecutions(scene, key, 0);
}

export function demandStartAt(scene: Scene, key: string, dueAt: number): void {
  demandOnce(scene, key);
  const lateMs = scene.executionsOf(key)[0]!.startedAt - dueAt;
  scene.demand('S240', Math.abs(lateMs) < TOLERANCE_MS, `${key} started ${lateMs} ms late`);
}

export function demandAtMost(scene: Scene, max: number, keys: readonly string[]): void {
  for (const key of keys) demandOnce(scene, key);
  const all = keys.flatMap((key) => scene.executionsOf(key));
  for (const { startedAt: at } of all) {
    const { length } = all.filter(({ startedAt, endedAt }) => startedAt <= at && at < endedAt);
    scene.demand('S240', length <= max, `${length} jobs ran at once under a limit of ${max}`);
  }
}
