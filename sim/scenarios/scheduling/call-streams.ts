/**
 * Quick calls stream to the executor, and each runs once. Calls that have not begun yield to a pause,
 * a cancel and a higher priority, also behind one that blocks (S124), and cost no attempt when their
 * supervisor or node is lost (S122).
 */
import { ordinaryRun } from '../../../src/core/cell/spec/policy.ts';
import { TASK_EXPORT } from '../../../src/core/cell/spec/task-modules.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { QUEUE_REST_MS } from '../../../src/core/plan/limits.ts';
import { commandOf } from '../../workload/behaviour.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { demandOneCell } from '../two-clusters.ts';
import { demandOnce, write } from './claims-ahead.ts';

const ITEMS = 300;
const CALL_MS = 3;
const BLOCKED_MS = 1500;
const RUN = { name: 'calls', params: {}, env: {}, bundles: { code: 'code' } };

export const callStreams: Scenario = {
  name: 'call-streams',
  description:
    'quick calls stream to the executor, and yield to pauses, cancels and priorities, also behind one that blocks',
  proof: { mutants: ['streamed-claim-kept'], invariants: ['S124'] },
  scenery: { nodes: 3, slots: 1, diskMeanMs: 5, takeover: 'always' },
  play(scene) {
    for (const blocks of [false, true]) {
      pause(scene, blocks);
      priority(scene, blocks);
    }
    takeOver(scene);
    cancel(scene);
    partition(scene);
    losses(scene);
  },
};

function calls(length: number, durationMs = CALL_MS): ModuleSpec[] {
  const values = Array.from({ length }, (_, at) => at);
  const foreach = { source: { type: 'list', values }, failFast: true, parallelMax: 0 } as const;
  const behaviour = { kind: 'exact', durationMs } as const;
  const sourceName = commandOf(behaviour);
  const action = { type: 'bundle', bundle: 'code', export: TASK_EXPORT, sourceName } as const;
  return modulesOf(1, behaviour, { action, foreach, timeoutMs: 2 * BLOCKED_MS });
}

/** Submits a list, and returns its key once every node streams. If `blocks`, each next call is slow. */
function fill(scene: Scene, blocks = false): string {
  const executors = [scene.leader, ...scene.others(scene.leader)].map(
    ({ incarnation }) => incarnation!.executor,
  );
  // A node that has just returned a claim gets no queue.
  scene.run(QUEUE_REST_MS);
  const before = executors.map(({ streams }) => streams.begun);
  const key = scene.submitRun({ ...RUN, modules: calls(ITEMS) });
  const isStreaming = (): boolean =>
    executors.every(({ streams }, at) => streams.begun > before[at]! + 10);
  scene.until('streams on all nodes', isStreaming, 10_000, 1);
  if (!blocks) return key;
  for (const executor of executors) executor.slowness = () => BLOCKED_MS / CALL_MS;
  scene.run(2 * CALL_MS);
  for (const executor of executors) executor.slowness = () => 1;
  return key;
}

function demandNoStart(scene: Scene, key: string, after: string): void {
  const before = scene.executionsOf(key).length;
  scene.run(2 * BLOCKED_MS);
  scene.demand('S124', scene.executionsOf(key).length === before, `a call began after ${after}`);
}

function pause(scene: Scene, blocks: boolean): void {
  const key = fill(scene, blocks);
  const run = scene.runOf(key)!.number;
  write(scene, { type: 'pauseRun', run, on: true, reason: '' });
  demandNoStart(scene, key, 'its run was paused');
  write(scene, { type: 'pauseRun', run, on: false, reason: '' });
  demandOnce(scene, key, ITEMS);
}

function priority(scene: Scene, blocks: boolean): void {
  const key = fill(scene, blocks);
  const policy = { ...ordinaryRun, priority: 9 };
  const urgent = scene.submit(modulesOf(3, { kind: 'ok', durationMs: 500 }), { policy });
  scene.until('an urgent module', () => scene.executionsOf(urgent).length > 0, 30_000, 1);
  const left = ITEMS - scene.executionsOf(key).length;
  scene.demand('S124', left > ITEMS / 2, `only ${left} calls waited for a higher priority`);
  demandOnce(scene, key, ITEMS);
}

/** The calls behind one that blocks move to the other nodes. */
function takeOver(scene: Scene): void {
  const key = fill(scene);
  const { executor } = scene.leader.incarnation!;
  executor.slowness = () => BLOCKED_MS / CALL_MS;
  scene.run(2 * CALL_MS);
  executor.slowness = () => 1;
  scene.run(BLOCKED_MS - 100);
  const left = ITEMS - scene.executionsOf(key).length;
  scene.demand('S124', left === 0, `${left} calls waited behind a slow one beside idle nodes`);
  demandOnce(scene, key, ITEMS);
}

function cancel(scene: Scene): void {
  const key = fill(scene, true);
  write(scene, { type: 'cancel', run: scene.runOf(key)!.number, reason: '' });
  demandNoStart(scene, key, 'its run was cancelled');
}

/** The node that takes over leaves its cell, and later the merged one, while its calls stream. */
function partition(scene: Scene): void {
  const [away] = scene.others(scene.leader);
  scene.isolate(away!);
  scene.run(5000);
  scene.demandCell(away!);
  const key = scene.submitRun({ ...RUN, modules: calls(ITEMS, 20) }, { node: away! });
  scene.run(200);
  scene.healAll();
  demandOneCell(scene);
  scene.demandSuccess(key, 60_000);
  scene.run(10_000);
}

function losses(scene: Scene): void {
  const faults: readonly ((node: SimNode) => void)[] = [
    (node) => node.incarnation!.executor.supervisorDied(),
    (node) => scene.crash(node, 'power'),
  ];
  for (const fault of faults) {
    const key = fill(scene);
    fault(scene.others(scene.leader)[0]!);
    scene.demandSuccess(key, 60_000);
    scene.run(10_000);
  }
}
