/** What the leader does for triggers. */
import { nextTime } from '../../../core/schedule/cron.ts';
import type { Duty } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import { AbandonedDeliveries } from './abandoned-deliveries.ts';
import { BackfillDriver } from './backfill-driver.ts';
import { Compilations } from './compilations.ts';
import { listProblems } from './problem-views.ts';
import { Scheduler } from './scheduler.ts';
import { TriggerWatch } from './trigger-watch.ts';
import { watchRevision } from './watch-queries.ts';
import { Promoter } from './promoter.ts';

export function triggerDuties(
  leadership: Leadership,
): Record<string, Duty> & { promoter: Promoter } {
  const { context, replica } = leadership;
  const wall = (): number => replica.wall;
  const compilations = new Compilations(context, context.ports.compileTrigger);
  const scheduler = new Scheduler({
    ...leadership,
    compilations,
    nextTime: context.ports.nextTime ?? nextTime,
    wall,
  });
  const isClockSettled = (): boolean => scheduler.isClockSettled;
  return {
    compilations,
    scheduler,
    abandonedDeliveries: new AbandonedDeliveries({ ...leadership, wall, isClockSettled }),
    backfills: new BackfillDriver({ ...leadership, compilations }),
    promoter: new Promoter(leadership),
    triggerWatch: new TriggerWatch(leadership),
    triggerReports: triggerReports(leadership),
  };
}

/** Tells the nodes when their watched directories change, and which triggers have problems. */
function triggerReports({ state }: Leadership): Duty {
  return {
    holds: {},
    keepaliveFields({ storesLog }) {
      const revision = watchRevision(state());
      const triggerProblems = storesLog ? [] : listProblems(state());
      return {
        ...(revision !== '' && { watchRevision: revision }),
        ...(triggerProblems.length > 0 && { triggerProblems }),
      };
    },
  };
}
