/**
 * Prepares a state that lacks its latest entries, after a restore or a log recovery. Those entries
 * may have recorded effects, so only a user can decide whether they may happen again.
 */
import type { TriggerHold } from '../../records/automation/trigger.ts';
import { apply } from './cell.ts';
import { specOf } from './state/accessors.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from './state/state.ts';
import { hasEffects, holdTrigger } from '../../features/triggers/core/holds.ts';
import { triggerValueOf } from './occasions/rows.ts';
import { decodeStoredRun } from './occasions/stored-run.ts';
import { taskRunOf } from './backlog/job-run.ts';
import { dropJob } from './rules/backlog/drop.ts';
import { taskOfJob } from './state/scheduling/task-queues.ts';
import { originsOf } from './state/lineage/lineage.ts';
import { runsOnOneSide } from './state/lineage/triggered-work.ts';
import { supports } from './spec/level.ts';

const reasons: Readonly<Record<TriggerHold['cause'], string>> = {
  restore: 'restored from a backup: its effectful modules may have run since',
  recovery: 'recovered from a damaged log: effectful modules of it may have been executed',
};

const REHEARSAL_REASON = 'restored for a rehearsal: the real cluster continues this run';

export interface HeldEffects {
  /** The short IDs of the runs that were paused. */
  readonly runs: readonly string[];
  /** The names of the effectful triggers whose runs for earlier times and files start paused. */
  readonly triggers: readonly string[];
  /** The names of the effectful webhooks. They cannot be held, because a redelivery looks new. */
  readonly webhooks: readonly string[];
  /** The names of the tasks whose queues were paused, if any. */
  readonly tasks?: readonly string[];
}

/**
 * Changes `state` in place. The caller must be its only member. As in a partition, the unmarked
 * modules of triggers and jobs count as effectful.
 * @param now Wall-clock time in ms.
 * @param isRehearsal Leaves out the unmarked modules. A rehearsal stops their runs anyway, and a
 * paused task would also hold the jobs that the user starts in it.
 */
export function holdEffects(
  state: CellState,
  cause: TriggerHold['cause'],
  now: number,
  isRehearsal = false,
): HeldEffects {
  const includesUnmarked = supports(state.level, 'triggeredWorkRunsOnce') && !isRehearsal;
  const reason = reasons[cause];
  const triggers = new Set<string>();
  const webhooks = new Set<string>();
  for (const [name, rows] of state.tables.triggers.rows)
    for (const { id, versions } of rows) {
      const { on, spec } = triggerValueOf(versions[0]);
      const isEffectful = (): boolean => hasEffects(decodeStoredRun(spec), includesUnmarked);
      if (on.webhook !== undefined && isEffectful()) webhooks.add(name);
      // Any commit of a repository may have effects.
      if (on.repository !== undefined) triggers.add(name);
      if (on.repository?.webhookSecret) webhooks.add(name);
      if (on.schedule.length === 0 && (on.files ?? on.repository) === undefined) continue;
      // A trigger without effects gets a hold too, because a lost edit may be made again.
      holdTrigger(state, id, { until: now, cause, ...(includesUnmarked && { includesUnmarked }) });
      if (isEffectful()) triggers.add(name);
    }
  // The jobs that the log has lost must not count as gone.
  if (cause === 'recovery') state.backlog.seen.clear();
  // Even a module that was still waiting may have run since.
  const mayRepeat = (module: ModuleRecord): boolean =>
    !isFinal(module.phase) &&
    (specOf(module).effectful || (includesUnmarked && runsOnOneSide(state, module)));
  const { jobs = [], runs = [] } = Object.groupBy(
    [...state.runs.values()].filter(({ modules }) => modules.some(mayRepeat)),
    (run) => (isHeldWithTask(run) ? 'jobs' : 'runs'),
  );
  const stored = Array.from(state.backlog.lanes.values(), ({ template }) => template).filter(
    (template) => hasEffects(taskRunOf(template), includesUnmarked),
  );
  const names = [...stored.map(({ name }) => name), ...jobs.map((job) => taskOfJob(job)!)];
  const tasks = [...new Set(names)].sort();
  for (const task of tasks)
    apply(state, state.appliedIndex + 1, { type: 'taskPause', now, task, on: true, reason });
  return {
    runs: pauseRuns(state, runs, reason, now),
    triggers: [...triggers].sort(),
    webhooks: [...webhooks].sort(),
    ...(tasks.length > 0 && { tasks }),
  };
}

/**
 * Whether the pause of its task holds a run, so that one command continues all such jobs. An effectful
 * job that has begun is paused singly. Other jobs are claimed ahead in numbers, so a claim says little.
 */
function isHeldWithTask(run: RunRecord): boolean {
  const hasBegun = run.modules.some(({ fence, acceptedFence }) => fence + acceptedFence !== 0);
  return taskOfJob(run) !== undefined && !(hasBegun && hasEffects(run.spec, false));
}

/**
 * Lets the stored jobs keep their IDs when a recovered log becomes a new cell. The cluster that it
 * has left then knows which of them it has run since.
 */
export function keepJobOrigins(state: CellState): void {
  const { backlog } = state;
  backlog.share();
  for (const job of Array.from(backlog.jobs.from()))
    if (job.extras?.homes === undefined) backlog.setHomes(job, originsOf(state, job.number));
}

/**
 * Keeps every unfinished run from continuing in a rehearsal. A pause does not suffice for a run with
 * conditions, because a cancel or a missing file lifts it and starts the clean-up. Stored jobs
 * are dropped, because a job that the user starts would wait behind them for ever.
 * @returns The number of dropped jobs.
 */
export function stopForRehearsal(state: CellState, now: number): number {
  const reason = REHEARSAL_REASON;
  const jobs = Array.from(state.backlog.jobs.from());
  for (const job of jobs) dropJob(state, job, 'cancelled', []);
  const conditional = [...state.runs.values()].filter(({ flow }) => flow !== null);
  // The second cancel stops the clean-up that the first one starts.
  for (const { number: run } of [...conditional, ...conditional])
    apply(state, state.appliedIndex + 1, { type: 'cancel', now, run, reason });
  pauseRuns(state, [...state.runs.values()], reason, now);
  return jobs.length;
}

/** Pauses those of the runs that are neither finished nor paused, and returns their short IDs. */
export function pauseRuns(
  state: CellState,
  runs: readonly RunRecord[],
  reason: string,
  now: number,
): string[] {
  const open = runs.filter(({ phase, paused }) => !isRunFinal(phase) && paused === null);
  for (const { number: run } of open)
    apply(state, state.appliedIndex + 1, { type: 'runPause', now, run, on: true, reason });
  return open.map(({ shortId }) => shortId);
}
