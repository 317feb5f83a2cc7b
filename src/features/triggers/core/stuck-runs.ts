/** Recognises the unfinished runs that keep a trigger from doing its work. */
import {
  BLOCKED_AFTER_TIMES,
  LIVE_RUNS_PER_TRIGGER_MAX,
} from '../../../records/automation/trigger-limits.ts';
import type { Occasion, TriggerSettings } from '../../../records/automation/trigger.ts';
import { liveClaims, moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { isOnHold, isQueued, refOf, fillsTrigger } from '../../../core/cell/state/trigger-runs.ts';
import { isApproval, openWaitsOf, dueAt } from '../../../core/cell/waits/status.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import {
  hasPausedTask,
  pauseOfTask,
  queueNameOf,
} from '../../../core/cell/state/scheduling/task-queues.ts';

/** Time for which a pause, an approval or a slow run may hold up a trigger. @limit triggers */
export const HOLD_UP_MS_MAX = 3_600_000;
/** Age at which a run that is idle, has no time limit, or that any other waits for, counts as stuck. @limit triggers */
export const STUCK_RUN_AGE_MS = 24 * 3_600_000;

export interface RunsOfTrigger {
  readonly on: TriggerSettings;
  readonly history: readonly Occasion[];
  /** The unfinished runs, oldest first. Those of a backfill are left out. */
  readonly runs: readonly RunRecord[];
}

/**
 * Says why the runs of a trigger make no progress, or returns undefined.
 * @param now The time on the log's clock.
 */
export function whyStuck(
  state: CellState,
  trigger: RunsOfTrigger,
  now: number,
): string | undefined {
  const held = trigger.runs.find((run) => isOnHold(state, run));
  if (held !== undefined && now - held.submittedAt >= HOLD_UP_MS_MAX)
    return `run ${held.shortId} has been paused since a restore; cancel it, or run \`skein runs resume ${held.shortId}\``;
  const runs = trigger.runs.filter((run) => !isOnHold(state, run));
  const [first] = runs;
  if (first === undefined) return undefined;
  if (state.queuePaused !== null)
    return now - state.queuePaused.at >= HOLD_UP_MS_MAX && runs.some(isIdle)
      ? 'its runs wait, because the queue has been paused for over an hour; run `skein queue resume`'
      : undefined;
  if (hasPausedTask(state, first)) return whyPaused(state, queueNameOf(first.spec), runs, now);
  return (
    whyHeldUp({ ...trigger, runs }, first, now) ?? whyIdle(first, now) ?? whyEndless(runs, now)
  );
}

function whyPaused(
  state: CellState,
  task: string,
  runs: readonly RunRecord[],
  now: number,
): string | undefined {
  if (now - pauseOfTask(state, task)!.at < HOLD_UP_MS_MAX || !runs.some(isIdle)) return undefined;
  return `its jobs wait, because the task has been paused for over an hour; run \`skein queue resume ${shellQuote(task)}\``;
}

/** Says why later times, deliveries or files wait for the oldest run, or are skipped for it. */
function whyHeldUp(
  { on, history, runs }: RunsOfTrigger,
  first: RunRecord,
  now: number,
): string | undefined {
  const ageMs = now - (first.startedAt || first.submittedAt);
  if (ageMs < HOLD_UP_MS_MAX) return undefined;
  const queued = runs
    .slice(1)
    .filter((run) => isQueued(run) && run.startedAt === 0 && refOf(run) === refOf(first));
  const hasSkipped = history.some(
    ({ outcome, run }) => outcome === 'overlap' && run === first.runId,
  );
  const isFull = runs.filter((run) => fillsTrigger(run)).length >= LIVE_RUNS_PER_TRIGGER_MAX;
  // Files are not skipped. They stay in their directory, where the cluster does not see them.
  const holdsFiles = on.files !== undefined && (on.overlap === 'skip' || isFull);
  if (queued.length === 0 && !hasSkipped && !holdsFiles) return undefined;
  const { shortId } = first;
  const approval = openWaitsOf(first).find(isApproval);
  if (approval !== undefined)
    return `later runs cannot start while run ${shortId} waits for approval; run \`skein runs approve ${shortId} ${shellQuote(moduleName(approval))}\`, or reject it`;
  if (first.paused !== null)
    return `later runs cannot start while run ${shortId} is paused; run \`skein runs resume ${shortId}\``;
  const times = queued.filter(({ spec }) => spec.trigger!.kind === 'schedule').length;
  return times >= BLOCKED_AFTER_TIMES || ageMs >= STUCK_RUN_AGE_MS
    ? `later runs cannot start until run ${shortId} has finished; see \`skein runs view ${shortId}\``
    : undefined;
}

/** A run that a user has paused, or that is at a `wait` module, is idle on purpose. */
function whyIdle(run: RunRecord, now: number): string | undefined {
  if (now - Math.max(run.submittedAt, dueAt(run)) < STUCK_RUN_AGE_MS || !isIdle(run))
    return undefined;
  if (run.paused !== null || openWaitsOf(run).length > 0) return undefined;
  return `run ${run.shortId} is over a day old, and none of its modules is running; see \`skein runs view ${run.shortId}\``;
}

/** Nothing ends a module that hangs without a timeout, and with `overlap: allow` nothing waits for it. */
function whyEndless(runs: readonly RunRecord[], now: number): string | undefined {
  const run = runs.find(
    (one) =>
      one.startedAt !== 0 &&
      now - Math.max(one.startedAt, dueAt(one)) >= STUCK_RUN_AGE_MS &&
      one.spec.deadlineMs === undefined &&
      one.modules.some((module) => module.phase === 'claimed' && specOf(module).timeoutMs === 0),
  );
  if (run === undefined) return undefined;
  return `run ${run.shortId} has been running for over a day without a time limit; see \`skein runs view ${run.shortId}\`, and set a \`timeout\` or a \`deadline\` if it may take that long`;
}

function isIdle(run: RunRecord): boolean {
  return liveClaims(run) === 0;
}
