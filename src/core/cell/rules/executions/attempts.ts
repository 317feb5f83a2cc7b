/**
 * Handles a module whose claim ended without success. Every function here expects that the claim
 * has already been dropped.
 */
import { sizeText } from '../../../text/size.ts';
import { logOf } from '../../state/files/execution-log.ts';
import type { Fence, NodeId } from '../../../lib/ids.ts';
import { specOf } from '../../state/accessors.ts';
import { endModule } from '../finish.ts';
import { maybeEndRun } from '../endings/end-run.ts';
import { moduleEvent } from '../endings/close-module.ts';
import {
  DECLINED_WAIT_MS,
  ERROR_CODE_LENGTH_MAX,
  INPUTS_MISSED_MAX,
  INPUT_MISSED_WAIT_MS,
  LOSSES_MAX,
} from '../../spec/limits.ts';
import {
  clip,
  editModule,
  forgetExecution,
  keepExecution,
  keepPast,
  setOutcome,
  setPhase,
} from '../../state/mutate.ts';
import { ownFailure, logOfOutcome, withFailedValues, type ReportedValues } from './outcome.ts';
import { memoryForNext, raiseMemory } from '../../state/scheduling/raised-memory.ts';
import { restPhase } from '../../state/waves.ts';
import { isWorthRetry, retryWaitMs } from './retry.ts';
import type { CellState, ModuleRecord, SessionRecord } from '../../state/state.ts';
import type { CellEvent, EarlierExecution, Outcome } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { coded, NOTE_CODES, type Note } from '../../state/notes/note-codes.ts';
import { wasQueued } from '../../state/scheduling/queued-ahead.ts';
import { mutant } from '../../../lib/mutants.ts';
import { withInterruptionWarning } from './interruptions.ts';

/**
 * Keeps the log of an execution whose result does not count. Does nothing if the log is empty or
 * already stored.
 */
export function keepExecutionLog(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  outcome: Outcome,
): void {
  const printed = logOfOutcome(outcome);
  const before = module.executions.find((execution) => execution.fence === fence);
  if ((printed.tail === '' && printed.log === null) || (before !== undefined && !isLost(before)))
    return;
  const code = outcome.error?.code ?? 'MODULE_CANCELLED';
  keepExecution(state, module, {
    fence,
    attempt: before?.attempt ?? module.attempt,
    nodeId: before?.nodeId ?? (module.nodeId as NodeId),
    code: clip(code, ERROR_CODE_LENGTH_MAX),
    ...printed,
  });
}

/**
 * Keeps the log of an execution that was presumed lost with its node but later reported a failure.
 * A newer execution may be running.
 */
export function keepLateLog(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  outcome: Outcome,
): void {
  if (module.executions.some((execution) => execution.fence === fence && isLost(execution)))
    keepExecutionLog(state, module, fence, outcome);
}

function isLost({ code }: EarlierExecution): boolean {
  return code === '';
}

/**
 * Requeues a module immediately, without counting an attempt or a node loss.
 * @param outcome The outcome that its node reported, if any.
 */
export function requeueClaim(
  state: CellState,
  module: ModuleRecord,
  note: Note,
  events: CellEvent[],
  outcome?: Outcome,
): void {
  if (wasQueued(module)) {
    // The node never started the claim, so the module can be claimed ahead again.
    editModule(state, module).countedFence = module.fence;
    return endQueued(state, module, events);
  }
  keepPast(state, module, module.fence, 'returned', outcome);
  const { note: text, noteCodes } = coded(note);
  const warned = withInterruptionWarning(module, text);
  readyAgain(state, module, { note: warned, noteCodes }, events);
}

/** Requeues a claim whose start was never recorded. The module keeps its waiting time. */
function endQueued(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  const { readyAt } = module;
  setPhase(state, module, restPhase(module), '');
  editModule(state, module).readyAt = readyAt;
  events.push(moduleEvent(state, module));
}

function readyAgain(state: CellState, module: ModuleRecord, note: Note, events: CellEvent[]): void {
  setPhase(state, module, restPhase(module), note);
  events.push(moduleEvent(state, module));
}

/**
 * Requeues a module that its node had no capacity for. A short delay keeps an idle leader and a
 * busy worker from passing it back and forth.
 * @param reported The node's error message, which becomes the note if it is about a share or space.
 */
export function declineClaim(
  state: CellState,
  module: ModuleRecord,
  events: CellEvent[],
  reported = '',
): void {
  if (!wasQueued(module)) editModule(state, module).notBefore = state.now + DECLINED_WAIT_MS;
  const isShareLost = reported.startsWith(sentence('shareLost', { why: '' }));
  const lacksSpace = reported.startsWith(sentence('noSpace', { why: '' }));
  if (lacksSpace)
    requeueClaim(state, module, { note: reported, noteCodes: NOTE_CODES.noSpace }, events);
  else requeueClaim(state, module, isShareLost ? reported : sentence('declined'), events);
}

