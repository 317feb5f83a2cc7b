/** The `waits` command, with which the leader opens waits and ends those whose time has come. */
import type { CommandOf } from '../spec/commands.ts';
import { ITEMS_PER_ENTRY_MAX } from '../spec/limits.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent, Outcome } from '../spec/types.ts';
import { notifyApproval } from '../../../features/notifications/core/causes.ts';
import { endModule } from '../rules/finish.ts';
import { maybeEndRun } from '../rules/endings/end-run.ts';
import { moduleEvent } from '../rules/endings/close-module.ts';
import { ownFailure } from '../rules/executions/outcome.ts';
import { valuesBytes } from '../rules/summary.ts';
import { specOf } from '../state/accessors.ts';
import { editModule, editRun, setOutcome, setPhase } from '../state/mutate.ts';
import type { CellState, ModuleRecord } from '../state/state.ts';
import { isoTime } from '../waits/iso-time.ts';
import {
  clockOf,
  elapsesAt,
  endsAt,
  isApproval,
  isOpen,
  mayEndHere,
  mayOpen,
  timesOutAt,
  waitOf,
  waitsOf,
  type WaitTimes,
} from '../waits/status.ts';
import { takeEarlier } from '../rules/reuse/reuse.ts';
import { plainValue } from '../../lib/values/output-values.ts';

export function advanceWaits(state: CellState, { runs, agreedWall }: CommandOf<'waits'>): Applied {
  if (runs.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} runs in one entry`);
  const events: CellEvent[] = [];
  const now = { log: state.now, wall: agreedWall ?? -Infinity };
  for (const number of runs) {
    const run = state.runs.get(number);
    for (const module of run === undefined ? [] : waitsOf(run)) {
      if (mayOpen(state, module) && !takeEarlierAnswer(state, module, events)) {
        openWait(state, module, events);
        if (isApproval(module))
          notifyApproval(state, module, waitOf(module)!.message, String(module.run.remade));
      }
      if (mayEnd(state, module, now)) endUnanswered(state, module, events);
    }
  }
  return { reply: ok, events };
}

/** Ends a wait with the result that it had in the run that its run resumes, if that still counts. */
function takeEarlierAnswer(state: CellState, module: ModuleRecord, events: CellEvent[]): boolean {
  return module.outcome === null && takeEarlier(state, module, events);
}

/** Whether the `waits` command ends this wait at the time `now`. */
export function mayEnd(state: CellState, module: ModuleRecord, now: WaitTimes): boolean {
  return isOpen(module) && endsAt(module) <= now[clockOf(module)] && mayEndHere(state, module);
}

/** Opens a wait. This starts its run, which from then on holds its concurrency group. */
export function openWait(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  const run = editRun(state, module.run);
  if (run.startedAt === 0) run.startedAt = state.now;
  if (run.phase === 'queued') run.phase = 'running';
  editModule(state, module).startedAt = state.now;
  setPhase(state, module, 'waiting', '');
  events.push(moduleEvent(state, module));
}

/** Ends a wait whose event was kept, whose duration has elapsed, or that has timed out. */
function endUnanswered(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  if (module.outcome !== null) return endWithEvent(state, module, module.outcome, events);
  if (elapsesAt(module) <= timesOutAt(module))
    return endWait(state, module, success({}), '', events);
  const message = sentence('unanswered', { timeoutMs: specOf(module).timeoutMs });
  const values = { answer: 'timeout', by: '', at: isoTime(state.now), comment: '' };
  endWait(state, module, { ...ownFailure('MODULE_TIMEOUT', message), values }, message, events);
}

export function endWithEvent(
  state: CellState,
  module: ModuleRecord,
  outcome: Outcome,
  events: CellEvent[],
): void {
  const note = sentence('signalled', {
    event: waitOf(module)!.event,
    by: plainValue(outcome.values['by']) as string,
  });
  endWait(state, module, outcome, note, events);
}

export function success(values: Outcome['values']): Outcome {
  return { ok: true, values, error: null, exitCode: null, tail: '', startedAt: 0, durationMs: 0 };
}

/** Replaces the outcome of a `wait` module, which may already hold a kept event. */
export function setWaitOutcome(state: CellState, module: ModuleRecord, outcome: Outcome): void {
  setOutcome(state, module, outcome, valuesBytes(outcome) - valuesBytes(module.outcome));
}

export function endWait(
  state: CellState,
  module: ModuleRecord,
  outcome: Outcome,
  note: string,
  events: CellEvent[],
): void {
  const { startedAt } = module;
  setWaitOutcome(state, module, { ...outcome, startedAt, durationMs: state.now - startedAt });
  endModule(state, module, outcome.ok ? 'succeeded' : 'failed', note, events);
  maybeEndRun(state, module.run, events);
}
