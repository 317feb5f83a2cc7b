/** Reads the `sleepers` table, which lists the nodes that sleep on purpose or can be woken. */
import type { Sleeper } from '../../../records/automation/elastic.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { Row, Table } from './table.ts';
import { decodeValue } from './values.ts';

interface State {
  readonly tables: { readonly sleepers: Table };
}

/** Rows are immutable, so each is decoded once. */
const decoded = new WeakMap<Row, readonly Sleeper[]>();

function valuesOf(row: Row): readonly Sleeper[] {
  const values =
    decoded.get(row) ?? row.versions.map(({ value }) => decodeValue('sleepers', value)!);
  decoded.set(row, values);
  return values;
}

/** Returns the record of a node. If a merge left several, the most recent one is used. */
export function sleeperOf({ tables }: State, node: NodeId): Sleeper | undefined {
  return tables.sleepers.rows
    .get(node)
    ?.flatMap(valuesOf)
    .reduce((latest, one) => (one.at > latest.at ? one : latest));
}

export function allSleepers(state: State): [NodeId, Sleeper][] {
  const nodes = [...state.tables.sleepers.rows.keys()].sort() as NodeId[];
  return nodes.map((node) => [node, sleeperOf(state, node)!]);
}

/** Whether a node is asleep or about to sleep. It then gets neither work nor a vote. */
export function isResting(state: State, node: NodeId): boolean {
  return (sleeperOf(state, node)?.phase ?? 'awake') !== 'awake';
}
