/** What views, planners and the leader's timers read. Nothing here changes the state. */
import type { Fence, NodeId } from '../../lib/ids.ts';
import { namesOf, numberOf } from './lineage.ts';
import { parseRunId, runNumberOfShort } from '../spec/run-id.ts';
import {
  countOf,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type SessionRecord,
} from './state.ts';
import type { ModuleSpec } from '../spec/types.ts';

/** Live and finished runs, newest first; stops early if the caller does. */
export function* runsNewestFirst(state: CellState): Generator<RunRecord> {
  const numbers = [...state.runs.keys()];
  for (let i = numbers.length - 1; i >= 0; i--) yield state.runs.get(numbers[i]!)!;
}

/** Names the run that was submitted last; no id begins so, since none has an l. */
const LATEST = 'latest';

export function isLatest(text: string): boolean {
  return text.trim().toLowerCase() === LATEST;
}

/**
 * @param text a whole run id, its short part, a prefix of either, or `latest`.
 * @returns undefined when no run has it, or more than one.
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

/** Runs with this whole short part, one of each cell that there were. */
function wholeIds(state: CellState, short: string, cell: string): RunRecord[] {
  const runs: RunRecord[] = [];
  for (const name of namesOf(state)) {
    const number = name.startsWith(cell) ? runNumberOfShort(name, short) : undefined;
    const own = number === undefined ? undefined : numberOf(state, { cell: name, number });
    const run = own === undefined ? undefined : state.runs.get(own);
    if (run !== undefined) runs.push(run);
  }
  return runs;
}

/** The specification of a module; that of an item is that of its module with `foreach`. */
export function specOf({ run, template }: ModuleRecord): ModuleSpec {
  return run.spec.modules[template]!;
}

/** As people see it: `encode`, or for an item `encode[3]`. */
export function moduleName(module: ModuleRecord): string {
  const { name } = specOf(module);
  return module.item === -1 ? name : `${name}[${module.item}]`;
}

/** Needs that have not succeeded, or not again; an item has those of its module. */
export function openNeeds({ run, template }: ModuleRecord): number {
  return run.modules[template]!.waitingOn;
}

/** Executions of a run that are under way, as far as the log knows. */
export function liveClaims(run: RunRecord): number {
  return countOf(run, 'claimed') + run.hedges - run.awaitingCopies;
}

/** Fences of the live claims of a module: none, one, or two when it is hedged. */
export function liveFences({ session, fence, hedge }: ModuleRecord): readonly Fence[] {
  if (session === 0) return [];
  return hedge === null ? [fence] : [fence, hedge.fence];
}

export function sessionOf(state: CellState, node: NodeId): SessionRecord | undefined {
  return state.sessions.get(state.sessionOfNode.get(node) ?? 0);
}

/** Why it was cancelled, also while it still cleans up. */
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
