/**
 * The one function that changes a cell: `apply(state, index, command)`. Deterministic (its only input is the log), fast
 * (nothing is copied, nothing idle is looked at) and total: a command that makes no sense is answered, never thrown.
 */
import { assert, unreachable } from '../lib/assert.ts';
import type { CellId, LogIndex } from '../lib/ids.ts';
import { drained, type Slice } from '../lib/slice.ts';
import { adopt } from './merge/import.ts';
import { checkpoint } from './rules/checkpoints.ts';
import { claimBatch, release } from './rules/claims.ts';
import { awaitCopies } from './rules/awaiting-copies.ts';
import { holders } from './rules/holders.ts';
import { decide } from './rules/decide.ts';
import { cancelRun } from './rules/finish.ts';
import { removeRun, retire } from './rules/retention.ts';
import { hedgeBatch } from './rules/hedges.ts';
import { invalidate } from './rules/invalidate.ts';
import { TABLES_LEVEL } from './spec/level.ts';
import { ITEMS_PER_ENTRY_MAX, NAME_LENGTH_MAX, NOW_MAX_MS } from './spec/limits.ts';
import { raiseLevel } from './rules/migration.ts';
import { nodeDrain, queuePause, runPause } from './rules/pause.ts';
import { ok, refuse, type Applied } from './spec/reply.ts';
import { results } from './rules/results.ts';
import { addAbsent, endRival, insist, vouch } from './rules/diverged-cells.ts';
import { reuse } from './rules/reuse.ts';
import { sessionExpire, sessionOpen } from './rules/sessions.ts';
import { isRunFinal, timeAfter, type CellState } from './state/state.ts';
import { prepareSubmit, submit, submitPart, type PreparedRun } from './rules/submit.ts';
import { put, remove } from './rules/table-rows.ts';
import type { CellEvent, Command } from './spec/types.ts';
import { applyOnce } from './state/writes.ts';

export type { Applied } from './spec/reply.ts';
export type { CellState } from './state/state.ts';

/**
 * Applies the command of log entry `index` to `state`, in place.
 * @param index must rise from call to call: an entry applied twice is a bug, and ends the process.
 * @returns the answer for the proposer and what changed, in order.
 */
export function apply(state: CellState, index: LogIndex, command: Command): Applied {
  return mayTakeLong(command)
    ? drained((slice) => applyInSlices(state, index, command, slice))
    : applyPrepared(state, index, command, undefined);
}

export type Long = Extract<Command, { type: 'submit' | 'submitPart' | 'rerun' }>;

/** Is this a command that `applyInSlices` does in slices? All others are done in one. */
export function mayTakeLong(command: Command): command is Long {
  return command.type === 'submit' || command.type === 'submitPart' || command.type === 'rerun';
}

/**
 * The same, in slices. Until the last one nothing of `state` changes, so that whatever reads, hashes or keeps it sees the
 * entry before; and nobody else may change it until then: entries are applied one after the other.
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
    return { reply: refuse('REQUEST_INVALID', 'this cell has no Genesis yet'), events: [] };
  state.now = timeAfter(state, command.now);
  const { movingTo } = state.kin;
  if (state.closedFor === '' && movingTo !== '' && refusedWhenMoving.has(command.type))
    return {
      reply: refuse('CELL_CLOSED', `this cell is being taken in by ${movingTo}`),
      events: [],
    };
  // What another cell has taken over stays as it was then.
  if (state.closedFor !== '' && (movingTo !== '' || isRefusedWhenClosed(state, command))) {
    return {
      reply: refuse('CELL_CLOSED', `this cell was closed in favour of ${state.closedFor}`),
      events: [],
    };
  }
  return applyOnce(state, command, () => applyFounded(state, index, command, prepared));
}

/** An entry without a command (noop, config) was applied. */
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
]);

