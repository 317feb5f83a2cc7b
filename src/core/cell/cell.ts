/**
 * The reducer: `apply(state, index, command)` is the only function that changes a cell's state. It
 * is deterministic, because the log is its only input. It is fast, because it copies nothing and
 * skips idle runs. It is total: an invalid command gets an error reply and never throws.
 */
import { assert, unreachable } from '../lib/assert.ts';
import type { CellId, LogIndex } from '../lib/ids.ts';
import { runToCompletion, type Slice } from '../lib/slice.ts';
import { pin } from './images/pins.ts';
import { importChunk } from './merge/import.ts';
import { alert } from './notifications/causes.ts';
import { notified } from './notifications/outbox.ts';
import { audit } from './rules/audit.ts';
import { checkpoint } from './rules/checkpoints.ts';
import { claimBatch, release } from './rules/claims.ts';
import { awaitCopies } from './rules/awaiting-copies.ts';
import { holders } from './rules/holders.ts';
import { decide } from './rules/decide.ts';
import { cancelRun } from './rules/finish.ts';
import { removeRun, retire } from './rules/retention.ts';
import { hedgeBatch } from './rules/hedges.ts';
import { invalidate } from './rules/invalidate.ts';
import { supports } from './spec/level.ts';
import { ITEMS_PER_ENTRY_MAX, NAME_LENGTH_MAX, NOW_MAX_MS } from './spec/limits.ts';
import { raiseLevel } from './merge/migration.ts';
import { nodeDrain, queuePause, runPause } from './rules/pause.ts';
import { ok, refuse, type Applied } from './spec/reply.ts';
import { results } from './rules/results.ts';
import { addAbsent, endDivergedCell, recoverRuns, confirmNodeOff } from './rules/diverged-cells.ts';
import { reuse } from './rules/reuse.ts';
import { sessionExpire, sessionOpen } from './rules/sessions.ts';
import { isRunFinal, timeAfter, type CellState } from './state/state.ts';
import { prepareSubmit, submit, submitPart, type PreparedRun } from './rules/submit.ts';
import { put, remove } from './rules/table-rows.ts';
import type { CellEvent, Command } from './spec/types.ts';
import { applyOnce } from './state/writes.ts';
import { fire } from './triggers/fire.ts';
import { forgetFiles } from './triggers/seen-files.ts';
import { reportWatcher } from './triggers/watchers.ts';
import { writeTrigger } from './triggers/write.ts';
import { advanceWaits } from './answers/advance.ts';
import { answer } from './answers/answers.ts';
import { workerClaim, workerLog, workerReturn } from './worker-claims.ts';
import { pack, unpack, packLost } from './packs/commands.ts';
import { commandPart } from './packs/parts.ts';
import { settleHeld } from './rules/requests/duplicates.ts';
import { recordCancel } from './state/requests/facts.ts';
import { overtakeStalled } from './rules/requests/group-order.ts';

export type { Applied } from './spec/reply.ts';
export type { CellState } from './state/state.ts';

/**
 * Applies the command of log entry `index` to `state`, in place.
 * @param index Must increase with every call. Applying an entry twice is a bug and ends the
 * process.
 * @returns The reply for the proposer, and the resulting events in order.
 */
export function apply(state: CellState, index: LogIndex, command: Command): Applied {
  return mayTakeLong(command)
    ? runToCompletion((slice) => applyInSlices(state, index, command, slice))
    : applyPrepared(state, index, command, undefined);
}

export type Long = Extract<Command, { type: 'submit' | 'submitPart' | 'rerun' }>;

/** Whether a command can be large enough to need `applyInSlices`. */
export function mayTakeLong(command: Command): command is Long {
  return command.type === 'submit' || command.type === 'submitPart' || command.type === 'rerun';
}

/**
 * Applies a large command, and yields between slices of work. `state` changes only in the last
 * slice, so reads, hashes and snapshots taken before then see the previous entry. The caller must
 * not apply another entry in the meantime.
 */
export function* applyInSlices(
  state: CellState,
  index: LogIndex,
  command: Long,
  slice: Slice,
): Generator<undefined, Applied> {
  const prepared = yield* prepareSubmit(state, index, command, slice);
  return applyPrepared(state, index, command, prepared);
}

