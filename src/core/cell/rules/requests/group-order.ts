/**
 * Orders the runs of a concurrency group after a merge. They run in order of submission, whichever
 * side accepted them. A run is "overtaken" if a newer run of its group has already made progress.
 * An overtaken run is cancelled, because it would overwrite newer work. See
 * src/core/cell/merge/DESIGN.md.
 */
import type { RunNumber } from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import { hasEffects, liveClaims } from '../../state/accessors.ts';
import { cancelRun } from '../endings/stop-run.ts';
import { firstOf, groupKeyOf, sortGroup } from '../../state/scheduling/groups.ts';
import { originOf, TRIGGER_ORIGIN_MIN } from '../../state/lineage/lineage.ts';
import { editRun } from '../../state/mutate.ts';
import {
  countOf,
  isRunFinal,
  type CellState,
  type Group,
  type RunRecord,
} from '../../state/state.ts';
import type { CellEvent } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { isWanted } from '../../state/requests/duplicates.ts';
import { hasExclusiveDivergedCell, yieldProblem } from '../../state/lineage/remote-executions.ts';
import { isOnHold } from '../../state/trigger-runs.ts';
import { isSilent } from '../partitions/diverged-cells.ts';
import { CLOCKS_DIFFER_MS } from '../../spec/limits.ts';
import { isIrreplaceable } from '../../occasions/replacement.ts';

/** How long the runs of an unfinished merge may keep this cell's runs of their group waiting. */
const STALLED_MERGE_MS = 60_000;

/**
 * Moves an imported run from the end of its concurrency group's queue to its position by submission
 * order. It never moves ahead of a run that is already in progress in this cell.
 */
export function placeInGroup(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { group } = run;
  if (group === null || mutant(state.hooks, 'imported-run-goes-last')) return;
  const others = [...group.runs].filter((other) => other !== run);
  const place = others.findIndex((other) => !holdsTurn(state, other) && isOlder(state, run, other));
  if (place !== -1) reorder(state, group, others.toSpliced(place, 0, run), events);
}

/**
 * Lets this cell's runs pass those of a source that has vanished during its merge, as they would
 * have if the merge had never begun. The timer only changes the order, which is restored when the
 * merge ends. A passed run is cancelled only once a newer run has started.
 */
export function overtakeStalled(state: CellState, events: CellEvent[]): void {
  const sources = [...state.lineage.divergedCells.values()].filter(
    ({ imports, since }) => imports !== undefined && state.now >= since + STALLED_MERGE_MS,
  );
  if (sources.length === 0 || mutant(state.hooks, 'stalled-merge-keeps-group')) return;
  const ended = sources.filter((source) => !source.yields || isSilent(source));
  for (const number of new Set(events.flatMap((one) => (one.type === 'module' ? one.run : [])))) {
    const run = state.runs.get(number);
    if (run !== undefined) cancelPassed(state, run, events);
  }
  if (events.some(({ type }) => type === 'rivals') && !mutant(state.hooks, 'passed-run-stays-last'))
    for (const number of ended.flatMap(({ imports }) => [...imports!.runs])) {
      const run = state.runs.get(number);
      if (run?.group && firstOf(state, run.group) !== run) placeInGroup(state, run, events);
    }
  if (hasExclusiveDivergedCell(state)) return;
  const stalled = sources.filter((source) => !ended.includes(source));
  const isPassed = (run: RunRecord): boolean =>
    stalled.some(({ imports }) => imports!.runs.has(run.number)) &&
    yieldProblem(state, run) !== '' &&
    liveClaims(run) === 0;
  for (const group of state.groups.values()) {
    const first = group.runs.size > 1 ? firstOf(state, group) : undefined;
    if (first === undefined || !isPassed(first)) continue;
    const runs = [...group.runs];
    const next = runs.find((run) => !isPassed(run) && !isOnHold(state, run));
    if (next !== undefined && yieldProblem(state, next) === '')
      reorder(state, group, [next, ...runs.filter((run) => run !== next)], events);
  }
}

/** Cancels the older imported runs of a run's group once it has made progress. */
function cancelPassed(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { concurrency } = run.spec;
  if (concurrency === undefined || mutant(state.hooks, 'passed-run-continues')) return;
  if (!hasProgress(state, run)) return;
  for (const other of [
    ...(state.groups.get(groupKeyOf(concurrency.group))?.runs ?? []),
  ].toReversed())
    if (yieldProblem(state, other) !== '') cancelIfOlder(state, other, run, events);
}

function reorder(
  state: CellState,
  group: Group,
  runs: readonly RunRecord[],
  events: CellEvent[],
): void {
  for (const [position, one] of runs.entries()) editRun(state, one).turn = position + 1;
  sortGroup(group);
  events.push({ type: 'rivals', at: state.now });
}

/**
 * Cancels the older runs of the concurrency group if `run` has made progress. Cancels `run` itself
 * if a newer run of the group has made progress.
 */
