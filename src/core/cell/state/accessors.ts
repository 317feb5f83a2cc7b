/** Read-only helpers for views, the planner and the leader's timers. */
import type { CellId, Fence, NodeId, RunNumber, SessionId } from '../../lib/ids.ts';
import { namesOf, numberOf, publicIdOf } from './lineage/lineage.ts';
import {
  completionsOf,
  mayBeShortId,
  parseRunId,
  runNumberOfShort,
  runNumbersOfPrefix,
} from '../spec/run-id.ts';
import {
  countOf,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type SessionRecord,
  type RunLabel,
} from './state.ts';
import type { ModuleSpec } from '../spec/types.ts';
import { WORKER_SESSION } from '../../lib/worker-ids.ts';
import type { StoredJob } from './backlog/lane.ts';

/** Yields the live and finished runs, newest first. */
export function* runsNewestFirst(state: CellState): Generator<RunRecord> {
  const numbers = [...state.runs.keys()];
  if (state.backlog.isUsed) numbers.sort((a, b) => a - b);
  for (let i = numbers.length - 1; i >= 0; i--) yield state.runs.get(numbers[i]!)!;
}

/** Returns the unfinished runs that have a label, oldest first. */
export function liveRunsWith({ liveByLabel, runs }: CellState, label: RunLabel): RunRecord[] {
  const numbers = [...(liveByLabel.get(label) ?? [])].sort((a, b) => a - b);
  return numbers.map((number) => runs.get(number)!);
}

/**
 * The alias for the most recently submitted run. It cannot be a prefix of an id, because ids never
 * contain the letter l.
 */
const LATEST = 'latest';

export function isLatest(text: string): boolean {
  return text.trim().toLowerCase() === LATEST;
}

/**
 * Looks up a run.
 * @param text A full run id, its short part, a prefix of either, or `latest`.
 * @returns undefined if no run matches, or several do.
 */
export function findRun(state: CellState, text: string): RunRecord | undefined {
  if (isLatest(text)) return runsNewestFirst(state).next().value ?? undefined;
  const { short, cell } = parseRunId(text.trim().toLowerCase());
  if (short === '') return undefined;
  const [exact, another] = wholeIds(state, short, cell);
  if (exact !== undefined || text.includes('-')) return another === undefined ? exact : undefined;
  let found: RunRecord | undefined;
  for (const run of state.runs.values()) {
    if (!run.shortId.startsWith(short)) continue;
    if (found !== undefined) return undefined;
    found = run;
  }
  return found;
}

/**
 * Returns the runs with exactly this short id. Short ids are unique per cell, so several runs can
 * match only if they were submitted to different cells.
 */
function wholeIds(state: CellState, short: string, cell: string): RunRecord[] {
  return numbersOfId(state, short, cell).flatMap((number) => state.runs.get(number) ?? []);
}

/** Looks up a stored job by its full ID or the short part of it, unless that also names a run. */
export function findStoredJob(state: CellState, text: string): StoredJob | undefined {
  if (state.backlog.size === 0) return undefined;
  const { short, cell } = parseRunId(text.trim().toLowerCase());
  const numbers = numbersOfId(state, short, cell);
  const [job, another] = numbers.flatMap((number) => state.backlog.get(number) ?? []);
  return another !== undefined || numbers.some((one) => state.runs.has(one)) ? undefined : job;
}

