/** A task is added with `--waiting` before and during a partition, while its jobs are delayed. */
import { ownTools } from '../../../src/core/cell/spec/builtin-tools.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { DeployedTask } from './deployed-task.ts';

export const jobsUpdatedApart: Scenario = {
  name: 'jobs-updated-apart',
  description: '`--waiting` survives resends, a partition and a merge',
  proof: { mutants: ['waiting-job-not-updated'], invariants: ['S240'] },
  scenery: { ...TWO_NODES, capabilities: { tools: ownTools } },
  play(scene) {
    const task = new DeployedTask(scene);
    const delay = '70s';
    task.deploy(scene.newLeader(), 'v1');

    // Only one side gets the fix. In the second round, it is the merge target.
    for (const [round, name] of ['a', 'b'].entries()) {
      const [first, second] = pairOf(scene);
      const [deploying, other] = round === 0 ? [first, second] : [second, first];
      const shared = task.start(first, { delay });
      partition(scene, second);
      const earlier = [deploying, other].map((side) => task.start(side, { delay }));
      task.deploy(deploying, `fix ${name}`, '--waiting');
      const afterFix = task.start(deploying, { delay });
      const unaware = task.start(other, { delay });
      task.deploy(deploying, `feature ${name}`);
      const latest = task.start(deploying, { delay });
      merge(scene);
      for (const job of [shared, ...earlier, afterFix, unaware])
        task.demandVersions(job, `fix ${name}`);
      task.demandVersions(latest, `feature ${name}`);
    }

    // Both sides get the same write.
    const sides = pairOf(scene);
    const shared = task.start(sides[0], { delay });
    partition(scene, sides[1]);
    const own = sides.map((side) => task.start(side, { delay }));
    for (const side of sides) task.deploy(side, 'resent', '--waiting');
    merge(scene);
    const [row] = scene.replica(scene.leader).state.tables.triggers.rows.get('job')!;
    scene.demand('S240', row!.versions.length === 1, 'a resent deployment conflicts with itself');
    for (const job of [shared, ...own]) task.demandVersions(job, 'resent');
  },
};
