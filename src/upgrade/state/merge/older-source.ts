/**
 * Converts what a merge source below level 10 has sent. A node of 0.7.0 may still be in such a cell,
 * and logs of level 10 contain such imports, so these rules never change.
 */
import { PAUSE_KEY } from '../../../records/tables.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { partedAt, type MergeHeader, type Sender } from '../../../core/cell/merge/chunks.ts';
import { removeObsolete } from '../../../core/cell/merge/removals.ts';
import { guardEffects } from '../../../core/cell/rules/partitions/removed-copies.ts';
import { mergeTables } from '../../../core/cell/rules/table-rows.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import { findRun, isLatest } from '../../../core/cell/state/accessors.ts';
import type { Origin } from '../../../core/cell/state/lineage/lineage-state.ts';
import { editRun } from '../../../core/cell/state/mutate.ts';
import { indexFinishedRepair } from '../../../core/cell/state/finished/repair-index.ts';
import { recordRepair, withRepairs } from '../../../core/cell/state/requests/repairs.ts';
import { rememberForeignKeys } from '../../../core/cell/state/requests/requests.ts';
import { indexLiveRun } from '../../../core/cell/state/scheduling/live-runs.ts';
import {
  isRunFinal,
  type CellState,
  type Pause,
  type RunRecord,
  type Writable,
} from '../../../core/cell/state/state.ts';
import { emptyTables, type Tables } from '../../../core/cell/tables/snapshot.ts';
import { emptyTable, newRow, type Table } from '../../../core/cell/tables/table.ts';
import { encodeValue } from '../../../core/cell/tables/values.ts';
import { deriveFacts, earlierInLog } from './facts.ts';
import { migrateForeignKeys } from './removed-runs.ts';

/** The first level with replicated tables. */
const TABLES_LEVEL = 5;
/** The first level that has cancels, pauses and removals in tables. */
const FACTS_LEVEL = 6;
/** The first level whose reruns have `repairs`. */
const REPAIRS_LEVEL = 10;

/** Whether a source records its removed runs only in its request keys. */
export function lacksTombstones({ level }: Sender): boolean {
  return level < FACTS_LEVEL;
}

/** Imports the request keys of a source that `lacksTombstones`. */
export function takeOlderKeys(
  state: CellState,
  { requests, requestHorizon }: MergeHeader,
  events: CellEvent[],
): void {
  rememberForeignKeys(state, migrateForeignKeys(state, requests), requestHorizon);
  removeObsolete(state, events);
  for (const run of state.runs.values()) guardEffects(state, run, events);
}

/**
 * Imports the drained nodes and the queue pause from the merge header of a source without tables,
 * which does not record undrains or resumes.
 */
export function takeOlderFlags(
  state: CellState,
  sender: Sender,
  { drained, queuePaused }: MergeHeader,
  events: CellEvent[],
): void {
  if (sender.level >= TABLES_LEVEL) return;
  const pause = isNews(state, sender, queuePaused) ? queuePaused : null;
  events.push(...mergeTables(state, migratedTables(drained, pause)));
}

/**
 * Converts a run that has just been decoded.
 * @param own This cell's record of the run.
 */
export function convertOlderRun(
  state: CellState,
  sender: Sender,
  run: Writable<RunRecord>,
  home: Origin,
  own: RunRecord | undefined,
): void {
  if (sender.level < TABLES_LEVEL && !isRunFinal(run.phase)) {
    // The run keeps its idempotency keys, which contain the run id.
    run.legacyKeyPrefix = run.runId;
    const isKnown = own !== undefined && !isNews(state, sender, run.paused);
    run.pauses = run.paused === null || isKnown ? null : pauseTable(run.paused);
  }
  if (sender.level < FACTS_LEVEL) {
    deriveFacts(state, run);
    run.earlierRuns = own?.earlierRuns ?? earlierInLog(state, run, home);
  }
}

/** Sets `repairs` in a rerun or resume that has been imported without it. */
export function completeRepair(state: CellState, sender: Sender, run: RunRecord): void {
  if (sender.level >= REPAIRS_LEVEL) return;
  const { spec } = run;
  const earlier = run.rerunOfId || spec.occasion?.rerunOf || spec.resumes?.run;
  if (spec.repairs !== undefined || !earlier || isLatest(earlier)) return;
  const migrated = withRepairs(state, spec, findRun(state, earlier));
  if (migrated === spec) return;
  editRun(state, run).spec = migrated;
  if (isRunFinal(run.phase)) {
    recordRepair(state, run);
    indexFinishedRepair(state, run);
  } else indexLiveRun(state, run);
}

/**
 * Whether a pause began after the partition started. This cell already has any older pause, and may
 * have lifted it since.
 */
function isNews(state: CellState, sender: Sender, pause: Pause | null): pause is Pause {
  return pause !== null && pause.at > (sender.partedAt || partedAt(state));
}

/** Row ids are derived from the old state, so cells that convert it separately agree on them. */
function migratedTables(drained: Iterable<NodeId>, queuePaused: Pause | null): Tables {
  const { drains } = emptyTables();
  for (const node of drained)
    drains.rows.set(node, [newRow(`migrated ${node}`, encodeValue('drains', {}), 0)]);
  return { ...emptyTables(), drains, pauses: pauseTable(queuePaused) };
}

function pauseTable(pause: Pause | null): Table {
  const table = emptyTable();
  if (pause === null) return table;
  const value = encodeValue('pauses', { reason: pause.reason });
  table.rows.set(PAUSE_KEY, [newRow(`migrated ${pause.at}`, value, pause.at)]);
  return table;
}