/** Returns some of the stored jobs whose IDs begin with a text, by the cheaper of two searches. */
export function storedJobsWithPrefix(
  state: CellState,
  text: string,
  countMax: number,
): StoredJob[] {
  const { backlog } = state;
  const { short, cell } = parseRunId(text);
  if (backlog.size === 0 || !mayBeShortId(short)) return [];
  const found = new Set<StoredJob>();
  const add = (job: StoredJob | undefined): boolean => {
    if (job !== undefined && publicIdOf(state, job.number).startsWith(text)) found.add(job);
    return found.size === countMax;
  };
  const highest = backlog.jobs.last!.number;
  if (cell !== '') add(findStoredJob(state, text));
  else if (completionsOf(short, highest) * (1 + state.lineage.former.length) > backlog.size) {
    for (const job of backlog.jobs.from()) if (add(job)) break;
  } else {
    for (const name of [state.cellId as CellId, ...state.lineage.former.map(({ id }) => id)])
      for (const number of runNumbersOfPrefix(name, short, highest))
        if (add(backlog.get(number))) return [...found];
    for (const jobs of backlog.byOrigin.values())
      for (const job of jobs.values()) if (add(job)) return [...found];
  }
  return [...found];
}

/** Returns the local numbers that a short ID may stand for. Nothing need have them. */
function numbersOfId(state: CellState, short: string, cell: string): RunNumber[] {
  const numbers: RunNumber[] = [];
  for (const name of namesOf(state)) {
    const number = name.startsWith(cell) ? runNumberOfShort(name, short) : undefined;
    const own = number === undefined ? undefined : numberOf(state, { cell: name, number });
    if (own !== undefined) numbers.push(own);
  }
  return numbers;
}

/** Returns the spec of a module. An item has the spec of its `foreach` module. */
export function specOf({ run, template }: ModuleRecord): ModuleSpec {
  return run.spec.modules[template]!;
}

/** Returns a module's name: `encode`, or `encode[3]` for an item. */
export function moduleName(module: ModuleRecord): string {
  const { name } = specOf(module);
  return module.item === -1 ? name : `${name}[${module.item}]`;
}

/**
 * Counts the dependencies that a module is still waiting for. An item uses the count of its
 * `foreach` module, and adds the rows that it waits for.
 */
export function openNeeds({ run, template, item, waitingOn }: ModuleRecord): number {
  return item === -1 ? waitingOn : waitingOn + run.modules[template]!.waitingOn;
}

/** Counts the executions of a run that are in progress, according to the log. */
export function liveClaims(run: RunRecord): number {
  return countOf(run, 'claimed') + run.hedges - run.awaitingCopies;
}

/** Returns the fences of a module's live claims: none, one, or two if it is hedged. */
export function liveFences({ session, fence, hedge }: ModuleRecord): readonly Fence[] {
  if (session === 0) return [];
  return hedge === null ? [fence] : [fence, hedge.fence];
}

export function sessionOf(state: CellState, node: NodeId): SessionRecord | undefined {
  return state.sessions.get(state.sessionOfNode.get(node) ?? 0);
}

/**
 * Returns the reason why a run was cancelled, even while it is still cleaning up, or undefined if
 * it was not.
 */
export function cancelledFor({ phase, reason, flow }: RunRecord): string | undefined {
  if (phase === 'cancelled') return reason;
  return flow?.ending?.cancelled === true ? flow.ending.reason : undefined;
}

/** Whether an effectful module of the run has started. */
export function hasEffects(run: RunRecord, { modules }: RunRecord['spec'] = run.spec): boolean {
  return run.modules.some(
    ({ template, fence, acceptedFence }) =>
      modules[template]?.effectful === true && fence + acceptedFence !== 0,
  );
}

/** Returns the modules that depend directly on the module at a position of the spec. */
export function childrenOf(run: RunRecord, template: number): ModuleRecord[] {
  const positions = run.childList.subarray(run.childStart[template], run.childStart[template + 1]);
  return Array.from(positions, (position) => run.modules[position]!);
}

/** Returns the session that holds a claim, which may be that of the HTTP workers. */
export function sessionById(state: CellState, id: SessionId): SessionRecord | undefined {
  return id === WORKER_SESSION ? state.workerSession : state.sessions.get(id);
}

export function isForWorkers({ requirement }: ModuleRecord): boolean {
  return requirement.workerType !== '';
}

export function isRejected({ phase, outcome }: ModuleRecord): boolean {
  return phase === 'failed' && outcome?.error?.code === 'MODULE_REJECTED';
}