export function cancelOvertaken(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { concurrency } = run.spec;
  if (concurrency === undefined || mutant(state.hooks, 'overtaken-run-continues')) return;
  const key = groupKeyOf(concurrency.group);
  const live = [...(state.groups.get(key)?.runs ?? [])];
  for (const other of live.toReversed())
    if (hasProgress(state, run)) cancelIfOlder(state, other, run, events);
  if (isRunFinal(run.phase)) return;
  for (const other of state.runs.values()) {
    const name = other.spec.concurrency?.group;
    if (
      name?.length === concurrency.group.length &&
      groupKeyOf(name) === key &&
      hasProgress(state, other)
    )
      cancelIfOlder(state, run, other, events);
  }
}

function cancelIfOlder(state: CellState, run: RunRecord, by: RunRecord, events: CellEvent[]): void {
  if (!isWanted(run) || state.held.has(run.number) || isIrreplaceable(run)) return;
  if (run.requestKey === by.requestKey || !isOlder(state, run, by)) return;
  const names = { run: by.shortId, group: by.spec.concurrency!.group };
  const seconds = Math.round((by.submittedAt - run.submittedAt) / 1000);
  const reason = isOrderDoubtful(state, run, by)
    ? sentence('overtakenByClock', { ...names, seconds })
    : sentence('overtaken', names);
  cancelRun(state, run, reason, events, run.startedAt !== 0, 'replaced');
}

/**
 * Whether a run may already have changed something. Any succeeded module may have published
 * something, even if it is not marked `effectful`.
 */
function hasProgress(state: CellState, run: RunRecord): boolean {
  if (run.startedAt === 0) return false;
  if (countOf(run, 'succeeded') > 0 || run.deferred !== null) return true;
  return holdsTurn(state, run) || hasEffects(run);
}

function holdsTurn(state: CellState, run: RunRecord): boolean {
  return run.startedAt !== 0 && run.group !== null && firstOf(state, run.group) === run;
}

/**
 * Whether `run` was submitted before `other`. Runs from the same log are compared by log order, and
 * all others by timestamp.
 */
export function isOlder(state: CellState, run: RunRecord, other: RunRecord): boolean {
  const order = knownOrder(state, run, other) ?? run.submittedAt - other.submittedAt;
  if (order !== 0) return order < 0;
  // A trigger can start several runs within one millisecond, which must keep their order.
  return hasTriggered(state, run, other) ? run.number < other.number : run.runId < other.runId;
}

/** Returns a negative number if `run` came first, or undefined if only clocks can tell. */
function knownOrder(state: CellState, run: RunRecord, other: RunRecord): number | undefined {
  const [one, two] = [firstNumberOf(state, run), firstNumberOf(state, other)];
  // A run that this log accepted is newer than all runs that it already had.
  if (!state.lineage.origins.has(Math.max(one, two))) return one - two;
  const [home, otherHome] = [originOf(state, run.number), originOf(state, other.number)];
  if (home.cell !== otherHome.cell || hasTriggered(state, run, other)) return undefined;
  return home.number - otherHome.number;
}

/** Returns a run's number, or its earlier one if it was accepted here, expired and was imported. */
function firstNumberOf(state: CellState, run: RunRecord): RunNumber {
  if (mutant(state.hooks, 'returned-run-ordered-by-clock')) return run.number;
  const { cell, number } = originOf(state, run.number);
  const isOwn =
    cell === state.cellId ||
    state.lineage.former.some(({ id, agreedRun }) => id === cell && number <= agreedRun);
  return isOwn && number < run.number ? number : run.number;
}

/** Whether any of the runs has the origin of a trigger, whose number is a hash and gives no order. */
function hasTriggered(state: CellState, ...runs: readonly RunRecord[]): boolean {
  return runs.some(({ number }) => originOf(state, number).number >= TRIGGER_ORIGIN_MIN);
}

/** Whether a clock offset that a merge does not correct could have reversed two runs. */
function isOrderDoubtful(state: CellState, run: RunRecord, other: RunRecord): boolean {
  const isClose = Math.abs(run.submittedAt - other.submittedAt) < CLOCKS_DIFFER_MS;
  return isClose && knownOrder(state, run, other) === undefined;
}

/** Returns a warning if an imported run's place in its group is doubtful and still matters. */
export function orderWarning(state: CellState, run: RunRecord | undefined): string | undefined {
  const group = run?.spec.concurrency?.group;
  if (run === undefined || group === undefined) return undefined;
  const key = groupKeyOf(group);
  const others = isRunFinal(run.phase) ? (state.groups.get(key)?.runs ?? []) : state.runs.values();
  for (const other of others) {
    if (other.requestKey === run.requestKey || !isOrderDoubtful(state, run, other)) continue;
    if (groupKeyOf(other.spec.concurrency?.group ?? '') !== key) continue;
    const [older, newer] = isOlder(state, run, other) ? [run, other] : [other, run];
    return `after a partition, only the clocks say that run ${newer.shortId} of group ${group} is newer than run ${older.shortId}, by less than a minute; check which run should be last`;
  }
  return undefined;
}
