/**
 * The reducer: `apply(state, index, command)` is the only function that changes a cell's state. It
 * is deterministic, because the log is its only input. It is fast, because it copies nothing and
 * skips idle runs. It is total: an invalid command gets an error reply and never throws.
 */
import { assert } from '../lib/assert.ts';
import type { CellId, LogIndex } from '../lib/ids.ts';
import { runToCompletion, type Slice } from '../lib/slice.ts';
import { pin } from './images/pins.ts';
import { importChunk } from './merge/import.ts';
import { applyAudited, audit } from './rules/audit.ts';
import { checkpoint } from './rules/executions/checkpoints.ts';
import { claimBatch, release } from './rules/claims.ts';
import { awaitCopies } from './rules/executions/awaiting-copies.ts';
import { holders } from './rules/holders.ts';
import { decide } from './rules/decide.ts';
import { hedgeBatch } from './rules/executions/hedges.ts';
import { invalidate } from './rules/invalidate.ts';
import { pauseRules } from './rules/pause.ts';
import { runRules } from './rules/requests/runs.ts';
import { rowRules } from './rules/table-rows.ts';
import { deadlineRules } from './rules/run-deadline.ts';
import { uploadRules } from './rules/requests/uploads.ts';
import { commands, type CommandOf } from './spec/commands.ts';
import { NAME_LENGTH_MAX, NOW_MAX_MS } from './spec/limits.ts';
import { ok, type Applied, rejected } from './spec/reply.ts';
import { results } from './rules/results.ts';
import { addAbsent, divergedCellRules } from './rules/partitions/diverged-cells.ts';
import { reuse } from './rules/reuse/reuse.ts';
import { sessionExpire, sessionOpen } from './rules/sessions.ts';
import { timeAfter, type CellState } from './state/state.ts';
import {
  prepareSubmit,
  submit,
  submitAtOnce,
  submitPart,
  type PreparedRun,
} from './rules/submit.ts';
import type { Command } from './spec/types.ts';
import { applyOnce } from './state/requests/writes.ts';
import { advanceWaits } from './answers/advance.ts';
import { answer } from './answers/answers.ts';
import { pack, unpack, packLost } from './packs/commands.ts';
import { commandPart } from './packs/parts.ts';
import { settleHeld } from './rules/requests/duplicates.ts';
import { overtakeStalled } from './rules/requests/group-order.ts';
import { start } from './rules/start-ahead.ts';
import { nodesUnavailable } from './rules/every-node/unavailable.ts';
import { historyRules } from '../../features/history/core/rules.ts';
import { workerRules } from '../../features/http-workers/core/rules.ts';
import { notificationRules } from '../../features/notifications/core/rules.ts';
import { repositoryRules } from '../../features/repositories/core/rules.ts';
import { triggerRules } from '../../features/triggers/core/rules.ts';
import { streamRules } from './rules/streams/commands.ts';
import { applyPromoted, backlogRules } from './rules/backlog/promote.ts';
import { cancelJobs } from './rules/backlog/cancel.ts';
import { cancelRuns } from './rules/backlog/cancel-runs.ts';
import { demote } from './rules/backlog/demote.ts';
import { markEarlierFailures } from './rules/failed-jobs.ts';
import { applyEach } from './batches/apply.ts';
import { submitsOf } from './batches/commands.ts';
import { raiseShift } from './state/lineage/run-numbers.ts';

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

export type Long = CommandOf<'submit' | 'submitPart' | 'rerun'>;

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
    return rejected('REQUEST_INVALID', 'this cell has not been initialised yet');
  state.now = timeAfter(state, command.now);
  const { mergingInto: movingTo } = state.lineage;
  if (state.closedFor === '' && movingTo !== '' && commands[command.type].whenMoving === 'refuse')
    return rejected('CELL_CLOSED', `this cell is merging into cell ${movingTo}`);
  // A cell that closed after a merge is frozen, because the merge target has already imported its
  // state.
  if (
    state.closedFor !== '' &&
    (movingTo !== '' || commands[command.type].whenClosed !== 'apply')
  ) {
    return rejected('CELL_CLOSED', `this cell was closed and merged into cell ${state.closedFor}`);
  }
  // A takeover edits runs between entries, which a replica that starts from a snapshot does not see.
  if (state.editedKeys.size > 0) state.editedKeys.clear();
  const applied = applyOnce(state, command, () =>
    applyAudited(state, command, () =>
      applyPromoted(state, command, () => applyFounded(state, index, command, prepared)),
    ),
  );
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

type Founded = Exclude<Command['type'], 'genesis'>;

type Rule<Type extends Founded> = (
  state: CellState,
  command: CommandOf<Type>,
  index: LogIndex,
  prepared: PreparedRun | undefined,
) => Applied;

