/**
 * Builds the queue summary on demand: what is paused, what is waiting, and which modules hold which
 * limits.
 */
import { hasOwnPriorities, priorityOf } from '../../../core/plan/explain/competition.ts';
import { groupReason, holderText } from '../../../core/plan/explain/reasons.ts';
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { titleField } from '../../../core/cell/state/names/item-names.ts';
import { runPolicy, isOwnKey } from '../../../core/cell/spec/policy.ts';
import { holdersOf, limitsOf } from '../../../core/cell/state/scheduling/permits.ts';
import { MILLI, totalMilliCpu } from '../../../core/cell/spec/matching.ts';
import {
  countOf,
  isRunFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type Permit,
} from '../../../core/cell/state/state.ts';
import type { LimitView, PausedRun, PriorityView, QueueView, WaitingRun } from '../../api.ts';
import {
  LIMIT_HOLDERS_SHOWN_MAX,
  LIMITS_SHOWN_MAX,
  RUNS_IN_QUEUE_SHOWN_MAX,
  USERS_SHOWN_MAX,
} from '../../limits.ts';
import { nodeName, shownCount } from './views.ts';
import { runWaitText } from '../../../core/plan/explain/waits.ts';
import { aheadOf } from '../../../core/cell/state/scheduling/groups.ts';
import { publicIdOf } from '../../../core/cell/state/lineage/lineage.ts';
import { queuedBehind } from '../../../core/cell/state/trigger-runs.ts';
import { parseRunId } from '../../../core/cell/spec/run-id.ts';
import {
  elapsesAt,
  isDelayed,
  openWaitsOf,
  timesOutAt,
  waitOf,
} from '../../../core/cell/waits/status.ts';
import { describeUser } from '../../../core/cell/state/users/user.ts';
import { isQueued, startedUse } from '../../../core/cell/state/scheduling/queued-ahead.ts';
import { commandField } from '../../../core/cell/state/names/exec-names.ts';
import { hasPausedTask } from '../../../core/cell/state/scheduling/task-queues.ts';
import { firstRunsOf, jobSamples, type Counted } from '../../../core/cell/job-views/samples.ts';

/**
 * Returns the queue summary.
 * @param now The current log time in milliseconds.
 * @param wall The same by the wall clock.
 */
export function queueView(state: CellState, now: number, wall = now): QueueView {
  const runs = [...state.runs.values()].filter((run) => !isRunFinal(run.phase));
  const stored = jobSamples(state, { now, wall });
  const all: Counted[] = [...runs.map((run) => ({ run, count: 1 })), ...stored];
  // The modules of a delayed job wait for its time, and not for other modules.
  const { delayedJobs = [], others = [] } = Object.groupBy(all, ({ run }) =>
    isDelayed(run) ? 'delayedJobs' : 'others',
  );
  const total = (phase: 'waiting' | 'ready' | 'claimed'): number =>
    sumOf(others, (run) => shownCount(run, phase));
  const retained = (phase: 'succeeded' | 'failed'): number =>
    [...state.runs.values()].reduce((sum, run) => sum + shownCount(run, phase), 0);
  const pausedRuns = runs.filter((run) => run.paused !== null);
  const isWaiting = (run: RunRecord): boolean =>
    openWaitsOf(run).length > 0 || groupReason(state, run).length > 0;
  const waitingRuns = runs.filter(isWaiting);
  const waitingJobs = stored.filter(({ run }) => isWaiting(run));
  const listed = waitingRuns.slice(0, RUNS_IN_QUEUE_SHOWN_MAX);
  for (const sample of waitingJobs)
    listed.push(...firstRunsOf(state, sample, RUNS_IN_QUEUE_SHOWN_MAX - listed.length));
  return {
    paused: state.queuePaused,
    runs: sumOf(all),
    ...(delayedJobs.length > 0 && { delayedJobs: sumOf(delayedJobs) }),
    pausedRunsCount: pausedRuns.length,
    pausedRuns: pausedRuns
      .slice(0, RUNS_IN_QUEUE_SHOWN_MAX)
      .map(({ runId, shortId, spec, paused }): PausedRun => ({
        runId,
        shortId,
        name: spec.name,
        ...commandField(spec),
        paused: paused!,
      })),
    waitingRunsCount: waitingRuns.length + sumOf(waitingJobs),
    waitingRuns: listed.map((run) => waitingRun(state, run)),
    modules: {
      waiting: total('waiting'),
      ready: total('ready'),
      claimed: total('claimed'),
      delayed: delayed(runs, Math.max(now, state.now)),
      completed: retained('succeeded'),
      failed: retained('failed'),
    },
    priorities: priorities(others),
    // A task that is paused on purpose must not raise the alert for a slow queue.
    oldest: oldestReady(all.map(({ run }) => run).filter((run) => !hasPausedTask(state, run))),
    slots: slots(state),
    ...limits(state, Math.max(now, state.now)),
    ...users(state, all),
  };
}

