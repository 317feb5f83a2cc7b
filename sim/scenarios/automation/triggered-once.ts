/** Jobs and scheduled times that say nothing about their effects meet a partition, and a dead leader. */
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { openAlertsOf } from '../../../src/features/triggers/core/alerts.ts';
import { confirmOff } from '../../faults/operator.ts';
import { every } from '../../ports/schedule.ts';
import { taskRun } from '../../workload/job-client.ts';
import { modulesOf } from '../../workload/modules.ts';
import { TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { SMALL_WINDOWS, Tasks } from '../stored-jobs/script.ts';

const SHORT = { kind: 'ok', durationMs: 100 } as const;
const DELAYED = { delayMs: 30_000 };

export const triggeredOnce: Scenario = {
  name: 'triggered-once',
  description: 'the side that takes over holds the jobs and scheduled times that both sides have',
  proof: { mutants: ['triggered-work-not-held'], invariants: ['S270'] },
  scenery: { ...TWO_NODES, ...SMALL_WINDOWS },
  play(scene) {
    const [first, second] = pairOf(scene);
    const tasks = new Tasks(scene);
    const triggers = new TriggerClient();
    const deploy = (name: string, more: Partial<ModuleSpec> = {}): void =>
      tasks.client.deploy(first, taskRun(name, SHORT, more));
    deploy('remind');
    deploy('compute', { hasNoEffects: true });
    const modules = modulesOf(1, SHORT, { name: 'report' });
    const report = { name: 'report', params: {}, env: {}, bundles: {}, modules };
    triggers.put(first, 'report', { schedule: [every(9000)], overlap: 'allow' }, report);
    scene.run(1000);

    const reminders = tasks.start(first, 'remind', 6, DELAYED);
    const harmless = tasks.start(first, 'compute', 1, DELAYED);
    partition(scene, second);
    const fresh = tasks.start(second, 'remind', 2);
    scene.run(45_000);
    tasks.demandRuns([...reminders, ...fresh], 1);
    tasks.demandRuns(harmless, 2);
    const { state } = scene.replica(second);
    for (const name of ['remind', 'report']) {
      const alerts = openAlertsOf(state, state.tables.triggers.rows.get(name)![0]!.id);
      scene.demand(
        'L27',
        alerts.some(({ message }) => message.includes('node vouch')),
        `${name} waits in silence`,
      );
    }
    merge(scene);
    triggers.clearSchedules(scene.leader);
    tasks.demandDrained();
    tasks.demandRuns([...reminders, ...fresh], 1);
    const times = [...scene.cluster.ledger.records()].filter(({ name }) => name === 'report');
    const runs = new Set(times.map(({ runId }) => runId));
    scene.demand('S270', runs.size === times.length, 'a scheduled time has run twice');

    // If the leader is really off, its jobs continue once a user has confirmed that.
    const [leader, standby] = pairOf(scene);
    const orphans = tasks.start(leader, 'remind', 4, { delayMs: 5000 });
    scene.run(200);
    scene.crash(leader, 'power');
    scene.demandTakeover(standby);
    scene.run(20_000);
    tasks.demandRuns(orphans, 0);
    confirmOff(scene.cluster, standby, leader);
    scene.run(20_000);
    tasks.demandRuns(orphans, 1);
  },
};
