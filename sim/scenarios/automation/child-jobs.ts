/**
 * Each execution of a parent starts a job, and resends that request. The parent's first attempt
 * fails, and its second one fails finally. Meanwhile the leader crashes, or a node is cut off and
 * takes over, or both sides of the partition accept the parent.
 *
 * @invariant S230 A final failure is not retried. A parent's job is done, has one idempotency key,
 *   and has at most one run on each side of a partition.
 */
import type { ModuleSpec, RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { ExecutionRecord } from '../../ledger.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { FINAL_ATTEMPT_VARIABLE } from '../../workload/behaviour.ts';
import { TriggerClient } from '../../workload/triggering.ts';
import { chain, merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { originOf } from '../../../src/core/cell/state/lineage/lineage.ts';

const PARENT_MS = 1000;
const RESEND_MS = 250;
const PARENTS_PER_FAULT = 3;

function runOf(name: string, modules: ModuleSpec[]): RunSpec {
  return { name, params: {}, env: {}, bundles: {}, modules };
}

const parent = runOf(
  'parent',
  modulesOf(1, { kind: 'fail', durationMs: PARENT_MS }, { env: { [FINAL_ATTEMPT_VARIABLE]: '2' } }),
);

/** Sends what `features/triggers/http/child-jobs.ts` sends, as if every reply were lost. */
function startJob(node: SimNode, record: ExecutionRecord, execution: Execution): void {
  const { process, runtime } = node.incarnation!;
  process.setTimer(RESEND_MS, () => {
    if (record.end !== 'running') return;
    runtime.read('runStarter', execution.runId, true, (error) => {
      if (error === undefined)
        process.setTimer(0, () =>
          new TriggerClient().fire(node, 'child', 'manual', execution.idempotencyKey),
        );
      startJob(node, record, execution);
    });
  });
}

function demandOneJobEach(scene: Scene, keys: readonly string[]): void {
  const hasEnded = (key: string): boolean => scene.runOf(key)?.phase === 'failed';
  scene.until('the parents have failed', () => keys.every(hasEnded), 60_000, 10);
  scene.run(1000);
  const { state } = scene.replica(scene.leader);
  const runs = [...state.runs.values()].filter(({ spec }) => spec.name === 'child');
  const places = new Set(
    runs.map((run) => `${originOf(state, run.number).cell} ${run.requestKey}`),
  );
  scene.demand('S230', places.size === runs.length, 'one cell has started a job twice');
  const done = new Set(
    runs.filter((run) => run.phase === 'succeeded').map((run) => run.requestKey),
  );
  scene.demand('S230', done.size === keys.length, `${keys.length} parents have ${done.size} jobs`);
}

export const childJobs: Scenario = {
  name: 'child-jobs',
  description: 'a task starts its job once and fails finally, through a failover and a merge',
  proof: { mutants: ['final-failure-retried'], invariants: ['S230'] },
  scenery: { nodes: 3, takeover: 'always' },
  play(scene) {
    const first = scene.newLeader();
    new TriggerClient().put(first, 'child', { overlap: 'allow' }, runOf('child', chain(50)));
    scene.run(500);
    let attemptMax = 0;
    const jobKeys = new Set<string>();
    scene.cluster.ledger.watchers.push({
      opened(record, execution) {
        if (execution.runName === 'child') return void jobKeys.add(execution.idempotencyKey);
        attemptMax = Math.max(attemptMax, execution.attempt);
        startJob(
          scene.cluster.nodes.find(({ id }) => id === record.node)!,
          record,
          execution,
        );
      },
      closed: () => undefined,
    });
    const keys: string[] = [];
    const submitParents = (): void => {
      for (let at = 0; at < PARENTS_PER_FAULT; at++) keys.push(scene.submitRun(parent));
      scene.run(200);
      scene.pause(2.5 * PARENT_MS);
    };

    submitParents();
    scene.crash(first);
    scene.newLeader(scene.others(first));
    scene.boot(first);
    demandOneJobEach(scene, keys);

    submitParents();
    const majority = scene.leader;
    const minority = scene.others(majority)[0]!;
    scene.isolate(minority);
    scene.demandTakeover(minority);
    const key = scene.submitRun(parent, { node: majority });
    keys.push(scene.submitRun(parent, { node: minority, key }));
    scene.pause(5 * PARENT_MS);
    merge(scene);
    demandOneJobEach(scene, keys);
    scene.demand('S230', jobKeys.size === keys.length, 'a job has two idempotency keys');
    scene.demand('S230', attemptMax === 2, `a parent had ${attemptMax} attempts`);
  },
};
