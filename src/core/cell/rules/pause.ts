/**
 * Pauses a run or the whole queue, and drains a node. No new modules are claimed, but existing
 * claims continue and their results count. From level 5 on, each pause or drain is a row in
 * a replicated table, so that a merge does not undo a resume.
 */
import { PAUSE_KEY, tables } from '../../../records/tables.ts';
import type { NodeId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { owePendingStatus } from '../../../features/notifications/core/statuses.ts';
import type { CommandOf } from '../spec/commands.ts';
import { supports } from '../spec/level.ts';
import { DRAINED_NODES_MAX, NAME_LENGTH_MAX, REASON_LENGTH_MAX } from '../spec/limits.ts';
import { clip, editRun } from '../state/mutate.ts';
import { lowerAllMemory } from '../state/scheduling/raised-memory.ts';
import { ok, type Applied, rejected, rejectedAsFinal } from '../spec/reply.ts';
import { isRunFinal, type CellState, type Pause, type RunRecord } from '../state/state.ts';
import { pauseOf, put, putRow, remove, writeOf } from './table-rows.ts';
import { createRow, deleteRows, emptyTable } from '../tables/table.ts';
import { encodeValue } from '../tables/values.ts';
import type { CellEvent } from '../spec/types.ts';
import { runsOfKey } from '../state/requests/duplicates.ts';
import { factsChanged, factValue, pausedStageOf, pauseOfRun } from '../state/requests/facts.ts';
import { lastTurn, sortGroup } from '../state/scheduling/groups.ts';
import { isHeldByRestore } from '../state/trigger-runs.ts';
import { taskPause } from './task-pause.ts';

export const pauseRules = { runPause, queuePause, taskPause, nodeDrain };

/** Pauses or resumes a run. If the run is paused several times, the first reason is kept. */
export function runPause(state: CellState, command: CommandOf<'runPause'>): Applied {
  const { run: number, on, reason } = command;
  const run = state.runs.get(number);
  if (run === undefined) return rejected('RUN_NOT_FOUND', `run ${number} does not exist`);
  if (isRunFinal(run.phase)) return rejectedAsFinal(run);
  if (!on && run.paused === null) return { reply: ok, events: [] };
  if (supports(state.level, 'mergeFacts'))
    return { reply: ok, events: pauseRequest(state, run, command) };
  if (!supports(state.level, 'tables')) {
    if (on && run.paused !== null) return { reply: ok, events: [] };
    return { reply: ok, events: setPaused(state, run, on ? newPause(state, reason) : null) };
  }
  const table = (editRun(state, run).pauses ??= emptyTable());
  const row = {
    key: PAUSE_KEY,
    row: '',
    value: pauseValue(reason),
    write: writeOf(state, command),
  };
  if (on) putRow(table, tables.pauses, row, state.now);
  else deleteRows(table, PAUSE_KEY);
  return { reply: ok, events: setPaused(state, run, pauseOf(table)) };
}

/** Writes a pause or a resume to the table `runPauses`, and applies it to the request's runs. */
function pauseRequest(
  state: CellState,
  run: RunRecord,
  command: CommandOf<'runPause'>,
  stageMin = 0,
): CellEvent[] {
  const { requestKey: key } = run;
  const { reason, at } = run.paused ?? newPause(state, command.reason);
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
  if (!on && isHeldByRestore(state, run)) owePendingStatus(state, run, true);
  if (run.group !== null && isHeldByRestore(state, run)) {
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
  if (supports(state.level, 'tables')) {
    const row = { table: 'pauses', key: PAUSE_KEY, row: '', write: writeOf(state, command) };
    return on ? put(state, { ...row, value: pauseValue(reason) }) : remove(state, row);
  }
  if ((state.queuePaused !== null) === on) return { reply: ok, events: [] };
  state.queuePaused = on ? newPause(state, reason) : null;
  return { reply: ok, events: [{ type: 'queuePaused', on, at: state.now }] };
}

function newPause(state: CellState, reason: string): Pause {
  return { reason: clip(reason, REASON_LENGTH_MAX), at: state.now };
}

function pauseValue(reason: string): string {
  return encodeValue('pauses', { reason: clip(reason, REASON_LENGTH_MAX) });
}

/** Drains or undrains a node. The node does not need to have a session. */
function nodeDrain(state: CellState, command: CommandOf<'nodeDrain'>): Applied {
  const { node, on } = command;
  if (node === '' || node.length > NAME_LENGTH_MAX || !node.isWellFormed())
    return rejected('NODE_NOT_FOUND', 'the node id is not valid');
  if (supports(state.level, 'tables')) {
    const row = { table: 'drains', key: node, row: '', write: writeOf(state, command) };
    return on ? put(state, { ...row, value: encodeValue('drains', {}) }) : remove(state, row);
  }
  if (state.drained.has(node) === on) return { reply: ok, events: [] };
  if (on && state.drained.size >= DRAINED_NODES_MAX)
    return rejected(
      'LIMIT_EXCEEDED',
      `at most ${DRAINED_NODES_MAX} nodes can be drained at a time`,
    );
  if (on) state.drained.add(node);
  else state.drained.delete(node);
  lowerAllMemory(state);
  return { reply: ok, events: [{ type: 'nodeDrain', node, on }] };
}

/** Undrains a node that left gracefully, so that it accepts work when it returns. */
export function undrainDeparted(state: CellState, node: NodeId): CellEvent[] {
  if (supports(state.level, 'tables'))
    return remove(state, { table: 'drains', key: node, row: '' }).events;
  return state.drained.delete(node) ? [{ type: 'nodeDrain', node, on: false }] : [];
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
