/** The log commands `put`, `delete` and `limitSecret`, and the import of another cell's tables. */
import { atLevel } from '../../../records/level.ts';
import { PLACEMENT_KEY } from '../../../records/placement.ts';
import { RETENTION_KEY } from '../../../records/retention.ts';
import {
  isTableName,
  PAUSE_KEY,
  tableLevel,
  tableNames,
  tables,
  type TableDefinition,
  type TableName,
} from '../../../records/tables.ts';
import type { NodeId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { forgetRemovedReceivers } from '../../../features/notifications/core/outbox.ts';
import { limitOf, withLimit } from '../secrets/limits.ts';
import { describeUnusable } from '../secrets/lookup.ts';
import { buryLimits, mergeSecrets } from '../secrets/merge.ts';
import { resealRow } from '../secrets/reseal.ts';
import type { CommandOf } from '../spec/commands.ts';
import { NAME_LENGTH_MAX } from '../spec/limits.ts';
import { lowerAllMemory } from '../state/scheduling/raised-memory.ts';
import { ok, refuse, type Applied, rejected } from '../spec/reply.ts';
import type { CellState, Pause } from '../state/state.ts';
import type { CellEvent, Reply } from '../spec/types.ts';
import { mergeTable } from '../tables/merge.ts';
import type { Tables } from '../tables/snapshot.ts';
import {
  createRow,
  deleteRows,
  editRow,
  isEmpty,
  newRow,
  type RowWrite,
  type Table,
} from '../tables/table.ts';
import { decodeValue } from '../tables/values.ts';
import { mergeTokens } from '../tokens/merge.ts';
import { FENCE_TIMEOUT_KEY } from '../../../records/fence-timeout.ts';

export const rowRules = { put, delete: remove, limitSecret };

type Put = Omit<CommandOf<'put'>, 'type' | 'now'>;
type Delete = Omit<CommandOf<'delete'>, 'type' | 'now'>;

export function put(state: CellState, command: Put): Applied {
  const { table: name, key, value } = command;
  if (!isWritable(state, name)) return unknownTable(state, name);
  if (name === 'nodes') return invalid('a node is added to this table by joining the cluster');
  if (name.startsWith('trigger')) return invalid(`${name} is written by the command \`trigger\``);
  if (!isValidKey(name, key))
    return invalid(
      `a key in ${name} must be ${tables[name].key}, and ${JSON.stringify(key)} is not`,
    );
  const decoded = decodeValue(name, value);
  // A member of the previous release cannot decode newer fields, and all members must agree.
  if (decoded === undefined || atLevel(tables[name].value, state.level)(decoded) !== decoded)
    return invalid(`the value is not valid in ${name}`);
  if (command.reseals !== undefined && !mutant(state.hooks, 'reseal-counts-as-write')) {
    const isChanged = resealRow(state.tables[name], key, command.reseals, value);
    return { reply: ok, events: isChanged ? changed(state, name, [key]) : [] };
  }
  const row = { ...command, write: writeOf(state, command) };
  return store(state, name, name === 'secrets' ? withLimit(row, limitOf(state, key)) : row);
}

function limitSecret(state: CellState, command: CommandOf<'limitSecret'>): Applied {
  const { key, row, triggers } = command;
  const rows = state.tables.secrets.rows.get(key) ?? [];
  if (command.value === '' && rows.length !== 1)
    return rejected('SECRET_UNAVAILABLE', describeUnusable({ name: key, count: rows.length }));
  const value = command.value || rows[0]!.versions[0].value;
  const limit = triggers.length === 0 ? undefined : triggers;
  const limited = withLimit({ key, row, value, write: writeOf(state, command) }, limit);
  if (!isValidKey('secrets', key) || decodeValue('secrets', limited.value) === undefined)
    return invalid('the secret or its limit is not valid');
  return store(state, 'secrets', limited);
}

function store(state: CellState, name: TableName, row: RowWrite): Applied {
  const reply = putRow(state.tables[name], tables[name], row, state.now);
  return { reply, events: reply === ok ? changed(state, name, [row.key]) : [] };
}

/**
 * Writes a row to any table, including one that is not cluster-wide, such as the pauses of a run.
 */
export function putRow(
  table: Table,
  { kind, keysMax, isWriteOnce, isSetting }: TableDefinition,
  { key, row: id, value, write }: RowWrite,
  now: number,
): Reply {
  const rows = table.rows.get(key) ?? [];
  const [first] = rows;
  if (first === undefined && table.rows.size >= keysMax)
    return refuse('LIMIT_EXCEEDED', `the table is full: it holds at most ${keysMax} keys`);
  if (isSetting === true) {
    createRow(table, key, write, value, now);
    return ok;
  }
  if (id === '' && (first === undefined || kind === 'flag')) {
    createRow(table, key, write, first?.versions[0].value ?? value, first?.at ?? now);
    return ok;
  }
  if (isWriteOnce === true)
    return rows.some((row) => row.id === newRow(write, value, now).id)
      ? ok
      : refuse('REQUEST_INVALID', `${key} already exists`);
  const [row, another] = rows.filter((one) => id === '' || one.id === id);
  if (row === undefined) return refuse('REQUEST_INVALID', `${key} has no row ${id}`);
  if (another !== undefined) {
    const ids = rows.map((one) => one.id).join(', ');
    return refuse('REQUEST_INVALID', `${key} has several rows since a merge; name one of ${ids}`);
  }
  editRow(table, key, row, write, value);
  return ok;
}

export function remove(state: CellState, { table: name, key, row }: Delete): Applied {
  if (!isWritable(state, name)) return unknownTable(state, name);
  if (name === 'nodes' && state.sessionOfNode.has(key as NodeId)) {
    const message = `${state.nodeNames.get(key as NodeId) ?? key} is online, or was a few seconds ago`;
    return rejected('NODE_ONLINE', message);
  }
  const table = state.tables[name];
  if (!table.rows.has(key)) return { reply: ok, events: [] };
  if (name === 'secrets') buryLimits(table, key, row);
  deleteRows(table, key, row === '' ? undefined : row);
  if (mutant(state.hooks, 'tombstones-dropped')) table.tombstones.clear();
  return { reply: ok, events: changed(state, name, [key]) };
}

export function mergeTables(state: CellState, other: Tables): CellEvent[] {
  return tableNames.flatMap((name) => {
    if (isEmpty(other[name])) return [];
    const table = state.tables[name];
    const keys = new Set([...table.rows.keys(), ...other[name].rows.keys()]);
    const ignoresRemovals = name === 'secrets' && mutant(state.hooks, 'removed-secret-returns');
    const narrows = name === 'tokens' && !mutant(state.hooks, 'token-limits-not-merged');
    const merge = narrows ? mergeTokens : name === 'secrets' ? mergeSecrets : mergeTable;
    merge(table, ignoresRemovals ? { ...other[name], tombstones: new Set() } : other[name]);
    return changed(state, name, keys);
  });
}

/** Returns a command's write id. A command without one is identified by its position in the log. */
export function writeOf(state: CellState, { write }: { readonly write?: string }): string {
  return write ?? `${state.cellId} ${state.appliedIndex}`;
}

export function pauseOf(table: Table | null): Pause | null {
  const row = table?.rows.get(PAUSE_KEY)?.[0];
  return row === undefined
    ? null
    : { ...decodeValue('pauses', row.versions[0].value)!, at: row.at };
}

function changed(state: CellState, name: TableName, keys: Iterable<string>): CellEvent[] {
  state.sharedRevision = state.appliedIndex;
  // A cell with rows or tombstones has data that must survive, so mark it as established. It then
  // merges into another cell instead of being wiped.
  if (!mutant(state.hooks, 'rows-do-not-establish')) state.established = true;
  return views[name]?.(state, [...keys]) ?? [];
}

type View = (state: CellState, keys: readonly string[]) => CellEvent[];

/**
 * For each table, the function that updates the state fields which mirror it. The mirrors exist for
 * code that runs on every claim.
 */
const views: Partial<Record<TableName, View>> = {
  drains(state, keys) {
    const events: CellEvent[] = [];
    for (const node of keys as readonly NodeId[]) {
      const on = state.tables.drains.rows.has(node);
      if (state.drained.has(node) === on) continue;
      if (on) state.drained.add(node);
      else state.drained.delete(node);
      events.push({ type: 'nodeDrain', node, on });
    }
    if (events.length > 0) lowerAllMemory(state);
    return events;
  },
  receivers: forgetRemovedReceivers,
  outbox: forgetRemovedReceivers,
  undelivered: forgetRemovedReceivers,
  burstSummaries: forgetRemovedReceivers,
  pauses(state) {
    const wasOn = state.queuePaused !== null;
    state.queuePaused = pauseOf(state.tables.pauses);
    const on = state.queuePaused !== null;
    return on === wasOn ? [] : [{ type: 'queuePaused', on, at: state.now }];
  },
  taskPauses: (state) => [{ type: 'taskPauses', at: state.now }],
};

const REDUCER_TABLES = [
  'epochs',
  'runCancels',
  'runPauses',
  'runReruns',
  'approvalReruns',
  'removedRuns',
  'triggerWithdrawals',
  'triggerTimes',
  'backfills',
  'triggerHolds',
  'triggerAlerts',
  'triggerMarks',
  'uploads',
  'commitStatuses',
  'repositories',
  'repositoryRefs',
  'historySegments',
  'historyMarks',
  'historyDeletions',
  'keptRuns',
  'retentionOverrides',
  'burstSummaries',
  'expiredResults',
  'repairedRuns',
  'startedJobs',
  'droppedFailures',
];

/** No command writes a table that some member may not know, or that only the reducer writes. */
function isWritable({ level }: CellState, name: string): name is TableName {
  return isTableName(name) && !REDUCER_TABLES.includes(name) && level >= tableLevel(name);
}

function isValidKey(name: TableName, key: string): boolean {
  if (name === 'pauses') return key === PAUSE_KEY;
  if (name === 'placement') return key === PLACEMENT_KEY;
  if (name === 'retention') return key === RETENTION_KEY;
  if (name === 'fenceTimeout') return key === FENCE_TIMEOUT_KEY;
  return key !== '' && key.length <= NAME_LENGTH_MAX && key.isWellFormed();
}

function unknownTable(state: CellState, name: string): Applied {
  const known = tableNames.filter((one) => isWritable(state, one));
  return invalid(`there is no table ${JSON.stringify(name)}; tables: ${known.join(', ')}`);
}

function invalid(message: string): Applied {
  return rejected('REQUEST_INVALID', message);
}
