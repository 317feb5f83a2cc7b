/** Lists the runs that are running, and groups those that wait by their reason. */
import { findRunOrJob } from '../../../core/cell/job-views/view.ts';
import { jobSamples } from '../../../core/cell/job-views/samples.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { Explainer, type ExplainInit } from '../../../core/plan/explain/explain.ts';
import { runActivity, type RunWait } from '../../../core/plan/explain/run-wait.ts';
import type { ActiveRuns, RunSummary, WaitingGroup } from '../../api.ts';
import { leaderless } from './explanations.ts';
import { runSummary } from './views.ts';
import { delayedUntil, stateOfRun } from './run-state.ts';
import { taskOfJob } from '../../../core/cell/state/scheduling/task-queues.ts';

/** Unless the caller names the runs, each list of runs and the list of reasons end after this many. */
const LISTED_MAX = 5;

interface Group {
  wait: RunWait;
  readonly runs: RunRecord[];
  /** It exceeds the length of `runs` if one of them stands for the stored jobs of a lane. */
  count: number;
  /** Set for the delayed jobs of one task. It is when the first of `runs`, the earliest, is due. */
  dueAt?: number;
}

/**
 * Examines every unfinished run, so that a long queue cannot hide a blocked one.
 * @param wanted The IDs of the only runs to examine. If it is empty, all are examined.
 */
export function* activeRuns(
  state: CellState,
  wanted: readonly string[],
  known: ExplainInit & { readonly wall?: number },
  slice: Slice,
): Generator<undefined, ActiveRuns> {
  const explainer = new Explainer(state, known);
  const now = Math.max(known.now ?? 0, state.now);
  const stored = wanted.length === 0 ? jobSamples(state, { now, wall: known.wall ?? now }) : [];
  const weights = new Map(stored.map(({ run, count }) => [run, count]));
  const named = wanted.flatMap((id) => findRunOrJob(state, id) ?? []);
  const runs =
    wanted.length === 0
      ? [...state.runs.values(), ...weights.keys()]
      : new Map(named.map((run) => [run.number, run])).values();
  const running: RunRecord[] = [];
  const groups = new Map<string, Group>();
  let waitingCount = 0;
  for (const run of runs) {
    if (isRunFinal(run.phase)) continue;
    const { isRunning, wait } = yield* runActivity(state, run, explainer, now, slice);
    if (isRunning) running.push(run);
    if (wait === undefined) continue;
    const count = weights.get(run) ?? 1;
    waitingCount += count;
    // A caller that names runs shows each of them with its own time.
    const add =
      wanted.length === 0 && isDelayedJob(state, run, wait, now) ? addDelayed : addWaiting;
    add(groups, run, wait).count += count;
  }

  const listedMax = wanted.length || LISTED_MAX;
  function* summaries(all: readonly RunRecord[]): Generator<undefined, RunSummary[]> {
    const listed: RunSummary[] = [];
    for (const run of all.slice(0, listedMax)) {
      listed.push(runSummary(state, run, now));
      if (slice.spent(run.modules.length)) yield undefined;
    }
    return listed;
  }
  const waiting: WaitingGroup[] = [];
  for (const group of [...groups.values()].sort(byUrgency).slice(0, listedMax))
    waiting.push({
      ...group.wait,
      text: textOf(group),
      count: group.count,
      runs: yield* summaries(group.runs),
    });
  return {
    runningCount: running.length,
    running: yield* summaries(running),
    waitingCount,
    waiting,
    drained: drainedNames(state),
  };
}

function isDelayedJob(
  state: CellState,
  run: RunRecord,
  { code, blocked }: RunWait,
  now: number,
): boolean {
  const isTimed = !blocked && (code === 'wait' || code === 'retry');
  return isTimed && stateOfRun(state, run, now) === 'delayed';
}

function addWaiting(groups: Map<string, Group>, run: RunRecord, wait: RunWait): Group {
  const key = `${wait.blocked} ${wait.text}`;
  const group = getOrCreate(groups, key, (): Group => ({ wait, runs: [], count: 0 }));
  group.runs.push(run);
  return group;
}

/** Groups delayed jobs by their task, because their times would make one group of each. */
function addDelayed(groups: Map<string, Group>, run: RunRecord, wait: RunWait): Group {
  const key = `delayed ${wait.code} ${taskOfJob(run)}`;
  const group = getOrCreate(groups, key, (): Group => ({ wait, runs: [], count: 0 }));
  const dueAt = delayedUntil(run);
  const { runs } = group;
  runs.push(run);
  if (dueAt >= (group.dueAt ?? Infinity)) return group;
  [runs[0], runs[runs.length - 1]] = [run, runs[0]!];
  group.wait = wait;
  group.dueAt = dueAt;
  return group;
}

function textOf({ wait: { code, text }, count, dueAt }: Group): string {
  if (dueAt === undefined || count === 1) return text;
  return code === 'retry' ? `waiting to retry; the earliest: ${text}` : `${text} or later`;
}

/** Puts blocked runs first, then those that wait for a person, and then the largest groups. */
function byUrgency(a: Group, b: Group): number {
  return urgencyOf(b) - urgencyOf(a) || b.count - a.count;
}

function urgencyOf({ wait: { blocked, code }, dueAt }: Group): number {
  if (blocked) return 2;
  const isPaused = code === 'queue-paused' || code === 'task-paused' || code === 'run-paused';
  return isPaused || (code === 'wait' && dueAt === undefined) ? 1 : 0;
}

function drainedNames({ sessions, drained }: CellState): string[] {
  return [...sessions.values()]
    .filter(({ nodeId }) => drained.has(nodeId))
    .map(({ name }) => name)
    .sort();
}

/** Without a leader no run advances, whatever this node's last known state says about it. */
export function waitingForLeader(active: ActiveRuns): ActiveRuns {
  const waiting = active.waiting.flatMap(({ runs }) => runs);
  // A run that is partly blocked is in both lists.
  const running = active.running.filter((run) => waiting.every(({ runId }) => runId !== run.runId));
  const count =
    active.waitingCount + active.runningCount - (active.running.length - running.length);
  if (count === 0) return active;
  const group: WaitingGroup = {
    ...leaderless,
    advice: 'See which nodes are missing: skein node list',
    blocked: true,
    count,
    runs: [...running, ...waiting],
  };
  return { ...active, runningCount: 0, running: [], waitingCount: count, waiting: [group] };
}
