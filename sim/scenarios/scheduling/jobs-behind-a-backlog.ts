/** Jobs of other tasks arrive behind an old backlog, also after a failover and after a merge. */
import { runPolicy } from '../../../src/core/cell/spec/policy.ts';
import { merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { LIMIT, proof } from './job-options.ts';
import { jobSpec } from '../../workload/job-spec.ts';

const JOB_MS = 4000;

export const jobsBehindABacklog: Scenario = {
  name: 'jobs-behind-a-backlog',
  description: "a task's backlog holds up neither a higher priority nor another task",
  proof,
  scenery: { nodes: 3, slots: 1, takeover: 'always' },
  play(scene) {
    const backlog = Array.from({ length: 150 }, () => send(scene, 'news', 9));
    scene.run(70_000);
    demandOvertaking(scene);

    const { leader } = scene;
    scene.crash(leader, 'power');
    scene.newLeader();
    scene.boot(leader);
    scene.run(10_000);
    demandOvertaking(scene);

    const away = scene.others(scene.leader)[0]!;
    scene.isolate(away);
    scene.run(5000);
    scene.demandCell(away);
    merge(scene);
    demandOvertaking(scene);
    const isLeft = scene.executionsOf(backlog.at(-1)!).length === 0;
    scene.demand('S240', isLeft, 'the backlog has ended too early to hold anything up');
    for (const key of backlog) scene.demandSuccess(key, 400_000);
  },
};

/** All jobs share a limit, which is lower than the number of slots. */
function send(scene: Scene, name: string, priority: number): string {
  const job = jobSpec(LIMIT, JOB_MS);
  const modules = job.modules.map((task) => ({ ...task, name }));
  return scene.submitRun({ ...job, name, modules, policy: { ...runPolicy(job), priority } });
}

function demandOvertaking(scene: Scene): void {
  for (const key of [send(scene, 'reset', 10), send(scene, 'thumbnail', 9)])
    scene.demandSuccess(key, 4 * JOB_MS);
}