/** A cell that is about to be wiped must not acknowledge a row. */
function isRefusedWhenClosed({ level }: CellState, { type }: Command): boolean {
  const writesRow = type === 'put' || type === 'nodeDrain' || type === 'queuePause';
  return refusedWhenClosed.has(type) || (writesRow && level >= TABLES_LEVEL);
}

/** What would begin something new. */
const refusedWhenMoving: ReadonlySet<Command['type']> = new Set([
  'submit',
  'submitPart',
  'rerun',
  'claimBatch',
  'hedgeBatch',
  'reuse',
  'invalidate',
  'adopt',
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
      return claimBatch(state, index, command.claims);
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
      return reuse(state, command.claims);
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
      return endRival(state, command);
    case 'vouch':
      return vouch(state, command);
    case 'insist':
      return insist(state);
    case 'move':
      return move(state, command.senior);
    case 'adopt':
      return adopt(state, command);
    case 'put':
      return put(state, command);
    case 'delete':
      return remove(state, command);
    default:
      return unreachable(command);
  }
}

function genesis(state: CellState, command: Extract<Command, { type: 'genesis' }>): Applied {
  const { cellId, clusterName, createdAt, founder } = command;
  if (state.cellId !== '')
    return { reply: refuse('REQUEST_INVALID', 'this cell has its Genesis already'), events: [] };
  const texts = [cellId, clusterName, founder].every(
    (text) => text.length <= NAME_LENGTH_MAX && text.isWellFormed(),
  );
  if (cellId === '' || !texts)
    return { reply: refuse('REQUEST_INVALID', 'Genesis without a cell id'), events: [] };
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
  if (run === undefined) return { reply: refuse('RUN_NOT_FOUND', `no run ${number}`), events: [] };
  if (isRunFinal(run.phase))
    return {
      reply: refuse(
        'RUN_FINAL',
        `run ${run.shortId} has already ${run.phase === 'cancelled' ? 'been cancelled' : run.phase}`,
      ),
      events: [],
    };
  const events: CellEvent[] = [];
  cancelRun(state, run, reason, events);
  return { reply: ok, events };
}

function raise(state: CellState, level: number): Applied {
  if (level <= state.level)
    return {
      reply: refuse('REQUEST_INVALID', `this cell is at level ${state.level} already`),
      events: [],
    };
  raiseLevel(state, level);
  return { reply: ok, events: [] };
}

/** Everything that is there is sent to the senior cell from here on. Its answer may not come: then all goes on. */
function move(state: CellState, senior: CellId | ''): Applied {
  if (senior === state.cellId || senior.length > NAME_LENGTH_MAX || !senior.isWellFormed())
    return { reply: refuse('REQUEST_INVALID', 'a cell moves to another one'), events: [] };
  state.kin.movingTo = senior;
  return { reply: ok, events: [{ type: 'rivals', at: state.now }] };
}

/** One-way. A cell in which a Submit was ever accepted has promised to keep it: another one has to have it first. */
function close(
  state: CellState,
  { senior, upTo = 0, seniorNodes = [] }: Extract<Command, { type: 'close' }>,
): Applied {
  const isTaken =
    state.kin.movingTo === senior &&
    state.sharedRevision <= upTo &&
    [...state.runs.values()].every(({ revision }) => revision <= upTo);
  if (state.established && !isTaken)
    return {
      reply: refuse('REQUEST_INVALID', 'a cell closes when another one has all of its runs'),
      events: [],
    };
  if (
    senior === '' ||
    senior === state.cellId ||
    senior.length > NAME_LENGTH_MAX ||
    !senior.isWellFormed()
  ) {
    return {
      reply: refuse('REQUEST_INVALID', 'a cell closes in favour of another one'),
      events: [],
    };
  }
  state.closedFor = senior;
  if (seniorNodes.length > 0) addAbsent(state, senior, seniorNodes);
  return { reply: ok, events: [{ type: 'closed', senior }] };
}
