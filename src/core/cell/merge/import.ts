/**
 * Imports the state of another cell, one run at a time. An unknown run is added whole. If both
 * cells have a run, their progress is combined: a module that finished on either side is finished.
 * Importing the same data twice is therefore harmless. See src/core/cell/merge/DESIGN.md.
 */
import { isSkeinError } from '../../../errors.ts';
import { EncodedReader, damaged } from '../../lib/encoded-value.ts';
import { type CellId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import {
  mergeHistory,
  noteMovedRun,
  noteReturnedRun,
} from '../../../features/history/core/rules.ts';
import { mergeTables } from '../rules/table-rows.ts';
import { readForeignRun } from '../snapshot/restore.ts';
import type { CommandOf } from '../spec/commands.ts';
import { supports } from '../spec/level.ts';
import { runIdOf } from '../spec/run-id.ts';
import { ok, refuse, type Applied } from '../spec/reply.ts';
import type { CellEvent, Reply } from '../spec/types.ts';
import { mergeAuditLog, readAuditEntries } from '../state/audit.ts';
import { advanceEvents, eventPosition, reclaimAlias } from '../state/lineage/lineage.ts';
import { hasPackedValues } from '../state/packs/refs.ts';
import { addPart, lastPartOf, rememberForeignKeys } from '../state/requests/requests.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import { settleTombstones, tombstoneHorizon } from '../state/lineage/tombstones.ts';
import { readWrites, rememberWrites } from '../state/requests/writes.ts';
import { readTables } from '../tables/snapshot.ts';
import { settleProgress } from '../../../features/triggers/core/progress.ts';
import { oweFinalStatus, settleStatuses } from '../../../features/notifications/core/statuses.ts';
import { alignRanTimes, noteResult } from '../../../features/triggers/core/occasions/ran-times.ts';
import { triggerIds } from '../occasions/rows.ts';
import { pauseOvertaken } from '../../../features/repositories/core/overtaken.ts';
import {
  releaseMergedDeliveries,
  settleWithdrawals,
  stopIfWithdrawn,
} from '../../../features/triggers/core/withdrawals.ts';
import {
  HEADER_KEYS,
  readMergeHeader,
  readOrigins,
  readSender,
  WITH_VALUES,
  type MergeHeader,
  type Sender,
} from './chunks.ts';
import { shiftedTime, shiftTimes } from './clock-offset.ts';
import { mergeTermHistory, readTermHistory } from '../state/lineage/term-history.ts';
import {
  freeOrigins,
  isGoneForGood,
  isIdTaken,
  knownAs,
  requestWithFreeId,
  withFreeId,
  withOrigins,
} from './origins.ts';
import {
  discardIfRemoved,
  hasExpiredRunOf,
  pauseUnknownToSource,
  removeObsolete,
} from './removals.ts';
import {
  endIfDuplicateRemoved,
  guardEffects,
  pauseStale,
} from '../rules/partitions/removed-copies.ts';
import { pauseReruns } from '../rules/requests/reruns.ts';
import { importRun, mergeRun } from './runs.ts';
import { importsFrom, trackSource } from './source-cell.ts';
import { fateOf } from './fate.ts';
import { settleRequests } from '../rules/requests/duplicates.ts';
import { debounceAfterMerge } from './debounce.ts';
import { recordRepair } from '../state/requests/repairs.ts';
import { cancelGoneRun, takeJob, takeKeys, takeRemaining } from './stored-jobs.ts';
import { promoteRequest } from '../rules/backlog/promote.ts';
import { readOrigin } from '../backlog/sections.ts';
import { doubtedCells, noteSeen } from '../state/backlog/seen.ts';
import {
  completeRepair,
  convertOlderRun,
  lacksTombstones,
  takeOlderFlags,
  takeOlderKeys,
} from '../../../upgrade/state/merge/older-source.ts';
import { lastNumber } from '../state/lineage/run-numbers.ts';
import { readRates } from '../state/scheduling/rates.ts';

type ImportCommand = CommandOf<'adopt'>;

/**
 * A run cannot continue from packed values. If it has finished here, the reply names it, and the
 * leader loads this cell's values before it asks the source for the rest.
 */
function askForValues({ summary, number, runId, shortId }: RunRecord): Reply {
  if (summary) return { type: 'run', run: number, runId, duplicate: true };
  return refuse('BLOB_NOT_FOUND', `run ${shortId} must be sent with its values`);
}

/** Stores one part of a merge chunk, and imports the chunk when its last part arrives. */
export function importChunk(state: CellState, command: ImportCommand): Applied {
  const { cell, key, part, parts, bytes } = command;
  const submit = {
    type: 'submitPart',
    now: 0,
    requestKey: `${cell}/${key}`,
    part,
    parts,
    bytes,
  } as const;
  const all = lastPartOf(state, submit);
  const added = addPart(state, submit, 'merge chunk');
  if (added !== 'whole') return { reply: added.reply, events: [] };
  const plain = all === undefined ? undefined : state.hooks.decodeMergeChunk(all);
  const events: CellEvent[] = [];
  try {
    const reply = unpack(state, command, new EncodedReader(plain, 'merge chunk'), events);
    return { reply, events };
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return {
      reply: refuse('REQUEST_INVALID', `invalid merge chunk from cell ${cell}: ${error.message}`),
      events,
    };
  }
}

/** Imports a complete merge chunk. The chunk is fully validated before the state changes. */
function unpack(
  state: CellState,
  command: ImportCommand,
  reader: EncodedReader,
  events: CellEvent[],
): Reply {
  const what = reader.text();
  const sender = readSender(new EncodedReader(reader.list(), 'sender'));
  if (what === 'cell') return takeHeader(state, command, sender, readMergeHeader(reader), events);
  if (what === 'terms') return takeTerms(state, reader, events);
  if (what === 'provisional' && supports(state.level, 'provisionalTerms'))
    return takeProvisionalTerms(state, reader);
  if (what === 'job') return takeJob(state, command.cell, sender, reader, events);
  if (what === 'keys') return takeKeys(state, sender, reader);
  if (what === 'remaining') return takeRemaining(state, reader, events);
  if (what === 'tables') takeTables(state, command.cell, sender, reader, events);
  else if (what === 'run') {
    const refusal = takeRun(state, command, sender, reader, events);
    if (refusal !== undefined) return refusal;
    state.established = true;
    if (sender.position >= eventPosition(state)) advanceEvents(state, sender.position);
  } else throw damaged(`unknown merge chunk type ${what}`);
  return ok;
}

function takeProvisionalTerms({ lineage, cellId }: CellState, reader: EncodedReader): Reply {
  mergeTermHistory(lineage.provisionalTerms, readTermHistory(reader.list()), cellId);
  return ok;
}

/**
 * The terms certify that all other chunks have arrived. That is only certain within one term of this
 * cell, because a node that is restored from an image forgets chunks and is then elected again.
 */
function takeTerms(state: CellState, reader: EncodedReader, events: CellEvent[]): Reply {
  const [terms, firstTerm] = [readTermHistory(reader.list()), reader.count()];
  const seen = reader.remaining > 0 ? reader.list().map(readOrigin) : [];
  const own = state.lineage.terms.find(({ cell }) => cell === state.cellId);
  if (own?.starts.at(-1)?.term !== firstTerm && !mutant(state.hooks, 'import-unchecked'))
    return refuse('RUN_NOT_FOUND', 'the cluster has held an election since the merge began');
  mergeTermHistory(state.lineage.terms, terms, state.cellId);
  state.backlog.isUsed ||= seen.length > 0;
  const ignored = new Set([state.cellId, ...doubtedCells(state)]);
  for (const upTo of seen) if (!ignored.has(upTo.cell)) noteSeen(state, upTo);
  debounceAfterMerge(state, events);
  return ok;
}

function takeHeader(
  state: CellState,
  { cell, key, staleSession }: ImportCommand,
  sender: Sender,
  header: MergeHeader,
  events: CellEvent[],
): Reply {
  if (key === HEADER_KEYS.changedRuns && !lacksTombstones(sender) && hasExpiredRunOf(state, header))
    return refuse('RUN_NOT_FOUND', 'runs have expired here, so all runs must be sent');
  if (key === HEADER_KEYS.changedRuns && differsBeforeSplit(state, cell, header))
    return refuse(
      'RUN_NOT_FOUND',
      'the two logs differ before the split, so all runs must be sent',
    );
  trackSource(state, cell, header, events, staleSession);
  if (lacksTombstones(sender)) takeOlderKeys(state, header, events);
  else {
    const requests = header.requests.map((request) => requestWithFreeId(state, request));
    rememberForeignKeys(state, requests, header.requestHorizon);
    pauseUnknownToSource(state, header, events);
  }
  for (const [node, name] of header.nodeNames)
    if (!state.nodeNames.has(node)) state.nodeNames.set(node, name);
  takeOlderFlags(state, sender, header, events);
  advanceEvents(state, sender.position);
  return ok;
}

/** Whether the source has other entries than this cell where it believes them to be the same. */
function differsBeforeSplit(state: CellState, source: CellId, { requests }: MergeHeader): boolean {
  return (
    state.lineage.former.some(({ id, isContradicted }) => id === source && isContradicted) ||
    requests.some((one) => one.isKept && isIdTaken(state, one, one.key, one.at))
  );
}

function takeTables(
  state: CellState,
  cell: CellId,
  sender: Sender,
  reader: EncodedReader,
  events: CellEvent[],
): void {
  const [tables, writes] = [readTables(reader.list()), readWrites(reader.list())];
  const ownTriggers = triggerIds(state);
  const entries = readAuditEntries(reader);
  const timeOf = (at: number): number =>
    Math.min(state.now, shiftedTime(at, state.now - sender.now));
  state.rates.merge(readRates(reader, timeOf));
  if (!mutant(state.hooks, 'audit-log-not-merged')) mergeAuditLog(state.audit, entries);
  alignRanTimes(state, tables);
  mergeHistory(state, tables, () => events.push(...mergeTables(state, tables)));
  settleProgress(state);
  settleStatuses(state);
  rememberWrites(state, writes);
  state.sharedRevision = state.appliedIndex;
  for (const { triggers } of importsFrom(state, cell))
    for (const id of triggerIds(state)) if (!ownTriggers.has(id)) triggers.add(id);
  for (const run of state.runs.values()) pauseReruns(state, run, events);
  settleTombstones(state);
  settleWithdrawals(state);
  removeObsolete(state, events);
  for (const run of state.runs.values()) endIfDuplicateRemoved(state, run, events);
  settleRequests(state, events);
  for (const run of state.runs.values()) {
    guardEffects(state, run, events);
    stopIfWithdrawn(state, run, events);
  }
  releaseMergedDeliveries(state, state.runs.values(), events);
}

function takeRun(
  state: CellState,
  { cell, key }: ImportCommand,
  sender: Sender,
  reader: EncodedReader,
  events: CellEvent[],
): Reply | void {
  const sent = readOrigins(reader);
  const number = lastNumber(state);
  const encoded = reader.list();
  let run = readForeignRun(state, encoded, { home: sent[0], number });
  promoteRequest(state, run.requestKey, events);
  const isGone = run.wasStored && isGoneForGood(state, sender, sent);
  const homes = isGone ? sent : withFreeId(state, sent, run);
  if (homes !== sent) run = readForeignRun(state, encoded, { home: homes[0], number });
  // A run from before the partition has its time from this cell's clock, so that needs no shift.
  const { submittedAt } = run;
  if (!mutant(state.hooks, 'foreign-times-kept')) shiftTimes(run, state.now - sender.now);
  const known = knownAs(state, homes, run.requestKey);
  const own = state.runs.get(known ?? 0);
  convertOlderRun(state, sender, run, homes[0], own);
  pauseReruns(state, run, events);
  // A job that was cancelled here as a record has left no tombstone, and its run may have succeeded.
  const wasHere = isGone ? submittedAt < tombstoneHorizon(state) : known !== undefined;
  if (own === undefined && discardIfRemoved(state, homes, run, wasHere, events)) return;
  if (supports(state.level, 'reclaimedAliases')) reclaimAlias(state, homes[0], known);
  const free = freeOrigins(state, homes, known);
  if (own === undefined) importRun(state, free, run, events);
  else {
    const fate = fateOf(state, own, run);
    const continues = !fate.base.summary || fate.reopened !== undefined;
    if (continues && !key.endsWith(WITH_VALUES) && [own, run].some(hasPackedValues))
      return askForValues(own);
    mergeRun(state, withOrigins(state, own.number, free), own, fate, events);
  }
  const merged = state.runs.get(own?.number ?? number)!;
  if (isGone) cancelGoneRun(state, merged, events);
  noteMovedRun(state, merged, [submittedAt, own?.submittedAt ?? submittedAt]);
  if (own === undefined) noteReturnedRun(state, merged);
  // The old ID remains as an alias unless another run has it.
  if (own === undefined && homes !== sent && !free.includes(sent[0]))
    events.push({ type: 'runAdopted', run: number, lostId: runIdOf(sent[0].cell, sent[0].number) });
  // The source's tables may lack the result.
  noteResult(state, merged);
  completeRepair(state, sender, merged);
  recordRepair(state, merged);
  oweFinalStatus(state, merged);
  pauseOvertaken(state, merged, events);
  if (isRunFinal(merged.phase)) return;
  for (const { runs } of importsFrom(state, cell)) runs.add(merged.number);
  guardEffects(state, merged, events);
  stopIfWithdrawn(state, merged, events);
  releaseMergedDeliveries(state, [merged], events);
  if (own === undefined && !run.wasStored && submittedAt < tombstoneHorizon(state))
    pauseStale(state, merged, events);
}
