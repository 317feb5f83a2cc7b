/**
 * Converts state of a lower level, when a cell's level rises or the cell imports from an older
 * one. Row ids are derived from the old state, so cells that migrate separately agree on them.
 */
import { PAUSE_KEY } from '../../../records/tables.ts';
import type { NodeId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { supports } from '../spec/level.ts';
import type { CellEvent } from '../spec/types.ts';
import { editRun } from '../state/mutate.ts';
import {
  isRunFinal,
  type CellState,
  type Pause,
  type RunRecord,
  type Writable,
} from '../state/state.ts';
import { mergeTables } from '../rules/table-rows.ts';
import { emptyTables, type Tables } from '../tables/snapshot.ts';
import { emptyTable, newRow, type Table } from '../tables/table.ts';
import { encodeValue } from '../tables/values.ts';
import { cancelledFor } from '../state/accessors.ts';
import { recordCancel } from '../state/requests/facts.ts';
import {
  rankDuplicatesAgain,
  resolveKey,
  settleHeld,
  settleRequest,
} from '../rules/requests/duplicates.ts';
import { recordRerun } from '../rules/requests/reruns.ts';
import { originOf } from '../state/lineage/lineage.ts';
import { recordEarlierResults } from '../../../features/triggers/core/occasions/results.ts';
import { deriveFacts, earlierInLog } from './released/facts.ts';
import { migrateRemovedRuns } from './released/removed-runs.ts';
import { migrateRepair } from '../state/requests/repairs.ts';

export function raiseLevel(state: CellState, level: number): CellEvent[] {
  const before = state.level;
  state.level = Math.max(before, level);
  if (!supports(before, 'tables') && supports(level, 'tables')) migrateToTables(state);
  const hasNewFacts = !supports(before, 'mergeFacts') && supports(level, 'mergeFacts');
  const events = hasNewFacts ? migrateToFacts(state) : [];
  if (!supports(before, 'stoppedEffects') && supports(level, 'stoppedEffects'))
    rankDuplicatesAgain(state, events);
  if (!supports(before, 'triggerResults')) recordEarlierResults(state);
  if (!supports(before, 'repairs') && supports(level, 'repairs'))
    for (const run of state.runs.values()) migrateRepair(state, run);
  return events;
}

function migrateToFacts(state: CellState): CellEvent[] {
  const events: CellEvent[] = [];
  if (!mutant(state.hooks, 'removals-not-migrated')) migrateRemovedRuns(state);
  for (const run of state.runs.values()) {
    const earlier = earlierInLog(state, run, originOf(state, run.number));
    if (earlier.length > 0 && !mutant(state.hooks, 'key-reuse-not-migrated'))
      editRun(state, run).earlierRuns = earlier;
    if (
      (run.pauses !== null && !mutant(state.hooks, 'pauses-not-migrated')) ||
      cancelledFor(run) !== undefined
    )
      deriveFacts(state, editRun(state, run));
    if (!mutant(state.hooks, 'cancels-not-migrated')) recordCancel(state, run);
  }
  if (!mutant(state.hooks, 'reruns-not-migrated'))
    for (const run of state.runs.values()) recordRerun(state, run, events);
  for (const run of state.runs.values())
    if (!isRunFinal(run.phase)) settleRequest(state, run, events);
  settleHeld(state, events);
  // A merge at a lower level may have left a key at a failed duplicate of a succeeded run.
  if (!mutant(state.hooks, 'keys-not-migrated'))
    for (const run of state.runs.values())
      if (state.requests.get(run.requestKey)?.run === run.number) resolveKey(state, run);
  return events;
}

function migrateToTables(state: CellState): void {
  mergeTables(state, migratedTables(state.drained, state.queuePaused));
  for (const run of state.runs.values())
    if (!isRunFinal(run.phase)) migrateRun(editRun(state, run));
}

export function migratedTables(drained: Iterable<NodeId>, queuePaused: Pause | null): Tables {
  const { drains } = emptyTables();
  for (const node of drained)
    drains.rows.set(node, [newRow(`migrated ${node}`, encodeValue('drains', {}), 0)]);
  return { ...emptyTables(), drains, pauses: pauseTable(queuePaused) };
}

/**
 * Converts a live run to level 5. The run keeps its old idempotency keys, which contain the
 * run id.
 */
export function migrateRun(run: Writable<RunRecord>): void {
  run.legacyKeyPrefix = run.runId;
  run.pauses = run.paused === null ? null : pauseTable(run.paused);
}

function pauseTable(pause: Pause | null): Table {
  const table = emptyTable();
  if (pause === null) return table;
  const value = encodeValue('pauses', { reason: pause.reason });
  table.rows.set(PAUSE_KEY, [newRow(`migrated ${pause.at}`, value, pause.at)]);
  return table;
}