/** The rule that applies each command. A command without a rule fails the type check. */
const rules: { readonly [Type in Founded]: Rule<Type> } = {
  ...runRules,
  ...pauseRules,
  ...backlogRules,
  cancelJobs,
  cancelRuns,
  demote,
  ...rowRules,
  ...uploadRules,
  ...streamRules,
  ...deadlineRules,
  ...divergedCellRules,
  ...triggerRules,
  ...repositoryRules,
  ...notificationRules,
  ...historyRules,
  ...workerRules,
  sessionOpen: (state, command, index) => sessionOpen(state, index, command),
  sessionExpire,
  submit: (state, command, _index, prepared) => submit(state, command, prepared),
  rerun: (state, command, _index, prepared) => submit(state, command, prepared),
  submitPart: (state, command, _index, prepared) => submitPart(state, command, prepared),
  submitJobs: (state, command) => applyEach(state, submitsOf(command), submitAtOnce),
  claimBatch: (state, command, index) => claimBatch(state, index, command),
  hedgeBatch: (state, { claims }, index) => hedgeBatch(state, index, claims),
  start,
  nodesUnavailable,
  release,
  results,
  reuse,
  holders,
  invalidate,
  checkpoint,
  committing: awaitCopies,
  decide,
  level: (state, { level }) => raise(state, level),
  move: (state, { senior }) => move(state, senior),
  adopt: importChunk,
  close,
  audit: (state, { changes }) => audit(state, changes),
  waits: advanceWaits,
  answer,
  pin,
  pack,
  unpack,
  packLost,
  commandPart: (state, command, index) =>
    commandPart(state, command, (whole) => applyFounded(state, index, whole, undefined)),
};

function applyFounded(
  state: CellState,
  index: LogIndex,
  command: CommandOf<Founded>,
  prepared: PreparedRun | undefined,
): Applied {
  if ('shift' in command) raiseShift(state, command.shift ?? 0);
  const rule = rules[command.type] as Rule<Founded>;
  return rule(state, command, index, prepared);
}

function genesis(state: CellState, command: CommandOf<'genesis'>): Applied {
  const { cellId, clusterName, createdAt, founder } = command;
  if (state.cellId !== '') return rejected('REQUEST_INVALID', 'this cell is already initialised');
  const texts = [cellId, clusterName, founder].every(
    (text) => text.length <= NAME_LENGTH_MAX && text.isWellFormed(),
  );
  if (cellId === '' || !texts)
    return rejected(
      'REQUEST_INVALID',
      'the genesis command has a missing or invalid cell id or name',
    );
  state.cellId = cellId;
  state.clusterName = clusterName;
  state.founder = founder;
  if (createdAt > 0 && createdAt <= NOW_MAX_MS) state.createdAt = state.now = Math.floor(createdAt);
  return { reply: ok, events: [] };
}

/** The cell's own level is accepted, because a new log states its level even if that is the lowest. */
function raise(state: CellState, level: number): Applied {
  if (level < state.level)
    return rejected('REQUEST_INVALID', `this cell is already at level ${state.level}`);
  state.level = level;
  markEarlierFailures(state);
  return { reply: ok, events: [] };
}

/**
 * Starts a merge into the cell `senior`. An empty id aborts the merge, and this cell resumes its
 * work.
 */
function move(state: CellState, senior: CellId | ''): Applied {
  if (senior === state.cellId || senior.length > NAME_LENGTH_MAX || !senior.isWellFormed())
    return rejected('REQUEST_INVALID', 'the merge target must be the id of another cell');
  state.lineage.mergingInto = senior;
  return { reply: ok, events: [{ type: 'rivals', at: state.now }] };
}

/**
 * Closes this cell permanently. A cell that has accepted a run or a table row closes only after the
 * merge target has imported all of its state.
 */
function close(
  state: CellState,
  { senior, upTo = 0, seniorNodes = [] }: CommandOf<'close'>,
): Applied {
  const isTaken =
    state.lineage.mergingInto === senior &&
    state.sharedRevision <= upTo &&
    state.backlog.revision <= upTo &&
    [...state.runs.values()].every(({ revision }) => revision <= upTo);
  if (state.established && !isTaken)
    return rejected(
      'REQUEST_INVALID',
      'this cell cannot close until the merge target has imported all of its runs',
    );
  if (
    senior === '' ||
    senior === state.cellId ||
    senior.length > NAME_LENGTH_MAX ||
    !senior.isWellFormed()
  ) {
    return rejected('REQUEST_INVALID', 'the merge target must be the id of another cell');
  }
  state.closedFor = senior;
  if (state.lineage.terms.length > 0) state.lineage.importedUpTo = upTo;
  if (seniorNodes.length > 0) addAbsent(state, senior, seniorNodes);
  return { reply: ok, events: [{ type: 'closed', senior }] };
}
