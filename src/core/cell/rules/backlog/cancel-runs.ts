/** The command `cancelRuns`, which cancels a part of the runs that a user has selected from a list. */
import type { CellId } from '../../../lib/ids.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { REASON_LENGTH_MAX } from '../../spec/limits.ts';
import { ok, type Applied } from '../../spec/reply.ts';
import { parseRunId, runNumberOfShort } from '../../spec/run-id.ts';
import type { CellEvent } from '../../spec/types.ts';
import { findRun, findStoredJob } from '../../state/accessors.ts';
import { requestKeyOf } from '../../state/backlog/backlog.ts';
import type { JobCancel } from '../../state/backlog/kept-keys.ts';
import { clip } from '../../state/mutate.ts';
import { isWanted } from '../../state/requests/duplicates.ts';
import { isQueued, isRunning } from '../../state/scheduling/queued-ahead.ts';
import {
  countOf,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../state/state.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { isDelay } from '../../waits/status.ts';
import { runRules } from '../requests/runs.ts';
import { keepCancelled, needsCancelledRun } from './cancel.ts';
import { dropJob } from './drop.ts';
import { promoteRequest } from './promote.ts';

export function cancelRuns(state: CellState, command: CommandOf<'cancelRuns'>): Applied {
  const { now, idleSince, dropsJobs, reason } = command;
  const events: CellEvent[] = [];
  const cancels = new Map<string, JobCancel>();
  // Only whole IDs count, because a prefix or `latest` can stand for any run.
  for (const id of command.runs.filter((one) => one.includes('-'))) {
    const job = findStoredJob(state, id);
    if (job !== undefined && dropsJobs && !needsCancelledRun(state, job)) {
      const task = job.lane.template.name;
      const newCancel = (): JobCancel => ({
        task,
        reason: clip(reason, REASON_LENGTH_MAX),
        at: state.now,
      });
      keepCancelled(state, job, getOrCreate(cancels, task, newCancel));
      dropJob(state, job, 'cancelled', events);
      continue;
    }
    if (job !== undefined) promoteRequest(state, requestKeyOf(job), events);
    const run = findRun(state, id);
    if (run === undefined || !isWanted(run)) continue;
    // A module that is claimed ahead may have started, which the log learns only later.
    if (idleSince > 0 && (countOf(run, 'claimed') > 0 || hasStarted(run, idleSince))) continue;
    events.push(...runRules.cancel(state, { type: 'cancel', now, run: run.number, reason }).events);
  }
  return { reply: ok, events };
}

function hasStarted({ modules }: RunRecord, since: number): boolean {
  return modules.some(
    (module) => isRunning(module) || (module.startedAt > since && !isDelay(module)),
  );
}

/** Returns the run with a whole ID, if it is not cancelled and no start since a log time is known. */
export function findWaitingRun(state: CellState, id: string, since: number): RunRecord | undefined {
  const run = findRun(state, id);
  return run !== undefined && isWanted(run) && !hasStarted(run, since) ? run : undefined;
}

/** Returns the queued claims that have kept an applied command from cancelling their runs. */
export function sparedClaims(
  state: CellState,
  { runs, idleSince }: CommandOf<'cancelRuns'>,
): ModuleRecord[] {
  return runs.flatMap((id) => findWaitingRun(state, id, idleSince)?.modules.filter(isQueued) ?? []);
}

/** Whether the run or stored job with a whole ID is cancelled, or is cleaning up after its cancel. */
export function isCancelled(state: CellState, id: string): boolean {
  const run = findRun(state, id);
  if (run !== undefined) return isRunFinal(run.phase) ? run.phase === 'cancelled' : !isWanted(run);
  const { short, cell } = parseRunId(id);
  const number = runNumberOfShort(cell as CellId, short);
  if (number === undefined) return false;
  return state.backlog.keptKeys.cancelOf({ cell: cell as CellId, number }, state.now) !== undefined;
}
