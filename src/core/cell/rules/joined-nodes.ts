/**
 * Maintains the `nodes` table, which lists every node that has joined and has not been removed. A
 * listed node without a session is offline. A temporary node has no row, so it is never offline.
 *
 * The rows are written when sessions open and close, so they cost no log entries. They do not make
 * a cell established: a new cell that only knows its own nodes still closes without a merge.
 */
import type { Capabilities } from '../../../records/capabilities.ts';
import { OFFLINE_NODE_LENGTH_MAX, OFFLINE_NODES_MAX } from '../../../records/limits.ts';
import type { NodeId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { SHORT_LIVED_MS } from '../spec/limits.ts';
import type { CellState, SessionRecord } from '../state/state.ts';
import { sleeperOf } from '../tables/sleepers.ts';
import { createRow, deleteRows, editRow, type Version } from '../tables/table.ts';
import { decodeValue, encodeValue, type ValueOf } from '../tables/values.ts';

export type JoinedNode = ValueOf<'nodes'> & {
  readonly nodeId: NodeId;
  /** Set if the node was asked to sleep, and has not reported back. */
  readonly asleep?: boolean;
};

/** Rows are immutable, and the status reads them several times a second. */
const decoded = new WeakMap<Version, ValueOf<'nodes'>>();

function valueOf(version: Version): ValueOf<'nodes'> {
  const value = decoded.get(version) ?? decodeValue('nodes', version.value)!;
  decoded.set(version, value);
  return value;
}

/** Returns the record of a node. If a merge left several, the most recent one is used. */
export function joinedNode(state: CellState, nodeId: NodeId): JoinedNode | undefined {
  const rows = state.tables.nodes.rows.get(nodeId) ?? [];
  const values = rows.map(({ versions }) => valueOf(versions[0]));
  const [latest] = values.sort((a, b) => b.seenAt - a.seenAt);
  const asleep = sleeperOf(state, nodeId)?.phase === 'asleep';
  return latest && { ...latest, nodeId, ...(asleep && { asleep }) };
}

/** Returns all records of a node. There are several if the sides of a partition each wrote one. */
export function recordsOfNode(state: CellState, nodeId: NodeId): ValueOf<'nodes'>[] {
  const rows = state.tables.nodes.rows.get(nodeId) ?? [];
  return rows.flatMap(({ versions }) => versions.map(valueOf));
}

/** Returns the listed nodes that have no session, most recently seen first. */
export function offlineNodes(state: CellState): JoinedNode[] {
  const found: JoinedNode[] = [];
  for (const node of state.tables.nodes.rows.keys() as Iterable<NodeId>)
    if (!state.sessionOfNode.has(node)) found.push(joinedNode(state, node)!);
  return found.sort((a, b) => b.seenAt - a.seenAt);
}

/** Whether the node has a session, and runs with `--exit-when-idle`. */
export function isTemporary(state: CellState, node: NodeId): boolean {
  return state.sessions.get(state.sessionOfNode.get(node) ?? 0)?.capabilities.temporary === true;
}

/** Whether the cell lists its nodes, and this one is not among them. */
export function isUnlisted(state: CellState, node: NodeId): boolean {
  return !state.sessionOfNode.has(node) && !state.tables.nodes.rows.has(node);
}

/**
 * Lists a node that had no session before this one. It gets a new row, so that its return survives
 * a removal on the other side of a partition.
 */
export function recordArrival(state: CellState, session: SessionRecord): void {
  const table = state.tables.nodes;
  if (session.capabilities.temporary === true) return deleteRows(table, session.nodeId);
  const [first] = table.rows.get(session.nodeId) ?? [];
  // A new identity with the name of a stopped node replaces it, as when a container is recreated.
  if (first === undefined)
    for (const { nodeId, name, stopped } of offlineNodes(state))
      if (stopped && name === session.name) deleteRows(table, nodeId);
  const tools = joinedNode(state, session.nodeId)?.tools;
  const value = encodeValue('nodes', {
    ...basicsOf(state, session, false),
    ...(tools && { tools }),
  });
  create(state, session.nodeId, value, first?.at ?? state.now);
}

/**
 * Records that a node's session has ended. The existing row is edited, so that a removal on the
 * other side of a partition still applies.
 * @param stopped Whether the node left gracefully.
 */
export function recordDeparture(state: CellState, session: SessionRecord, stopped: boolean): void {
  const table = state.tables.nodes;
  const { nodeId, member, capabilities } = session;
  const rows = table.rows.get(nodeId) ?? [];
  const joinedAt = rows[0]?.at ?? session.openedAt;
  const isGuest = member === '' || capabilities.functions.length > 0;
  const isWakeable = sleeperOf(state, nodeId)?.wakeable !== undefined;
  const isShortLived = stopped && isGuest && !isWakeable && state.now - joinedAt < SHORT_LIVED_MS;
  if (
    isShortLived ||
    capabilities.temporary === true ||
    mutant(state.hooks, 'offline-nodes-forgotten')
  )
    return deleteRows(table, nodeId);
  const value = departed(state, session, stopped);
  if (rows.length === 0) create(state, nodeId, value, joinedAt);
  for (const row of rows) editRow(table, nodeId, row, writeOf(state, nodeId), value);
  if (table.rows.size - state.sessions.size > OFFLINE_NODES_MAX)
    for (const oldest of offlineNodes(state).slice(OFFLINE_NODES_MAX))
      deleteRows(table, oldest.nodeId);
}

function create(state: CellState, nodeId: NodeId, value: string, at: number): void {
  createRow(state.tables.nodes, nodeId, writeOf(state, nodeId), value, at);
  // A merge must send the tables once. Later changes need not hold it up, because the nodes open
  // new sessions in the merge target.
  state.sharedRevision ||= state.appliedIndex;
}

function writeOf({ cellId, appliedIndex }: CellState, node: NodeId): string {
  return `${cellId} ${appliedIndex} ${node}`;
}

function basicsOf(state: CellState, session: SessionRecord, stopped: boolean): ValueOf<'nodes'> {
  const { name, capabilities } = session;
  const { os, arch, slots, roaming } = capabilities;
  const value = { name, os, arch, slots, seenAt: state.now, stopped };
  return roaming === true ? { ...value, roaming } : value;
}

/** Encodes the record of a node that goes offline. Until then, its session has its capabilities. */
function departed(state: CellState, session: SessionRecord, stopped: boolean): string {
  const basics = basicsOf(state, session, stopped);
  const record = { ...basics, capabilities: lasting(session.capabilities) };
  const value = encodeValue('nodes', record);
  if (value.length > OFFLINE_NODE_LENGTH_MAX) return encodeValue('nodes', basics);
  // A node looks for most tools only on demand, so its last session may not list all of them.
  const current = session.capabilities.tools;
  const all = { ...joinedNode(state, session.nodeId)?.tools, ...current };
  const withTools = [all, current].map((tools) => encodeValue('nodes', { ...record, tools }));
  const isValid = (one: string): boolean =>
    one.length <= 2 * OFFLINE_NODE_LENGTH_MAX && decodeValue('nodes', one) !== undefined;
  return withTools.find(isValid) ?? value;
}

/** Keeps what requirements refer to, except for tools, which a node looks for only on demand. */
function lasting(capabilities: Capabilities): Capabilities {
  const { os, arch, slots, memory, gpus, labels, functions, gpuDevices } = capabilities;
  const kept = { os, arch, slots, memory, gpus, labels, functions, tools: {} };
  return gpuDevices === undefined ? kept : { ...kept, gpuDevices };
}