function sumOf(runs: readonly Counted[], valueOf: (run: RunRecord) => number = () => 1): number {
  return runs.reduce((sum, { run, count }) => sum + count * valueOf(run), 0);
}

function users(state: CellState, runs: readonly Counted[]): Pick<QueueView, 'users'> {
  const byUser = Map.groupBy(runs, ({ run }) => run.user);
  if (byUser.size < 2 && !runs[0]?.run.slotsMax) return {};
  const all = Array.from(byUser, ([user, own]) => {
    const first = own[0]!.run;
    return {
      ...describeUser(first),
      runs: sumOf(own),
      ready: sumOf(own, (run) => shownCount(run, 'ready')),
      slots: (state.milliCpuByUser.get(user) ?? 0) / MILLI,
      ...(first.slotsMax > 0 && { slotsMax: first.slotsMax }),
    };
  });
  return { users: all.sort((a, b) => b.slots - a.slots).slice(0, USERS_SHOWN_MAX) };
}

function waitingRun(state: CellState, run: RunRecord): WaitingRun {
  const { runId, shortId, spec } = run;
  const waits = groupReason(state, run)[0]?.text ?? runWaitText(run);
  return { runId, shortId, name: spec.name, waits, ...waitingCause(state, run) };
}

function waitingCause(state: CellState, run: RunRecord): Pick<WaitingRun, 'behind' | 'wait'> {
  if (state.held.has(run.number)) return {};
  const { trigger, concurrency } = run.spec;
  const earlier = queuedBehind(state, run);
  if (earlier !== undefined)
    return { behind: { shortId: earlier.shortId, kind: 'trigger', name: trigger!.name } };
  const ahead = aheadOf(state, run);
  if (ahead !== undefined) {
    const shortId = parseRunId(publicIdOf(state, ahead.run)).short;
    return { behind: { shortId, kind: 'group', name: concurrency?.group ?? '' } };
  }
  const open = openWaitsOf(run);
  const module = open[0]!;
  const { kind, event, message } = waitOf(module)!;
  const [elapses, expires] = [elapsesAt(module), timesOutAt(module)];
  return {
    wait: {
      module: moduleName(module),
      kind,
      event,
      message,
      elapsesAt: kind === 'duration' ? elapses : 0,
      expiresAt: expires < elapses ? expires : 0,
      count: open.length,
    },
  };
}

function delayed(runs: readonly RunRecord[], now: number): number {
  let count = 0;
  for (const run of runs) {
    if (countOf(run, 'ready') === 0) continue;
    for (const { phase, notBefore } of run.modules)
      if (phase === 'ready' && notBefore > now) count++;
  }
  return count;
}

