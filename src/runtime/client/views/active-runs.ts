/** Lists the runs that are running, and groups those that wait by their reason. */
import { findRun } from '../../../core/cell/state/accessors.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { Explainer, type ExplainInit } from '../../../core/plan/explain/explain.ts';
import { runActivity, type RunWait } from '../../../core/plan/explain/run-wait.ts';
import type { ActiveRuns, RunSummary, WaitingGroup } from '../../api.ts';
import { leaderless } from './explanations.ts';
import { runSummary } from './views.ts';

/** Unless the caller names the runs, each list of runs and the list of reasons end after this many. */
const LISTED_MAX = 5;

interface Group {
  readonly wait: RunWait;
  readonly runs: RunRecord[];
}

/**
 * Examines every unfinished run, so that a long queue cannot hide a blocked one.
 * @param wanted The IDs of the only runs to examine. If it is empty, all are examined.
 */
export function* activeRuns(
  state: CellState,
  wanted: readonly string[],
  known: ExplainInit,
  slice: Slice,
): Generator<undefined, ActiveRuns> {
  const explainer = new Explainer(state, known);
  const now = Math.max(known.now ?? 0, state.now);
  const runs = new Set(
    wanted.length === 0 ? state.runs.values() : wanted.flatMap((id) => findRun(state, id) ?? []),
  );
  const running: RunRecord[] = [];
  const groups = new Map<string, Group>();
  let waitingCount = 0;
  for (const run of runs) {
    if (isRunFinal(run.phase)) continue;
    const { isRunning, wait } = yield* runActivity(state, run, explainer, now, slice);
    if (isRunning) running.push(run);
    if (wait === undefined) continue;
    waitingCount += 1;
    getOrCreate(groups, `${wait.blocked} ${wait.text}`, () => ({ wait, runs: [] })).runs.push(run);
  }

  const listedMax = wanted.length || LISTED_MAX;
  function* summaries(all: readonly RunRecord[]): Generator<undefined, RunSummary[]> {
    const listed: RunSummary[] = [];
    for (const run of all.slice(0, listedMax)) {
      listed.push(runSummary(state, run));
      if (slice.spent(run.modules.length)) yield undefined;
    }
    return listed;
  }
  const waiting: WaitingGroup[] = [];
  for (const group of [...groups.values()].sort(byUrgency).slice(0, listedMax))
    waiting.push({ ...group.wait, count: group.runs.length, runs: yield* summaries(group.runs) });
  return {
    runningCount: running.length,
    running: yield* summaries(running),
    waitingCount,
    waiting,
    drained: drainedNames(state),
  };
}

/** Puts blocked runs first, then those that wait for a person, and then the largest groups. */
function byUrgency(a: Group, b: Group): number {
  return urgencyOf(b.wait) - urgencyOf(a.wait) || b.runs.length - a.runs.length;
}

function urgencyOf({ blocked, code }: RunWait): number {
  if (blocked) return 2;
  return code === 'wait' || code === 'queue-paused' || code === 'run-paused' ? 1 : 0;
}

function drainedNames({ sessions, drained }: CellState): string[] {
  return [...sessions.values()]
    .filter(({ nodeId }) => drained.has(nodeId))
    .map(({ name }) => name)
    .sort();
}

/** Without a leader nothing starts, whatever this node's last known state says about the nodes. */
export function waitingForLeader(active: ActiveRuns): ActiveRuns {
  if (active.waitingCount === 0) return active;
  const group: WaitingGroup = {
    ...leaderless,
    advice: 'See which nodes are missing: skein node list',
    blocked: true,
    count: active.waitingCount,
    runs: active.waiting.flatMap(({ runs }) => runs),
  };
  return { ...active, waiting: [group] };
}
