/** Gives watchers the same events for a stored job as for a job that was a run from the start. */
import { taskRunOf } from '../../../core/cell/backlog/job-run.ts';
import { runOrJob } from '../../../core/cell/job-views/view.ts';
import { LIVE_RUNS_MAX } from '../../../core/cell/spec/limits.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { MemberEvent } from './cluster-events.ts';
import { eventsOf, type VisibleEvent } from './run-event.ts';

type Event = CellEvent | MemberEvent;

export function withStoredJobs(events: readonly Event[], state: CellState): readonly Event[] {
  return state.backlog.isUsed ? events.flatMap((event) => shownAs(event, state)) : events;
}

/** Describes the stored jobs as events, unless there are more of them than could be runs. */
export function* eventsOfStoredJobs(state: CellState): Generator<VisibleEvent> {
  if (state.backlog.size > LIVE_RUNS_MAX) return;
  // The numbers are copied, because entries are applied while a watcher reads.
  for (const number of Array.from(state.backlog.jobs.from(), (job) => job.number)) {
    const run = runOrJob(state, number);
    if (run !== undefined) yield* eventsOf(run);
  }
}

function shownAs(event: Event, { backlog }: CellState): Event | Event[] {
  if (event.type === 'runSubmitted') return event.wasStored ? [] : event;
  if (event.type !== 'jobStored' && event.type !== 'jobDropped') return event;
  const change = { run: event.run, runId: event.runId, at: event.at };
  if (event.type === 'jobDropped')
    return event.why === 'cancelled' ? { type: 'runFinal', ...change, phase: 'cancelled' } : [];
  const submitted = { type: 'runSubmitted', ...change } as const;
  const template = backlog.get(event.run)?.lane.template;
  if (template?.hasDelay !== true || template.isPostponed) return submitted;
  // The delay is the last module, and is open from the start.
  const module = taskRunOf(template).modules.length;
  const unclaimed = { fence: 0, session: 0, attempt: 0, note: '' };
  return [submitted, { type: 'module', ...change, module, phase: 'waiting', ...unclaimed }];
}
