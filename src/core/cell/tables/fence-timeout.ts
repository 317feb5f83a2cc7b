/**
 * Reads the tables of the fence timeout. `fenceTimeout` has what a user has set. `fenceGrants` has,
 * for each cell, the longest lease that its leaders may have granted. A leader writes that row before
 * it grants a lease, and keeps it until the lease has ended, so later leaders and other cells know
 * how long to wait. Its row OVERLOAD_KEY acts like the user's setting, but the leader writes it.
 */
import { FENCE_TIMEOUT_KEY, OVERLOAD_KEY } from '../../../records/fence-timeout.ts';
import type { Tables } from './snapshot.ts';
import type { Row } from './table.ts';
import { decodeValue } from './values.ts';

interface State {
  readonly tables: Tables;
  readonly cellId: string;
}

function msOf({ versions }: Row): number {
  return decodeValue('fenceTimeout', versions[0].value)!.ms;
}

/** Returns the timeout that a user has set, or 0. If a merge left several, the newest applies. */
export function wantedFenceMs({ tables }: State): number {
  const row = tables.fenceTimeout.rows.get(FENCE_TIMEOUT_KEY)?.at(-1);
  return row === undefined ? 0 : msOf(row);
}

/** Returns the longest lease that each cell may have granted. */
export function fenceGrants({ tables }: State): Map<string, number> {
  const { rows } = tables.fenceGrants;
  return new Map(Array.from(rows, ([cell, all]) => [cell, Math.max(...all.map(msOf))]));
}

/** Returns the timeout that a user or an overloaded leader has requested, or 0. */
export function requestedFenceMs(state: State): number {
  const overload = state.tables.fenceGrants.rows.get(OVERLOAD_KEY) ?? [];
  return Math.max(wantedFenceMs(state), ...overload.map(msOf));
}

/** Returns the length of the leases that this cell may grant now, or 0 for the profile's. */
export function grantedFenceMs(state: State): number {
  const requestedMs = requestedFenceMs(state);
  return requestedMs === 0 ? 0 : Math.min(requestedMs, fenceGrants(state).get(state.cellId) ?? 0);
}

/**
 * Returns the longest lease that a node may hold. It includes the user's setting, because the cell
 * that this one has split from may have begun to grant it since.
 */
export function longestFenceMs(state: State): number {
  const settings = state.tables.fenceTimeout.rows.get(FENCE_TIMEOUT_KEY) ?? [];
  return Math.max(0, ...settings.map(msOf), ...fenceGrants(state).values());
}
