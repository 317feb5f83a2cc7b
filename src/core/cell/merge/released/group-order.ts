/**
 * Orders the runs of a concurrency group after a merge. They run in order of submission, whichever
 * side accepted them. A run is "overtaken" if a newer run of its group has already made progress.
 * An overtaken run is cancelled, because it would overwrite newer work. See
 * src/core/cell/merge/DESIGN.md.
 */
import { cancelledFor, hasEffects } from '../../state/accessors.ts';
import { cancelRun } from '../../rules/finish.ts';
import { groupKeyOf, sortGroup } from '../../state/scheduling/groups.ts';
import { originOf } from '../../state/lineage/lineage.ts';
import { editRun } from '../../state/mutate.ts';
import { countOf, isRunFinal, type CellState, type RunRecord } from '../../state/state.ts';
import type { CellEvent } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';

/**
 * Moves an imported run from the end of its concurrency group's queue to its position by submission
 * order. It never moves ahead of a run that is already in progress in this cell.
 */
export function placeInGroup(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { group } = run;
  if (group === null) return;
  const others = [...group.runs].filter((other) => other !== run);
  const place = others.findIndex((other) => !holdsTurn(other) && isOlder(state, run, other));
  if (place === -1) return;
  for (const [position, one] of others.toSpliced(place, 0, run).entries())
    editRun(state, one).turn = position + 1;
  sortGroup(group);
  events.push({ type: 'rivals', at: state.now });
}

/**
 * Cancels the older runs of the concurrency group if `run` has made progress. Cancels `run` itself
 * if a newer run of the group has made progress.
 */
export function cancelOvertaken(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { concurrency } = run.spec;
  if (concurrency === undefined) return;
  const key = groupKeyOf(concurrency.group);
  const live = [...(state.groups.get(key)?.runs ?? [])];
  for (const other of live.toReversed()) cancelIfOvertaken(state, other, run, events);
  if (isRunFinal(run.phase)) return;
  for (const other of state.runs.values()) {
    const name = other.spec.concurrency?.group;
    if (name?.length === concurrency.group.length && groupKeyOf(name) === key)
      cancelIfOvertaken(state, run, other, events);
  }
}

function cancelIfOvertaken(
  state: CellState,
  run: RunRecord,
  by: RunRecord,
  events: CellEvent[],
): void {
  if (isRunFinal(run.phase) || cancelledFor(run) !== undefined) return;
  if (run.requestKey === by.requestKey || !isOlder(state, run, by) || !hasProgress(by)) return;
  const reason = sentence('overtaken', { run: by.shortId, group: by.spec.concurrency!.group });
  cancelRun(state, run, reason, events, run.startedAt !== 0);
}

/**
 * Whether a run may already have changed something. Any succeeded module may have published
 * something, even if it is not marked `effectful`.
 */
function hasProgress(run: RunRecord): boolean {
  if (run.startedAt === 0) return false;
  if (countOf(run, 'succeeded') > 0 || run.deferred !== null) return true;
  return holdsTurn(run) || hasEffects(run);
}

function holdsTurn(run: RunRecord): boolean {
  return run.startedAt !== 0 && run.group?.runs.values().next().value === run;
}

/**
 * Whether `run` was submitted before `other`. Runs from the same log are compared by log order, and
 * all others by timestamp.
 */
function isOlder(state: CellState, run: RunRecord, other: RunRecord): boolean {
  const later = run.number > other.number ? run : other;
  if (!state.lineage.origins.has(later.number)) return later !== run;
  const [home, otherHome] = [originOf(state, run.number), originOf(state, other.number)];
  if (home.cell === otherHome.cell) return home.number < otherHome.number;
  return run.submittedAt === other.submittedAt
    ? run.runId < other.runId
    : run.submittedAt < other.submittedAt;
}