function priorities(runs: readonly Counted[]): PriorityView[] {
  const rows = new Map<
    number,
    { priority: number; waiting: number; ready: number; claimed: number }
  >();
  const add = (priority: number, phase: 'waiting' | 'ready' | 'claimed', count: number): void => {
    if (count === 0) return;
    const row = rows.get(priority) ?? { priority, waiting: 0, ready: 0, claimed: 0 };
    rows.set(priority, row);
    row[phase] += count;
  };
  for (const { run, count } of runs) {
    if (!hasOwnPriorities(run.spec))
      for (const phase of ['waiting', 'ready', 'claimed'] as const)
        add(runPolicy(run.spec).priority, phase, count * shownCount(run, phase));
    else
      for (const module of run.modules)
        if (module.phase === 'waiting' || module.phase === 'ready' || module.phase === 'claimed')
          add(
            priorityOf(run.spec, specOf(module)),
            isQueued(module) ? 'ready' : module.phase,
            count,
          );
  }
  return [...rows.values()].sort((a, b) => b.priority - a.priority);
}

/**
 * Finds the module that has been ready longest. A run is skipped if it was submitted after the best
 * candidate so far became ready, since it cannot contain an older one.
 */
function oldestReady(runs: readonly RunRecord[]): QueueView['oldest'] {
  let oldest: { readonly module: ModuleRecord; readonly since: number } | undefined;
  for (const run of runs) {
    if (countOf(run, 'ready') === 0 || (oldest !== undefined && run.submittedAt >= oldest.since))
      continue;
    // The items of a list are consecutive, and have the same dependencies.
    let template = -1;
    let unblockedAt = 0;
    for (const module of run.modules) {
      if (module.phase !== 'ready') continue;
      if (module.template !== template) unblockedAt = unblockedSince(module);
      template = module.template;
      const since = Math.max(unblockedAt, module.notBefore);
      if (oldest === undefined || since < oldest.since) oldest = { module, since };
    }
  }
  if (oldest === undefined) return null;
  const { run } = oldest.module;
  return {
    runId: run.runId,
    shortId: run.shortId,
    module: moduleName(oldest.module),
    ...titleField(oldest.module),
    since: oldest.since,
  };
}

/** Returns the later of the submission of a module's run and the end of its last dependency. */
function unblockedSince(module: ModuleRecord): number {
  const { run } = module;
  return specOf(module).needs.reduce(
    (latest, need) => Math.max(latest, run.modules[need]!.finishedAt),
    run.submittedAt,
  );
}

function slots(state: CellState): QueueView['slots'] {
  let [total, used] = [0, 0];
  for (const session of state.sessions.values()) {
    const { milliCpu } = startedUse(session);
    used += milliCpu;
    total += state.drained.has(session.nodeId) ? milliCpu : totalMilliCpu(session.capabilities);
  }
  return { total: total / MILLI, used: used / MILLI, free: (total - used) / MILLI };
}

function limits(state: CellState, now: number): Pick<QueueView, 'limits' | 'limitsCount'> {
  const keys = [...state.permits.keys()].filter((key) => !isOwnKey(key)).sort();
  return {
    limitsCount: keys.length,
    limits: keys.slice(0, LIMITS_SHOWN_MAX).map((key) => limitView(state, key, now)),
  };
}

function limitView(state: CellState, key: string, now: number): LimitView {
  const seats = holdersOf(state, key);
  // The modules that hold this limit may declare different maximums, so show the largest.
  const max = seats.reduce((widest, { run, module }) => {
    const record = moduleAt(state, run, module);
    return Math.max(
      widest,
      (record && limitsOf(record).find((limit) => limit.key === key)?.max) ?? 0,
    );
  }, 0);
  return {
    key,
    max,
    held: seats.length,
    holders: seats.slice(0, LIMIT_HOLDERS_SHOWN_MAX).map((seat) => holder(state, seat, now)),
  };
}

function holder(state: CellState, seat: Permit, now: number): LimitView['holders'][number] {
  const record = moduleAt(state, seat.run, seat.module);
  return {
    runId: record?.run.runId ?? '',
    module: record === undefined ? '' : moduleName(record),
    node: nodeName(state, state.sessions.get(seat.session)?.nodeId ?? ''),
    text: holderText(state, seat, now),
    ...(record && titleField(record)),
    ...(record?.phase === 'claimed' && record.fence === seat.fence && { since: record.startedAt }),
  };
}