function applyPrepared(
  state: CellState,
  index: LogIndex,
  command: Command,
  prepared: PreparedRun | undefined,
): Applied {
  skip(state, index);
  if (command.type === 'genesis') return genesis(state, command);
  if (state.cellId === '')
    return {
      reply: refuse('REQUEST_INVALID', 'this cell has not been initialised yet'),
      events: [],
    };
  state.now = timeAfter(state, command.now);
  const { mergingInto: movingTo } = state.lineage;
  if (state.closedFor === '' && movingTo !== '' && refusedWhenMoving.has(command.type))
    return {
      reply: refuse('CELL_CLOSED', `this cell is merging into cell ${movingTo}`),
      events: [],
    };
  // A cell that closed after a merge is frozen, because the merge target has already imported its
  // state.
  if (state.closedFor !== '' && (movingTo !== '' || isRefusedWhenClosed(state, command))) {
    return {
      reply: refuse('CELL_CLOSED', `this cell was closed and merged into cell ${state.closedFor}`),
      events: [],
    };
  }
  // A takeover edits runs between entries, which a replica that starts from a snapshot does not see.
  if (state.editedKeys.size > 0) state.editedKeys.clear();
  const applied = applyOnce(state, command, () => applyFounded(state, index, command, prepared));
  if (state.editedKeys.size + state.lineage.divergedCells.size === 0) return applied;
  const events = [...applied.events];
  if (command.type !== 'adopt') overtakeStalled(state, events);
  settleHeld(state, events);
  return { ...applied, events };
}

/** Advances the applied index past an entry without a command (noop or config). */
export function skip(state: CellState, index: LogIndex): void {
  assert(
    Number.isSafeInteger(index) && index > state.appliedIndex,
    `entry ${index} cannot follow ${state.appliedIndex}`,
  );
  state.appliedIndex = index;
}

const refusedWhenClosed: ReadonlySet<Command['type']> = new Set([
  'submit',
  'submitPart',
  'rerun',
  'sessionOpen',
  'claimBatch',
  'hedgeBatch',
  'reuse',
  'close',
  'trigger',
  'fire',
  'audit',
  'workerClaim',
]);

/**
 * Whether a closed cell refuses this command. The cell is about to be wiped, so it must accept
 * neither new work nor writes to replicated tables.
 */
function isRefusedWhenClosed({ level }: CellState, { type }: Command): boolean {
  const writesRow = type === 'put' || type === 'nodeDrain' || type === 'queuePause';
  return refusedWhenClosed.has(type) || (writesRow && supports(level, 'tables'));
}

/**
 * Commands that would start new work, which is not allowed while the cell merges into another one.
 */
const refusedWhenMoving: ReadonlySet<Command['type']> = new Set([
  'submit',
  'submitPart',
  'rerun',
  'claimBatch',
  'hedgeBatch',
  'reuse',
  'invalidate',
  'adopt',
  'waits',
  'answer',
  'fire',
  'workerClaim',
  'workerLog',
]);

