/**
 * Brings the runs of a request in line with what is known about it: users' cancels and pauses, and
 * the progress of duplicates. Doing so again changes nothing. See src/core/cell/merge/DESIGN.md.
 */
import { wouldRepeatFailure } from '../../state/lineage/triggered-work.ts';
import { mutant } from '../../../lib/mutants.ts';
import { cancelRun } from '../endings/stop-run.ts';
import { holdRun, releaseRun } from './hold.ts';
import { applyPause } from '../pause.ts';
import { sentence } from '../../spec/sentences.ts';
import type { CellEvent } from '../../spec/types.ts';
import { cancelledFor } from '../../state/accessors.ts';
import { answeredRun, rememberRunOf } from '../../state/requests/requests.ts';
import {
  duplicatesOf,
  endsDuplicates,
  hasId,
  holderOfRun,
  isWanted,
  runsOfKey,
  wouldRestartEffect,
} from '../../state/requests/duplicates.ts';
import {
  FACT_TABLES,
  factsChanged,
  cancelOf,
  hasFacts,
  recordCancel,
} from '../../state/requests/facts.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../state/state.ts';
import { cancelOvertaken, placeInGroup } from './group-order.ts';
import { stopIfRerun } from './reruns.ts';

/** Settles the request of a run that is part of the state, and has just been imported or changed. */
export function settleRequest(state: CellState, changed: RunRecord, events: CellEvent[]): void {
  const runs = runsOfKey(state, changed.requestKey);
  recordCancel(state, changed);
  for (const run of runs) if (!isRunFinal(run.phase)) cancelIfOver(state, run, events);
  for (const run of runs) {
    if (!isRunFinal(run.phase)) applyPause(state, run, events);
    const holder = holderOfRun(state, run);
    if (holder !== undefined) holdRun(state, run, holder, events);
  }
  for (const run of runs) {
    if (holderOfRun(state, run) !== undefined || !releaseRun(state, run, events)) continue;
    cancelOvertaken(state, run, events);
    placeInGroup(state, run, events);
  }
  resolveKey(state, changed);
}

/** Points a run's request key at the duplicate with the highest rank. */
export function resolveKey(state: CellState, changed: RunRecord): void {
  const answered = answeredRun(state, changed.requestKey);
  const ranked = [answered ?? changed, ...duplicatesOf(state, answered ?? changed)];
  ranked.sort((a, b) => rankOf(state, b) - rankOf(state, a));
  if (ranked[0] !== answered) rememberRunOf(state, ranked[0]!);
}

/** Applies the cancels and pauses that have arrived with another cell's tables. */
export function settleRequests(state: CellState, events: CellEvent[]): void {
  for (const run of state.runs.values())
    if (!isRunFinal(run.phase) && (run.paused !== null || hasFacts(state, run.requestKey)))
      settleRequest(state, run, events);
  for (const table of FACT_TABLES) factsChanged(state, table);
}

/** Settles the requests with a held run that the current log entry has changed. */
export function settleHeld(state: CellState, events: CellEvent[]): void {
  // The end of one run can end others, so repeat until nothing more happens.
  for (let seen = -1; seen !== events.length;) {
    seen = events.length;
    for (const key of [...state.editedKeys].sort()) {
      const held = runsOfKey(state, key).find(({ number }) => state.held.has(number));
      if (held !== undefined) settleRequest(state, held, events);
    }
  }
  state.editedKeys.clear();
}

/** Settles every held run. Call this when the ranking may have changed without an edit of a run. */
export function rankDuplicatesAgain(state: CellState, events: CellEvent[]): void {
  for (const number of state.held.keys()) state.editedKeys.add(state.runs.get(number)!.requestKey);
  settleHeld(state, events);
}

function cancelIfOver(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const others = mutant(state.hooks, 'live-duplicate-continues') ? [] : duplicatesOf(state, run);
  const ended = others.find((other) => {
    if (other.phase === 'failed' && mutant(state.hooks, 'failure-ends-duplicate')) return true;
    if (other.phase === 'failed' && mutant(state.hooks, 'duplicate-repeats-effect')) return false;
    if (other.phase === 'cancelled' && mutant(state.hooks, 'duplicate-repeats-cleanup'))
      return false;
    if (wouldRestartEffect(state, run, other) || wouldRepeatFailure(state, run, other)) return true;
    return endsDuplicates(state, other, run) || mutant(state.hooks, 'twins-end-each-other');
  });
  const cancel = cancelOf(state, run);
  const replaced = others.find((other) => other.cancelCode === 'replaced');
  const cause = cancel?.reason ?? (replaced && cancelledFor(replaced));
  if (cause !== undefined && isWanted(run)) {
    const isOwn = cancel !== undefined && hasId(state, run, cancel.runId);
    const reason = isOwn ? cause : sentence('duplicateCancelled', { reason: cause });
    const cleansUp = ended === undefined && (isOwn || run.startedAt !== 0);
    cancelRun(state, run, reason, events, cleansUp, cancel === undefined ? 'replaced' : 'user');
  } else if (ended !== undefined) {
    // A clean-up such as a rollback would undo the work of the other run, or repeat its clean-up.
    cancelRun(
      state,
      run,
      sentence('duplicate', { run: ended.shortId }),
      events,
      false,
      'duplicate',
    );
  } else stopIfRerun(state, run, events);
}

/** The request key resolves to the run with the highest rank. */
function rankOf(state: CellState, run: RunRecord): number {
  if (run.cancelCode === 'duplicate' || state.held.has(run.number)) return 0;
  return run.phase === 'succeeded' ? 3 : isWanted(run) ? 2 : 1;
}
