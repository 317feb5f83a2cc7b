/** Describes the recorded problems of triggers for clients. */
import type { CellState } from '../../../core/cell/state/state.ts';
import { openAlerts, openAlertsOf } from '../core/alerts.ts';
import { rejectionsOf } from '../core/marks.ts';
import { TRIGGER_PROBLEMS_LISTED_MAX } from '../../../records/automation/trigger-problems.ts';
import type { ClusterStatus, TriggerSummary } from '../../../runtime/api.ts';

type Listed = NonNullable<ClusterStatus['triggerProblems']>;

/** The status and every keepalive reply need the list, so it is kept until the tables change. */
const lists = new WeakMap<CellState, { readonly at: number; readonly problems: Listed }>();

/** Returns the oldest problems of all triggers. */
export function listProblems(state: CellState): Listed {
  const known = lists.get(state);
  if (known?.at === state.sharedRevision) return known.problems;
  const problems = openAlerts(state)
    .slice(0, TRIGGER_PROBLEMS_LISTED_MAX)
    .map(({ trigger, code, message, since }) => ({ trigger, code, message, since }));
  lists.set(state, { at: state.sharedRevision, problems });
  return problems;
}

export function problemView(
  state: CellState,
  id: string,
): Pick<TriggerSummary, 'problems' | 'rejected'> {
  const problems = openAlertsOf(state, id).map(({ code, message, since }) => ({
    code,
    message,
    since,
  }));
  const rejections = rejectionsOf(state, id);
  return {
    ...(problems.length > 0 && { problems }),
    ...(rejections && { rejected: { count: rejections.count, time: rejections.at } }),
  };
}
