/** Stored jobs share a rate limit through failovers, a blackout, a takeover and its merge. */
import { merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { SMALL_WINDOWS } from '../stored-jobs/script.ts';
import { DeployedTask } from './deployed-task.ts';
import { TOLERANCE_MS } from './job-options.ts';

const RATE = { key: 'crm', max: 3, perMs: 40_000 };
const PERIODS = 8;

export const jobsRate: Scenario = {
  name: 'jobs-rate',
  description: 'a rate limit holds, and is used, through failovers, a blackout and a merge',
  proof: { mutants: ['limit-ignored'], invariants: ['S28', 'S240'] },
  scenery: { nodes: 3, takeover: 'always', ...SMALL_WINDOWS },
  play(scene) {
    const task = new DeployedTask(scene);
    const starts: number[] = [];
    scene.cluster.ledger.watchers.push({
      opened: ({ startedAt }) => void starts.push(startedAt),
      closed: () => undefined,
    });
    const nextPeriod = (): void => {
      const count = starts.length + RATE.max;
      const isUsed = (): boolean => starts.length >= count;
      scene.demandWithin('S240', 2 * RATE.perMs, isUsed, () => 'the rate is not used');
      scene.run(2000);
    };
    task.deploy(scene.newLeader(), 'first');
    const jobs = Array.from({ length: PERIODS * RATE.max }, () =>
      task.trigger(scene.leader, { limits: [RATE] }),
    );

    for (let failover = 0; failover < 2; failover++) {
      const { leader } = scene;
      scene.crash(leader, 'power');
      scene.newLeader();
      scene.boot(leader);
      nextPeriod();
    }
    scene.blackout();
    scene.bootAll();
    nextPeriod();

    // The side that takes over learns of the other side's starts only in the merge.
    const away = scene.others(scene.leader)[0]!;
    scene.isolate(away);
    scene.demandTakeover(away);
    nextPeriod();
    merge(scene);

    for (const job of jobs) task.demandVersions(job, 'first');
    for (const [position, at] of starts.entries()) {
      const spanMs = at - (starts[position - RATE.max] ?? -Infinity);
      const problem = `${RATE.max + 1} jobs started within ${spanMs} ms`;
      scene.demand('S240', spanMs > RATE.perMs - TOLERANCE_MS, problem);
    }
  },
};
