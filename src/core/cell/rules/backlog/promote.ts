/** Turns stored jobs into runs. Their acceptance has validated them, so nothing here refuses one. */
import { mutant } from '../../../lib/mutants.ts';
import { guardEffects } from '../partitions/removed-copies.ts';
import { cancelRun } from '../endings/stop-run.ts';
import { expandFirst } from '../finish.ts';
import { settleRequest } from '../requests/duplicates.ts';
import { failIfOverdue } from '../run-deadline.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { LIVE_RUNS_MAX } from '../../spec/limits.ts';
import { ok, rejected, type Applied } from '../../spec/reply.ts';
import type { CellEvent, Command } from '../../spec/types.ts';
import { originsOf, setOrigins } from '../../state/lineage/lineage.ts';
import { findTombstone } from '../../state/lineage/tombstones.ts';
import { dropJob } from './drop.ts';
import { indexRun } from '../../state/requests/duplicates.ts';
import { hasFacts } from '../../state/requests/facts.ts';
import { answeredRun, rememberKey, rememberRunOf } from '../../state/requests/requests.ts';
import { indexLiveRun } from '../../state/scheduling/live-runs.ts';
import { isRunFinal, liveRunCount, type CellState, type RunRecord } from '../../state/state.ts';
import { requestKeyOf } from '../../state/backlog/backlog.ts';
import { runOfJob } from '../../backlog/job-run.ts';
import { isFrom, type StoredJob } from '../../state/backlog/lane.ts';
import { keepKeyOfRecord } from './keep-key.ts';

export const backlogRules = { promote: promoteAll };

/** The commands of clients that change one run, and so need it to be in the state. */
const NAMES_A_RUN: ReadonlySet<Command['type']> = new Set<Command['type']>([
  'answer',
  'cancel',
  'keep',
  'runPause',
]);

/** Ignores the jobs that are no longer stored, because the leader may propose one twice. */
function promoteAll(state: CellState, { jobs }: CommandOf<'promote'>): Applied {
  const events: CellEvent[] = [];
  for (const number of jobs) {
    const job = state.backlog.get(number);
    if (job === undefined) continue;
    if (mutant(state.hooks, 'promoted-job-lost') && jobs.length > 1 && number === jobs.at(-1))
      state.backlog.delete(job, state.appliedIndex);
    promoteRequest(state, requestKeyOf(job), events);
  }
  return { reply: ok, events };
}

/** Applies a command, after promoting the stored job that it names, if any. */
export function applyPromoted(state: CellState, command: Command, apply: () => Applied): Applied {
  const number = state.backlog.size > 0 && 'run' in command ? command.run : undefined;
  const job = typeof number === 'number' ? state.backlog.get(number) : undefined;
  if (job === undefined) return apply();
  if (command.type === 'remove' || command.type === 'rerun')
    return rejected('RUN_LIVE', `run ${runOfJob(state, job).shortId} has not finished yet`);
  if (!NAMES_A_RUN.has(command.type)) return apply();
  if (command.type !== 'cancel' && liveRunCount(state) >= LIVE_RUNS_MAX)
    return rejected(
      'LIMIT_EXCEEDED',
      `this would exceed the limit of ${LIVE_RUNS_MAX} unfinished runs; to hold all jobs of a task, use \`skein queue pause\``,
    );
  const events: CellEvent[] = [];
  promoteRequest(state, requestKeyOf(job), events);
  const applied = apply();
  return { reply: applied.reply, events: [...events, ...applied.events] };
}

/**
 * Promotes all stored jobs with a request key. Duplicates must meet as runs, before one of them has
 * run and been forgotten.
 */
export function promoteRequest(state: CellState, requestKey: string, events: CellEvent[]): void {
  const runs: RunRecord[] = [];
  // The tables of a merge do not visit the records, so their tombstones take effect here.
  for (const job of state.backlog.withKey(requestKey))
    if (findTombstone(state, requestKey, originsOf(state, job.number))?.isConclusive)
      dropJob(state, job, 'removed', events);
    else runs.push(admit(state, job, events));
  for (const run of runs) {
    guardEffects(state, run, events);
    if (run.shared || runs.length > 1 || hasFacts(state, requestKey))
      settleRequest(state, run, events);
    failIfOverdue(state, run, events);
  }
}

/**
 * Whether a job's delay is still running. One that only waits for its turn cannot be replaced.
 * @param wall When the newer job was accepted. Log time may have jumped ahead with a wrong clock.
 */
export function isStillDelayed({ now }: CellState, job: StoredJob, wall = Infinity): boolean {
  if (job.lane.template.isPostponed) return false;
  return job.delayMs > 0 && (now - job.at < job.delayMs || wall < job.dueAt);
}

/** Cancels a stored job for a newer one. It becomes a run first, which says what has happened. */
export function replaceStored(
  state: CellState,
  job: StoredJob,
  reason: string,
  events: CellEvent[],
): void {
  promoteRequest(state, requestKeyOf(job), events);
  const run = state.runs.get(job.number);
  if (run !== undefined && !isRunFinal(run.phase))
    cancelRun(state, run, reason, events, false, 'debounced');
}

function admit(state: CellState, job: StoredJob, events: CellEvent[]): RunRecord {
  const run = runOfJob(state, job);
  const { number, runId, requestKey } = run;
  keepKeyOfRecord(state, job);
  if (!mutant(state.hooks, 'promoted-job-stays')) state.backlog.delete(job, state.appliedIndex);
  if (job.extras?.homes !== undefined) setOrigins(state, number, job.extras.homes);
  state.runs.set(number, run);
  indexRun(state, run);
  indexLiveRun(state, run);
  state.liveModules += run.modules.length;
  if (!state.requests.has(requestKey)) rememberKey(state, requestKey, number);
  else if (answeredRun(state, requestKey) === undefined) rememberRunOf(state, run);
  for (const { imports } of state.lineage.divergedCells.values())
    if (imports !== undefined && isFrom(job.lane, imports.sources)) imports.runs.add(number);
  events.push({ type: 'runSubmitted', run: number, runId, at: state.now, wasStored: true });
  expandFirst(state, run, events);
  return run;
}