/**
 * Requeues a module whose input could not be fetched, or whose output was lost before it was
 * recorded. This does not count as an attempt until it has happened `INPUTS_MISSED_MAX` times.
 */
export function missedInput(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  outcome: Outcome,
  events: CellEvent[],
): void {
  const writable = editModule(state, module);
  writable.inputsMissed++;
  if (module.inputsMissed >= INPUTS_MISSED_MAX)
    return failAttempt(state, module, fence, outcome, 0, true, events);
  keepExecutionLog(state, module, fence, outcome);
  writable.countedFence = fence;
  writable.notBefore = state.now + INPUT_MISSED_WAIT_MS;
  const note = outcome.error?.message ?? sentence('inputMissing');
  requeueClaim(state, module, note, events, outcome);
}

/**
 * Requeues a module whose node was lost, without counting an attempt. After `LOSSES_MAX` losses the
 * module fails with POISON; otherwise a module that crashes its node could take down every node in
 * turn. Before the last loss it runs alone (`suspects.ts`).
 * @param session The session that held the claim, or undefined for an HTTP worker.
 */
export function loseClaim(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord | undefined,
  note: string,
  events: CellEvent[],
): void {
  if (wasQueued(module) && !mutant(state.hooks, 'queued-loss-counted'))
    return endQueued(state, module, events);
  const writable = editModule(state, module);
  writable.losses++;
  writable.lostFence = module.fence;
  keepExecution(state, module, {
    fence: module.fence,
    attempt: module.attempt,
    nodeId: module.nodeId as NodeId,
    code: '',
    tail: '',
    log: null,
  });
  keepPast(state, module, module.fence, 'lost');
  if (module.losses < LOSSES_MAX) {
    const counted = sentence('nodeLossCounted', { note, losses: module.losses, max: LOSSES_MAX });
    return readyAgain(state, module, counted, events);
  }
  setOutcome(state, module, ownFailure('POISON', poisonMessage(session)), 0);
  endModule(state, module, 'failed', sentence('poisoned'), events);
  maybeEndRun(state, module.run, events);
}

function poisonMessage(session: SessionRecord | undefined): string {
  const bytes = session?.capabilities.fatalMemoryLimit;
  if (session === undefined || bytes === undefined)
    return sentence('poison', { count: LOSSES_MAX });
  return sentence('poisonAtMemoryLimit', {
    count: LOSSES_MAX,
    node: session.name,
    limit: sizeText(bytes),
  });
}

/**
 * Takes back the node loss that was counted against a module's last claim, because the execution
 * turned out to be alive.
 */
export function undoLoss(state: CellState, module: ModuleRecord): void {
  if (module.lostFence === 0 || module.lostFence !== module.fence) return;
  const writable = editModule(state, module);
  writable.losses--;
  forgetExecution(state, module, module.lostFence);
  writable.lostFence = 0;
}

/**
 * Counts a failed attempt, and either schedules a retry or fails the module.
 * @param last Forbids a retry.
 * @param reported The output values of the attempt. They are kept only if no retry follows.
 */
export function failAttempt(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  outcome: Outcome,
  jitter: number,
  last: boolean,
  events: CellEvent[],
  reported: ReportedValues = { values: {} },
): void {
  const { retry } = specOf(module);
  const code = outcome.error?.code ?? '';
  setOutcome(state, module, outcome, 0);
  const writable = editModule(state, module);
  writable.failures++;
  writable.countedFence = fence;
  const isOver = last || module.failures >= retry.attempts;
  if (isOver || !isWorthRetry(retry, outcome)) {
    const kept = withFailedValues(module, outcome, reported);
    setOutcome(state, module, kept.outcome, kept.valuesBytes);
    writable.acceptedFence = fence;
    // The caller knows of any further copies.
    if (outcome.files !== undefined) writable.holders = [module.nodeId as NodeId];
    const note = isOver
      ? code
      : sentence(outcome.isFinal ? 'finalFailure' : 'retryExcluded', { code });
    endModule(state, module, 'failed', note, events);
    return maybeEndRun(state, module.run, events);
  }
  keepExecution(state, module, {
    fence,
    attempt: module.failures,
    nodeId: module.nodeId as NodeId,
    code,
    ...logOf(outcome),
  });
  keepPast(state, module, fence, 'failed', outcome);
  const memory = code === 'MODULE_MEMORY' ? memoryForNext(state, module) : 0;
  if (memory > 0) raiseMemory(writable, memory);
  const wait = retryWaitMs(module, jitter);
  writable.notBefore = state.now + wait;
  const values = { attempt: module.failures, attempts: retry.attempts, code, waitMs: wait };
  const note =
    memory > 0
      ? sentence('retryingWithMemory', { ...values, memory: sizeText(memory) })
      : sentence('retrying', values);
  setPhase(state, module, restPhase(module), note);
  events.push(moduleEvent(state, module));
}
