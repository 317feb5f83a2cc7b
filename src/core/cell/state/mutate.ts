/**
 * Mutates runs, modules and sessions. The `edit…` functions return the writable view of a record
 * and mark its run as changed, so that the next snapshot encodes it again. Call `editModule`
 * before the first change, because views in progress keep what the module was.
 */
import { storedLength, workerTail } from './files/execution-log.ts';
import { assert } from '../../lib/assert.ts';
import type { Fence, NodeId, SessionId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { EARLIER_CLAIMS_MAX, EARLIER_EXECUTIONS_MAX, NOTE_LENGTH_MAX } from '../spec/limits.ts';
import { historyWith } from './history/execution-history.ts';
import { noteStreamEdit } from './module-filter.ts';
import { lowerMemory } from './scheduling/raised-memory.ts';
import { releasePermits, takePermits } from './scheduling/permits.ts';
import {
  isFinal,
  phaseOrdinal,
  type CellState,
  type EarlierClaim,
  type ExecutionEnd,
  type HedgeClaim,
  type ModuleRecord,
  type RunRecord,
  type SessionRecord,
  type Writable,
} from './state.ts';
import type { EarlierExecution, ModulePhase, Outcome } from '../spec/types.ts';
import { sessionById } from './accessors.ts';
import { coded, codesToKeep, type CodedNote, type Note } from './notes/note-codes.ts';
import { chargeUser } from './users/slots.ts';
import { wasQueued } from './scheduling/queued-ahead.ts';
import { preserveForReaders } from './reading/frozen-run.ts';
import { dependentRows } from './lists/row-waits.ts';

export function editRun(state: CellState, run: RunRecord): Writable<RunRecord> {
  const writable = run as Writable<RunRecord>;
  writable.revision = state.appliedIndex;
  if (state.held.size > 0) state.editedKeys.add(run.requestKey);
  return writable;
}

export function editModule(state: CellState, module: ModuleRecord): Writable<ModuleRecord> {
  editRun(state, module.run);
  preserveForReaders(module);
  if (module.run.streams) noteStreamEdit(module);
  return module;
}

export function editSession(_state: CellState, session: SessionRecord): Writable<SessionRecord> {
  return session;
}

/**
 * Truncates text to `max` characters, and replaces unpaired surrogates, which would not survive
 * encoding.
 */
export function clip(text: string, max: number): string {
  const cut = text.length > max ? text.slice(0, max) : text;
  return cut.isWellFormed() ? cut : cut.toWellFormed();
}

export function setPhase(
  state: CellState,
  module: ModuleRecord,
  phase: ModulePhase,
  note: Note,
): void {
  const { counts } = module.run;
  counts[phaseOrdinal[module.phase]]!--;
  counts[phaseOrdinal[phase]]!++;
  const expansion = module.item === -1 ? undefined : module.run.expansions.get(module.template);
  if (expansion !== undefined)
    expansion.claimed += (phase === 'claimed' ? 1 : 0) - (module.phase === 'claimed' ? 1 : 0);
  if (expansion !== undefined && isFinal(phase) !== isFinal(module.phase))
    for (const row of dependentRows(module)) {
      const dependent = editModule(state, row);
      dependent.waitingOn += isFinal(phase) ? -1 : 1;
      dependent.inputsHash = '';
    }
  const writable = editModule(state, module);
  if (phase === 'ready' || phase === 'waiting') lowerMemory(state, module);
  if (phase === 'ready') writable.readyAt = state.now;
  if (module.workerClaim !== null && isFinal(phase)) endWorkerClaim(state, module, phase);
  writable.phase = phase;
  writeNote(state, writable, coded(note));
}

/** Replaces a module's note and its codes. */
export function setNote(state: CellState, module: ModuleRecord, note: Note): void {
  writeNote(state, editModule(state, module), coded(note));
}

function writeNote({ hooks }: CellState, module: Writable<ModuleRecord>, given: CodedNote): void {
  const kept = mutant(hooks, 'note-codes-dropped') ? coded(given.note) : given;
  module.noteCodes = codesToKeep(module.phase, kept);
  module.note = clip(given.note, NOTE_LENGTH_MAX);
}

/** Drops the record of a worker's claim, but keeps the log of an execution that is cancelled. */
function endWorkerClaim(state: CellState, module: ModuleRecord, phase: ModulePhase): void {
  const { fence, attempt, nodeId } = module;
  const tail = workerTail(module);
  if (module.phase === 'claimed' && phase === 'cancelled' && nodeId !== '' && tail !== '')
    keepExecution(state, module, {
      fence,
      attempt,
      nodeId,
      code: 'MODULE_CANCELLED',
      tail,
      log: null,
    });
  editModule(state, module).workerClaim = null;
}

/** Adds an ended execution to its module's history of execution times. */
export function keepPast(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  end: ExecutionEnd,
  outcome?: Outcome,
): void {
  if (fence === module.fence && wasQueued(module)) return;
  editModule(state, module).past = historyWith(state, module, fence, end, outcome);
}

/** Reserves (`by` is 1) or releases (`by` is -1) the CPU and memory of a claim. */
function reserve(state: CellState, module: ModuleRecord, session: SessionRecord, by: 1 | -1): void {
  const { run, requirement } = module;
  const holder = editSession(state, session);
  holder.milliCpuUsed += by * requirement.milliCpu;
  holder.memoryUsed += by * requirement.memory;
  editRun(state, run).milliCpuUsed += by * requirement.milliCpu;
  chargeUser(state, module, by);
}

/** Registers a claim with its session, and takes its resources and permits. */
function hold(state: CellState, module: ModuleRecord, session: SessionRecord, fence: Fence): void {
  reserve(state, module, session, 1);
  session.claims.set(fence, module);
  if (session === state.workerSession) indexWorkerClaim(state, module, true);
  takePermits(state, module, session.id, fence);
}

/**
 * Releases the resources and permits of a finished execution. Its claim stays live until its files
 * are replicated.
 */
export function freeClaim(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  fence: Fence,
): void {
  assert(
    session.claims.get(fence) === module && !state.awaitingCopies.has(fence),
    'only a live claim can release its resources, and only once',
  );
  reserve(state, module, session, -1);
  releasePermits(state, module, session.id, fence, true);
  state.awaitingCopies.add(fence);
  editRun(state, module.run).awaitingCopies++;
}

function releaseClaim(
  state: CellState,
  module: ModuleRecord,
  id: SessionId,
  fence: Fence,
  over: boolean,
): void {
  const session = sessionById(state, id);
  assert(session !== undefined, 'a live claim must have a session');
  assert(session.claims.delete(fence), 'a live claim must be listed in its session');
  const isWorker = session === state.workerSession;
  if (isWorker) indexWorkerClaim(state, module, false);
  if (state.awaitingCopies.delete(fence)) {
    editRun(state, module.run).awaitingCopies--;
    if (!mutant(state.hooks, 'room-freed-twice')) return;
  } else {
    // Nothing can stop an HTTP worker, so nothing waits until it has stopped.
    releasePermits(state, module, id, fence, over || isWorker);
  }
  reserve(state, module, session, -1);
}

/**
 * Removes an execution from the history of ended ones, because it turned out to be still running.
 */
function takeBackEnd(module: Writable<ModuleRecord>, fence: Fence): void {
  const ended = module.past.find((execution) => execution.fence === fence);
  if (ended === undefined) return;
  module.readyAt = ended.readyAt;
  module.past = module.past.filter((execution) => execution !== ended);
}

/**
 * Moves a ready module to `claimed`. The fence is new, or the module's last fence if its node has
 * reconnected.
 */
export function setClaim(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  fence: Fence,
  note: string,
  holder = session.nodeId,
): void {
  assert(module.session === 0 && module.hedge === null, 'the module must not be claimed already');
  assert(fence >= module.fence, 'fences must not decrease');
  setPhase(state, module, 'claimed', note);
  const writable = editModule(state, module);
  if (fence !== module.fence) {
    if (module.fence !== module.countedFence && module.nodeId !== '')
      keepEarlier(state, module, { fence: module.fence, nodeId: module.nodeId });
    writable.fence = fence;
  } else takeBackEnd(writable, fence);
  writable.session = session.id;
  writable.nodeId = holder;
  hold(state, module, session, fence);
}

/** Adds a hedge as the second live claim of a module. */
export function setHedge(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  hedge: HedgeClaim,
): void {
  assert(
    module.session !== 0 && module.hedge === null,
    'only a module with exactly one execution can be hedged',
  );
  assert(
    hedge.fence > module.fence && hedge.nodeId !== module.nodeId,
    'a hedge must have a higher fence and a different node',
  );
  const writable = editModule(state, module);
  writable.hedge = hedge;
  writable.hedged = true;
  editRun(state, module.run).hedges++;
  hold(state, module, session, hedge.fence);
}

/** Moves a live claim to a new session of the same node. */
export function moveClaim(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  session: SessionRecord,
): void {
  const { hedge } = module;
  const first = fence === module.fence;
  assert(
    first ? module.session !== 0 : hedge?.fence === fence,
    'only a live claim can move to another session',
  );
  const isFree = state.awaitingCopies.has(fence);
  releaseClaim(state, module, first ? module.session : hedge!.session, fence, true);
  const writable = editModule(state, module);
  if (first) writable.session = session.id;
  else writable.hedge = { ...hedge!, session: session.id };
  hold(state, module, session, fence);
  if (isFree) freeClaim(state, module, session, fence);
}

/**
 * Remembers an ended claim whose execution may still deliver a result. Only the newest ones are
 * kept.
 */
export function keepEarlier(state: CellState, module: ModuleRecord, claim: EarlierClaim): void {
  editModule(state, module).earlier = [...module.earlier.slice(1 - EARLIER_CLAIMS_MAX), claim];
}

/**
 * Ends the live claim with this fence, if any, and releases its resources. If the module is hedged,
 * the other execution becomes its claim. Otherwise the caller must change the phase.
 * @param over True if the execution has ended or never started; false if it still has to be
 * stopped.
 * @returns The claim's session, or 0.
 */
export function dropClaim(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  over: boolean,
): SessionId {
  const { hedge } = module;
  const first = fence === module.fence;
  const id = first ? module.session : hedge?.fence === fence ? hedge.session : 0;
  if (id === 0) return 0;
  releaseClaim(state, module, id, fence, over);
  const writable = editModule(state, module);
  if (hedge === null) writable.session = 0;
  else {
    keepPast(state, module, fence, 'stopped');
    writable.hedge = null;
    editRun(state, module.run).hedges--;
    if (first)
      Object.assign(writable, {
        fence: hedge.fence,
        session: hedge.session,
        nodeId: hedge.nodeId,
        startedAt: hedge.startedAt,
        readyAt: hedge.startedAt,
      });
  }
  return id;
}

export function setOutcome(
  state: CellState,
  module: ModuleRecord,
  outcome: Outcome,
  valuesBytes: number,
): void {
  const run = editRun(state, module.run);
  run.tailsLength += storedLength(outcome) - storedLength(module.outcome);
  run.valuesBytes += valuesBytes;
  const writable = editModule(state, module);
  writable.outcome = outcome;
  writable.valuesDigest = null;
}

/**
 * Keeps the log of an execution whose result does not count. If the execution is already listed as
 * lost, its entry is replaced.
 */
export function keepExecution(
  state: CellState,
  module: ModuleRecord,
  execution: EarlierExecution,
): void {
  const { executions } = module;
  const isKnown = executions.some(({ fence }) => fence === execution.fence);
  setExecutions(
    state,
    module,
    isKnown
      ? executions.map((each) => (each.fence === execution.fence ? execution : each))
      : [...executions.slice(1 - EARLIER_EXECUTIONS_MAX), execution],
  );
}

/**
 * Removes an execution from the list of failed and lost ones, because it was not lost after all.
 */
export function forgetExecution(state: CellState, module: ModuleRecord, fence: Fence): void {
  setExecutions(
    state,
    module,
    module.executions.filter((execution) => execution.fence !== fence),
  );
}

export function setExecutions(
  state: CellState,
  module: ModuleRecord,
  executions: readonly EarlierExecution[],
): void {
  const growth = tailsOf(executions) - tailsOf(module.executions);
  editRun(state, module.run).tailsLength += growth;
  if (state.finished.has(module.run.number)) state.finishedBytes += growth;
  editModule(state, module).executions = executions;
}

export function tailsOf(executions: readonly EarlierExecution[]): number {
  return executions.reduce((sum, execution) => sum + storedLength(execution), 0);
}

/** Adds a module to the claims of its worker (`isHeld`), or removes it. */
export function indexWorkerClaim(state: CellState, module: ModuleRecord, isHeld: boolean): void {
  const holder = module.nodeId as NodeId;
  const held = state.claimsByWorker.get(holder) ?? new Set();
  if (isHeld) held.add(module);
  else held.delete(module);
  if (held.size === 0) state.claimsByWorker.delete(holder);
  else state.claimsByWorker.set(holder, held);
}

/** Sets a phase while a run is being built. It updates only the run's counts, and no index. */
export function initPhase(module: ModuleRecord, phase: ModulePhase): void {
  const { counts } = module.run;
  counts[phaseOrdinal[module.phase]]!--;
  counts[phaseOrdinal[phase]]!++;
  (module as Writable<ModuleRecord>).phase = phase;
}
