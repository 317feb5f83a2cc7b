/** Failed jobs get a fix while they wait for their retries, on nodes that have cached their specs. */
import { ownTools } from '../../../src/core/cell/spec/builtin-tools.ts';
import { TASK_EXPORT } from '../../../src/core/cell/spec/task-modules.ts';
import { commandOf } from '../../workload/behaviour.ts';
import { send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { DeployedTask } from './deployed-task.ts';

export const jobsUpdatedRetry: Scenario = {
  name: 'jobs-updated-retry',
  description: 'a retry runs the code of `--waiting`, also on a node that ran the older code',
  proof: { argument: 'the ledger shows the version that each attempt ran' },
  scenery: { nodes: 9, capabilities: { tools: ownTools } },
  play(scene) {
    const leader = scene.newLeader();
    const task = new DeployedTask(scene);
    const sourceName = commandOf({ kind: 'fail', durationMs: 3000 });
    task.deploy(leader, 'bug', undefined, {
      action: { type: 'bundle', bundle: 'code', export: TASK_EXPORT, sourceName },
      retry: { attempts: 2, backoffMs: 20_000, factor: 1, jitter: false, capMs: 20_000 },
    });
    const jobs = Array.from({ length: 24 }, () => task.start(leader, {}));
    scene.run(10_000);
    // A retry prefers another node, so only one without the log is left.
    const worker = scene.cluster.nodes.find(({ runtime }) => runtime?.host.isMember === false)!;
    const hasFailedThere = [...scene.cluster.ledger.records()].some(
      ({ node }) => node === worker.id,
    );
    scene.demand('S240', hasFailedThere, `${worker.name} ran no job`);
    for (const { id } of scene.others(worker))
      send(scene, leader, { type: 'drain', node: id, on: true });
    task.deploy(leader, 'fix', '--waiting');
    for (const job of jobs) task.demandVersions(job, 'bug', 'fix');
  },
};
