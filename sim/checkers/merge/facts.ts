/** What a state knows that must outlast a restore: its runs, its rows and its removals of rows. */
import { cancelledFor, findRun, isRejected } from '../../../src/core/cell/state/accessors.ts';
import { findTombstone } from '../../../src/core/cell/state/lineage/tombstones.ts';
import { cancelOf } from '../../../src/core/cell/state/requests/facts.ts';
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { RunId } from '../../../src/core/lib/ids.ts';
import type { TableName } from '../../../src/records/tables.ts';

export interface Fact {
  readonly invariant: 'S221' | 'S222' | 'S225';
  /** Says what it means if the fact does not hold. It also identifies the fact. */
  readonly loss: string;
  readonly holdsIn: (state: CellState) => boolean;
}

/** The tables that users write. The reducer deletes rows of most others without a tombstone. */
const USER_TABLES: readonly TableName[] = [
  'drains',
  'fenceTimeout',
  'pauses',
  'placement',
  'receivers',
  'retention',
  'secrets',
  'taskPauses',
  'tokens',
  'triggers',
  'workers',
];

export function* factsIn(state: CellState): Generator<Fact> {
  for (const { requestKey } of state.runs.values()) yield runExists(requestKey);
  for (const table of USER_TABLES) {
    const { rows, tombstones } = state.tables[table];
    for (const [key, all] of rows) for (const { id } of all) yield rowExists(table, key, id);
    for (const id of tombstones) yield rowIsRemoved(table, id);
  }
}

export function* successesIn({ runs }: CellState): Generator<Fact> {
  for (const { requestKey, phase } of runs.values())
    if (phase === 'succeeded') yield runHasSucceeded(requestKey);
}

/** Only users' cancels count, because a merge decides the others again. */
export function* cancelsIn(state: CellState): Generator<Fact> {
  for (const run of state.runs.values())
    if (cancelOf(state, run) !== undefined && cancelledFor(run) !== undefined)
      yield runIsCancelled(run.requestKey);
}

export function runExists(key: string): Fact {
  return {
    invariant: 'S221',
    loss: `the run of request ${key} is missing`,
    holdsIn: (state) =>
      phasesOf(state, key).length > 0 || wasRemoved(state, key) || isInBacklog(state, key),
  };
}

export function runHasId(key: string, runId: RunId): Fact {
  return {
    invariant: 'S222',
    loss: `run ${runId}, which was acknowledged for request ${key}, has lost its ID`,
    holdsIn: (state) => findRun(state, runId)?.requestKey === key || wasRemoved(state, key),
  };
}

function runHasSucceeded(key: string): Fact {
  return {
    invariant: 'S221',
    loss: `the run of request ${key} has lost its success`,
    holdsIn: (state) => phasesOf(state, key).includes('succeeded') || wasRemoved(state, key),
  };
}

/** A success or a rejection on the other branch outranks a cancel. */
function runIsCancelled(key: string): Fact {
  const isSettled = (run: RunRecord): boolean =>
    cancelledFor(run) !== undefined || run.phase === 'succeeded' || run.modules.some(isRejected);
  return {
    invariant: 'S221',
    loss: `the run of request ${key} has lost its cancel`,
    holdsIn: (state) => runsOf(state, key).some(isSettled) || wasRemoved(state, key),
  };
}

function rowExists(table: TableName, key: string, id: string): Fact {
  return {
    invariant: 'S225',
    loss: `row ${id} of ${key} in the table ${table} is missing`,
    holdsIn: (state) => hasRow(state, table, id) || state.tables[table].tombstones.has(id),
  };
}

function rowIsRemoved(table: TableName, id: string): Fact {
  return {
    invariant: 'S225',
    loss: `the removal of row ${id} from the table ${table} is lost`,
    holdsIn: (state) => !hasRow(state, table, id) && state.tables[table].tombstones.has(id),
  };
}

function hasRow({ tables }: CellState, table: TableName, id: string): boolean {
  return [...tables[table].rows.values()].some((rows) => rows.some((row) => row.id === id));
}

function runsOf({ runs }: CellState, key: string): RunRecord[] {
  return [...runs.values()].filter(({ requestKey }) => requestKey === key);
}

function phasesOf(state: CellState, key: string): string[] {
  return runsOf(state, key).map((run) => run.phase);
}

function wasRemoved(state: CellState, key: string): boolean {
  return findTombstone(state, key) !== undefined;
}

/** A postponed job's run may have become a record again, and have been cancelled as one. */
function isInBacklog({ backlog, now }: CellState, key: string): boolean {
  return backlog.withKey(key).length > 0 || backlog.keptKeys.get(key, now)?.cancel !== undefined;
}
