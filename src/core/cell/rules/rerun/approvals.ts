/**
 * Named approvers agree to one success of each module behind their approval. The runs that share an
 * approval form a chain in the table `approvalReruns`. A rerun of any of them joins the end of the
 * chain only if it reuses every success of the last one, so the last one knows all that has succeeded.
 */
import { tables } from '../../../../records/tables.ts';
import type { Slice } from '../../../lib/slice.ts';
import { childrenOf } from '../../state/accessors.ts';
import { SUCCESS } from '../../state/conditions.ts';
import { producersOf } from '../../state/foreach.ts';
import { hasExclusiveDivergedCell } from '../../state/lineage/remote-executions.ts';
import { hasId, runsOfKey } from '../../state/requests/duplicates.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../state/state.ts';
import { newRow } from '../../tables/table.ts';
import { decodeValue, encodeValue, type ValueOf } from '../../tables/values.ts';
import { waitOf, waitsOf } from '../../waits/status.ts';

type Link = ValueOf<'approvalReruns'>;

/**
 * Returns the positions of the approvals that a rerun has taken over, but must ask for again.
 * @param run The rerun, after it has taken over the earlier results.
 */
export function* spentApprovals(
  state: CellState,
  run: RunRecord,
  before: RunRecord,
  slice: Slice,
): Generator<undefined, number[]> {
  const spent: number[] = [];
  for (const approval of keptApprovals(run)) {
    if (slice.spent(before.modules.length + run.childList.length)) yield undefined;
    const work = workBehind(run, approval);
    if (work.length === 0) continue;
    const last = lastRuns(state, before, approval);
    const isRepeated = (earlier: RunRecord): boolean =>
      !isRunFinal(earlier.phase) || work.some((at) => repeatsSuccess(run, earlier, at));
    if (last === undefined || [before, ...last].some(isRepeated)) spent.push(approval);
  }
  return spent;
}

/** Adds a new rerun to the chain of each approval that it has kept. */
export function recordKeptApprovals(state: CellState, run: RunRecord): void {
  const { runId, requestKey, rerunOf, submittedAt } = run;
  const { rows } = state.tables.approvalReruns;
  for (const approval of keptApprovals(run)) {
    const value = encodeValue('approvalReruns', { runId, requestKey });
    for (const link of lastLinks(state, state.runs.get(rerunOf)!, approval))
      rows.set(keyOf(approval, link), [newRow(value, value, submittedAt)]);
    state.sharedRevision = state.appliedIndex;
  }
  // A run that can still be rerun keeps its row, or its approval would seem unused.
  for (const key of rows.keys()) {
    if (rows.size <= tables.approvalReruns.keysMax) break;
    if (!state.runsByKey.has(key.slice(key.indexOf(' ') + 1))) rows.delete(key);
  }
}

function keyOf(approval: number, { requestKey }: Link): string {
  return `${approval} ${requestKey}`;
}

function keptApprovals(run: RunRecord): number[] {
  return waitsOf(run)
    .filter((module) => module.phase === 'succeeded' && waitOf(module)!.approvers !== undefined)
    .map(({ index }) => index);
}

/** Returns the positions of the modules behind an approval that may run. */
function workBehind(run: RunRecord, approval: number): number[] {
  const found = new Set([approval]);
  for (const at of found) for (const { index } of childrenOf(run, at)) found.add(index);
  return [...found].filter((at) => run.modules[at]!.phase !== 'succeeded');
}

/** Whether a module, or one of its items, succeeded in `earlier` and is not reused by `run`. */
function repeatsSuccess(run: RunRecord, earlier: RunRecord, position: number): boolean {
  const { condition, publishes } = run.spec.modules[position]!;
  // A publisher runs in every rerun, and only restores the files of results that are reused.
  if (publishes !== undefined) return false;
  // A module that runs only after a failure or a cancel, such as a rollback, is part of each attempt.
  if (((condition?.under ?? SUCCESS) & SUCCESS) === 0) return false;
  // An expired request key may have been used for another pipeline.
  if (position >= earlier.spec.modules.length) return true;
  const own = producersOf(run, position);
  return producersOf(earlier, position).some(
    ({ phase }, at) => phase === 'succeeded' && own[at]?.phase !== 'succeeded',
  );
}

/**
 * Returns the runs that last had an approval, with their duplicates. Returns undefined if they are
 * unknown, because one has been removed or may be on another side of a partition.
 */
function lastRuns(state: CellState, before: RunRecord, approval: number): RunRecord[] | undefined {
  const links = lastLinks(state, before, approval);
  const exists = ({ requestKey, runId }: Link): boolean =>
    runsOfKey(state, requestKey).some((one) => one.runId === runId || hasId(state, one, runId));
  if (links.length === 0 || !links.every(exists) || hasExclusiveDivergedCell(state))
    return undefined;
  return links.flatMap(({ requestKey }) => runsOfKey(state, requestKey));
}

/** Follows a chain to its end. It can have several ends after a merge. */
function lastLinks(state: CellState, from: Link, approval: number): Link[] {
  const { rows } = state.tables.approvalReruns;
  const links = new Map([[from.requestKey, from]]);
  for (const link of links.values())
    for (const { versions } of rows.get(keyOf(approval, link)) ?? []) {
      const next = decodeValue('approvalReruns', versions[0].value)!;
      links.set(next.requestKey, next);
    }
  return [...links.values()].filter((link) => !rows.has(keyOf(approval, link)));
}
