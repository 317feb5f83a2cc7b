/**
 * Pauses a run or the whole queue, and drains a node. No new modules are claimed, but existing
 * claims continue and their results count. Each pause or drain is a row in
 * a replicated table, so that a merge does not undo a resume.
 */
import { PAUSE_KEY } from '../../../records/tables.ts';
import type { NodeId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { owePendingStatus } from '../../../features/notifications/core/statuses.ts';
import type { CommandOf } from '../spec/commands.ts';
import { NAME_LENGTH_MAX, REASON_LENGTH_MAX } from '../spec/limits.ts';
import { clip, editRun } from '../state/mutate.ts';
import { ok, type Applied, rejected, rejectedAsFinal } from '../spec/reply.ts';
import { isRunFinal, type CellState, type Pause, type RunRecord } from '../state/state.ts';
import { put, remove, writeOf } from './table-rows.ts';
import { createRow, deleteRows } from '../tables/table.ts';
import { encodeValue } from '../tables/values.ts';
import type { CellEvent } from '../spec/types.ts';
import { runsOfKey } from '../state/requests/duplicates.ts';
import { factsChanged, factValue, pausedStageOf, pauseOfRun } from '../state/requests/facts.ts';
import { lastTurn, sortGroup } from '../state/scheduling/groups.ts';
import { isOnHold } from '../state/trigger-runs.ts';
import { taskPause } from './task-pause.ts';

export const pauseRules = { runPause, queuePause, taskPause, nodeDrain };

/** Pauses or resumes a run. If the run is paused several times, the first reason is kept. */
export function runPause(state: CellState, command: CommandOf<'runPause'>): Applied {
  const { run: number, on } = command;
  const run = state.runs.get(number);
  if (run === undefined) return rejected('RUN_NOT_FOUND', `run ${number} does not exist`);
  if (isRunFinal(run.phase)) return rejectedAsFinal(run);
  if (!on && run.paused === null) return { reply: ok, events: [] };
  return { reply: ok, events: pauseRequest(state, run, command) };
}

/** Writes a pause or a resume to the table `runPauses`, and applies it to the request's runs. */
function pauseRequest(
  state: CellState,
  run: RunRecord,
  command: CommandOf<'runPause'>,
  stageMin = 0,
): CellEvent[] {
  const { requestKey: key } = run;
  const { reason, at } = run.paused ?? {
    reason: clip(command.reason, REASON_LENGTH_MAX),
    at: state.now,
  };
  const write = `${writeOf(state, command)} ${key}`;
  const value = factValue(run, reason, Math.max(stageMin, pausedStageOf(state, run)));
  if (command.on) createRow(state.tables.runPauses, key, write, value, at);
  else deleteRows(state.tables.runPauses, key);
  if (mutant(state.hooks, 'run-pauses-not-merged')) state.tables.runPauses.tombstones.clear();
  factsChanged(state, 'runPauses');
  const events: CellEvent[] = [];
  for (const one of runsOfKey(state, key))
    if (!isRunFinal(one.phase)) applyPause(state, one, events);
  return events;
}

/** Pauses or resumes a live run, as the table `runPauses` says. */
export function applyPause(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const pause = pauseOfRun(state, run);
  if (pause?.at !== run.paused?.at || pause?.reason !== run.paused?.reason)
    events.push(...setPaused(state, run, pause));
}

export function setPaused(state: CellState, run: RunRecord, pause: Pause | null): CellEvent[] {
  const on = pause !== null;
  const wasOn = run.paused !== null;
  const writable = editRun(state, run);
  if (!on && isOnHold(state, run)) owePendingStatus(state, run, true);
  if (run.group !== null && isOnHold(state, run)) {
    // Later runs of its concurrency group have passed it, and one of them may be in progress.
    writable.turn = lastTurn(state, run) + 1;
    sortGroup(run.group);
  }
  writable.paused = pause;
  if (on === wasOn) return [];
  writable.phase = on ? 'paused' : run.startedAt === 0 ? 'queued' : 'running';
  return [{ type: 'runPaused', run: run.number, runId: run.runId, on, at: state.now }];
}

export function queuePause(state: CellState, command: CommandOf<'queuePause'>): Applied {
  const { on, reason } = command;
  const row = { table: 'pauses', key: PAUSE_KEY, row: '', write: writeOf(state, command) };
  return on ? put(state, { ...row, value: pauseValue(reason) }) : remove(state, row);
}

function pauseValue(reason: string): string {
  return encodeValue('pauses', { reason: clip(reason, REASON_LENGTH_MAX) });
}

/** Drains or undrains a node. The node does not need to have a session. */
function nodeDrain(state: CellState, command: CommandOf<'nodeDrain'>): Applied {
  const { node, on } = command;
  if (node === '' || node.length > NAME_LENGTH_MAX || !node.isWellFormed())
    return rejected('NODE_NOT_FOUND', 'the node id is not valid');
  const row = { table: 'drains', key: node, row: '', write: writeOf(state, command) };
  return on ? put(state, { ...row, value: encodeValue('drains', {}) }) : remove(state, row);
}

/** Undrains a node that left gracefully, so that it accepts work when it returns. */
export function undrainDeparted(state: CellState, node: NodeId): CellEvent[] {
  return remove(state, { table: 'drains', key: node, row: '' }).events;
}

/** Pauses a live run, unless it is paused or a user has already lifted a pause with this cause. */
export function pauseOnce(
  state: CellState,
  run: RunRecord,
  cause: string,
  reason: string,
  events: CellEvent[],
  stageMin = 0,
): void {
  if (isRunFinal(run.phase) || run.paused !== null) return;
  const write = `${cause} ${run.requestKey}`;
  const command = { type: 'runPause', now: 0, run: run.number, on: true, reason, write } as const;
  events.push(...pauseRequest(state, run, command, stageMin));
}
