/** What the leader does for notifications. */
import { PROBLEMS_SENT_MAX } from '../../../records/automation/notifications.ts';
import type { StateComparison } from '../../../runtime/comparison/state-comparison.ts';
import type { Duty } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import { Alerts } from './alerts.ts';
import { Delivery } from './delivery.ts';
import { StatusDelivery } from './status-delivery.ts';
import { StatusWatch } from './status-watch.ts';
import { summaryTimer } from './summary-timer.ts';
import { deliveryProblems } from './views.ts';

export function notificationDuties(
  leadership: Leadership,
  comparison: StateComparison,
): Record<string, Duty> {
  return {
    alerts: new Alerts(leadership, comparison),
    summaries: summaryTimer(leadership),
    delivery: new Delivery(leadership),
    statusWatch: new StatusWatch(leadership),
    statusDelivery: new StatusDelivery(leadership),
    deliveryReports: deliveryReports(leadership),
  };
}

/** Tells the nodes without a copy of the state which receivers cannot be reached. */
function deliveryReports({ state }: Leadership): Duty {
  return {
    holds: {},
    keepaliveFields({ storesLog }) {
      const undelivered = storesLog ? [] : deliveryProblems(state(), PROBLEMS_SENT_MAX);
      return undelivered.length > 0 ? { undelivered } : {};
    },
  };
}