function applyFounded(
  state: CellState,
  index: LogIndex,
  command: Exclude<Command, { type: 'genesis' }>,
  prepared: PreparedRun | undefined,
): Applied {
  switch (command.type) {
    case 'sessionOpen':
      return sessionOpen(state, index, command);
    case 'sessionExpire':
      return sessionExpire(state, command);
    case 'submit':
    case 'rerun':
      return submit(state, command, prepared);
    case 'submitPart':
      return submitPart(state, command, prepared);
    case 'cancel':
      return cancel(state, command);
    case 'claimBatch':
      return claimBatch(state, index, command);
    case 'release':
      return release(state, command);
    case 'results':
      return results(state, command);
    case 'nodeDrain':
      return nodeDrain(state, command);
    case 'retire': {
      if (command.runs.length > ITEMS_PER_ENTRY_MAX)
        return {
          reply: refuse('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} runs in one entry`),
          events: [],
        };
      const events: CellEvent[] = [];
      retire(state, command.runs, events);
      return { reply: ok, events };
    }
    case 'close':
      return close(state, command);
    case 'runPause':
      return runPause(state, command);
    case 'hedgeBatch':
      return hedgeBatch(state, index, command.claims);
    case 'queuePause':
      return queuePause(state, command);
    case 'reuse':
      return reuse(state, command);
    case 'holders':
      return holders(state, command);
    case 'invalidate':
      return invalidate(state, command);
    case 'checkpoint':
      return checkpoint(state, command);
    case 'committing':
      return awaitCopies(state, command);
    case 'level':
      return raise(state, command.level);
    case 'remove':
      return removeRun(state, command.run);
    case 'decide':
      return decide(state, command);
    case 'rival':
      return endDivergedCell(state, command);
    case 'vouch':
      return confirmNodeOff(state, command);
    case 'insist':
      return recoverRuns(state);
    case 'move':
      return move(state, command.senior);
    case 'adopt':
      return importChunk(state, command);
    case 'put':
      return put(state, command);
    case 'delete':
      return remove(state, command);
    case 'audit':
      return audit(state, command.changes);
    case 'notified':
      return notified(state, command);
    case 'alert':
      return alert(state, command);
    case 'trigger':
      return writeTrigger(state, command);
    case 'fire':
      return fire(state, command);
    case 'forgetFiles':
      return forgetFiles(state, command);
    case 'watcher':
      return reportWatcher(state, command);
    case 'waits':
      return advanceWaits(state, command);
    case 'answer':
      return answer(state, command);
    case 'pin':
      return pin(state, command);
    case 'workerClaim':
      return workerClaim(state, index, command);
    case 'workerReturn':
      return workerReturn(state, command);
    case 'workerLog':
      return workerLog(state, command);
    case 'pack':
      return pack(state, command);
    case 'unpack':
      return unpack(state, command);
    case 'packLost':
      return packLost(state, command);
    case 'commandPart':
      return commandPart(state, command, (whole) => applyFounded(state, index, whole, undefined));
    default:
      return unreachable(command);
  }
}

function genesis(state: CellState, command: Extract<Command, { type: 'genesis' }>): Applied {
  const { cellId, clusterName, createdAt, founder } = command;
  if (state.cellId !== '')
    return { reply: refuse('REQUEST_INVALID', 'this cell is already initialised'), events: [] };
  const texts = [cellId, clusterName, founder].every(
    (text) => text.length <= NAME_LENGTH_MAX && text.isWellFormed(),
  );
  if (cellId === '' || !texts)
    return {
      reply: refuse(
        'REQUEST_INVALID',
        'the genesis command has a missing or invalid cell id or name',
      ),
      events: [],
    };
  state.cellId = cellId;
  state.clusterName = clusterName;
  state.founder = founder;
  if (createdAt > 0 && createdAt <= NOW_MAX_MS) state.createdAt = state.now = Math.floor(createdAt);
  return { reply: ok, events: [] };
}

function cancel(
  state: CellState,
  { run: number, reason }: Extract<Command, { type: 'cancel' }>,
): Applied {
  const run = state.runs.get(number);
  if (run === undefined)
    return { reply: refuse('RUN_NOT_FOUND', `run ${number} does not exist`), events: [] };
  if (isRunFinal(run.phase))
    return {
      reply: refuse(
        'RUN_FINAL',
        `run ${run.shortId} has already ${run.phase === 'cancelled' ? 'been cancelled' : run.phase}`,
      ),
      events: [],
    };
  const events: CellEvent[] = [];
  cancelRun(state, run, reason, events, true, 'user');
  recordCancel(state, run);
  return { reply: ok, events };
}

function raise(state: CellState, level: number): Applied {
  if (level <= state.level)
    return {
      reply: refuse('REQUEST_INVALID', `this cell is already at level ${state.level}`),
      events: [],
    };
  return { reply: ok, events: raiseLevel(state, level) };
}

/**
 * Starts a merge into the cell `senior`. An empty id aborts the merge, and this cell resumes its
 * work.
 */
function move(state: CellState, senior: CellId | ''): Applied {
  if (senior === state.cellId || senior.length > NAME_LENGTH_MAX || !senior.isWellFormed())
    return {
      reply: refuse('REQUEST_INVALID', 'the merge target must be the id of another cell'),
      events: [],
    };
  state.lineage.mergingInto = senior;
  return { reply: ok, events: [{ type: 'rivals', at: state.now }] };
}

/**
 * Closes this cell permanently. A cell that has accepted a run or a table row closes only after the
 * merge target has imported all of its state.
 */
function close(
  state: CellState,
  { senior, upTo = 0, seniorNodes = [] }: Extract<Command, { type: 'close' }>,
): Applied {
  const isTaken =
    state.lineage.mergingInto === senior &&
    state.sharedRevision <= upTo &&
    [...state.runs.values()].every(({ revision }) => revision <= upTo);
  if (state.established && !isTaken)
    return {
      reply: refuse(
        'REQUEST_INVALID',
        'this cell cannot close until the merge target has imported all of its runs',
      ),
      events: [],
    };
  if (
    senior === '' ||
    senior === state.cellId ||
    senior.length > NAME_LENGTH_MAX ||
    !senior.isWellFormed()
  ) {
    return {
      reply: refuse('REQUEST_INVALID', 'the merge target must be the id of another cell'),
      events: [],
    };
  }
  state.closedFor = senior;
  if (seniorNodes.length > 0) addAbsent(state, senior, seniorNodes);
  return { reply: ok, events: [{ type: 'closed', senior }] };
}
