/** Failed jobs outlast the default retention on both sides of a partition, and after its merge. */
import { retirable } from '../../../../src/core/cell/retention/due.ts';
import { ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { FINISHED_AGE_MAX_MS } from '../../../../src/core/cell/spec/limits.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { RETENTION_KEY } from '../../../../src/records/retention.ts';
import type { SimNode } from '../../../sim-node.ts';
import { expire, merge, pairOf, partition, send, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';
import { Tasks } from '../../stored-jobs/script.ts';

const LONG_MS = 2 * FINISHED_AGE_MAX_MS;

export const failedJobsApart: Scenario = {
  name: 'failed-jobs-apart',
  description: 'failed jobs stay until they are repaired or deleted, also across a partition',
  proof: { mutants: ['failed-job-expires', 'merge-removes-failed-job'], invariants: ['S280'] },
  scenery: { ...TWO_NODES, capabilities: { tools: ownTools } },
  play(scene) {
    const pair = pairOf(scene);
    const tasks = new Tasks(scene, 'mail');
    const setOutage = (isDown: boolean): void => {
      for (const node of pair) node.failsModule = () => isDown;
    };
    const fail = (node: SimNode): string => {
      const { request, runId } = tasks.start(node, 'mail', 1)[0]!;
      const key = request.requestKey;
      scene.cluster.checkers.requests.answered(key, runId);
      scene.until('the job has failed', () => scene.runOf(key, node)?.phase === 'failed');
      return key;
    };
    const value = encodeValue('retention', { keepLast: 0 });
    const row = { table: 'retention', key: RETENTION_KEY, row: '' };
    send(scene, pair[0], { type: 'put', ...row, value, write: 'no last runs' });
    tasks.setPaused(pair[0], false, 'mail');
    setOutage(true);
    const early = (): string => fail(pair[0]);
    const [untouched, expired, deleted, repaired] = [early(), early(), early(), early()];
    scene.blackout();
    scene.run(LONG_MS);
    scene.bootAll();
    const [first, second] = pairOf(scene);
    scene.run(5000);

    partition(scene, second);
    const staying = [untouched, expired, fail(first), fail(second)];
    setOutage(false);
    expire(scene, first, expired);
    send(scene, first, { type: 'removeRun', run: scene.runOf(deleted, first)!.number });
    repair(scene, first, repaired);
    for (const node of pair) removeOldRuns(scene, node);
    merge(scene);
    removeOldRuns(scene, scene.leader);

    for (const key of [deleted, repaired])
      scene.demand('S280', scene.runOf(key, scene.leader) === undefined, `${key} still exists`);
    for (const key of staying) {
      const phase = scene.runOf(key, scene.leader)?.phase ?? 'gone';
      scene.demand('S280', phase === 'failed', `the failed job ${key} is ${phase}`);
      repair(scene, scene.leader, key);
    }
  },
};

function repair(scene: Scene, node: SimNode, key: string): void {
  const { process, runtime } = node.incarnation!;
  const [run, requestKey] = [scene.runOf(key, node)!.number, `repair of ${key}`];
  process.run(() =>
    runtime.rerun({ run, requestKey, failedOnly: true, modules: [] }, (error, answer) => {
      scene.demand('S280', answer !== undefined, `${key} cannot be rerun: ${error}`);
      scene.cluster.checkers.requests.answered(requestKey, answer!.runId);
    }),
  );
  scene.until('the repair', () => scene.runOf(requestKey, node)?.phase === 'succeeded');
}

/** Removes the runs that a leader would remove after two weeks of uptime. */
function removeOldRuns(scene: Scene, node: SimNode): void {
  const replica = scene.replica(node);
  const { ages, failedJobs } = scene.cluster.checkers;
  const due = retirable(replica.state, () => LONG_MS).map(({ run }) => run);
  for (const runs of [ages.expired, failedJobs.unforced])
    for (const run of due) runs.add(run.runId);
  const runs = due.map(({ number }) => number);
  node.incarnation!.process.run(() =>
    replica.propose({ type: 'retire', now: replica.stamp(), runs }),
  );
  scene.run(100);
}
