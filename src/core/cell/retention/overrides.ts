/** The table `retentionOverrides`, which tells users where a bound has overridden their settings. */
import { RETENTION_OVERRIDES_MAX } from '../../../records/limits.ts';
import type { StateLimit } from '../../../records/retention.ts';
import { trimOldest } from '../../lib/collections/trim-oldest.ts';
import type { CellState } from '../state/state.ts';
import { copiesAt, storeCombined } from '../tables/combined.ts';

export interface RetentionOverride {
  /** The name of the trigger or pipeline. */
  readonly name: string;
  readonly limit: StateLimit;
  /** When a run was last removed early, in wall-clock ms. */
  readonly at: number;
}

/** How long an override is shown. */
const SHOWN_MS = 30 * 24 * 3_600_000;

export function recordOverride(state: CellState, name: string, limit: StateLimit): void {
  const { rows } = state.tables.retentionOverrides;
  rows.delete(name);
  storeCombined(state, 'retentionOverrides', name, { limit, at: Math.floor(state.now) });
  trimOldest(rows, RETENTION_OVERRIDES_MAX);
}

/** Returns the recent overrides, newest first. */
export function recentOverrides(state: CellState): RetentionOverride[] {
  const newestFirst = (a: { at: number }, b: { at: number }): number => b.at - a.at;
  return Array.from(state.tables.retentionOverrides.rows.keys(), (name) => ({
    name,
    ...copiesAt(state, 'retentionOverrides', name).sort(newestFirst)[0]!,
  }))
    .filter(({ at }) => state.now - at < SHOWN_MS)
    .sort(newestFirst);
}
