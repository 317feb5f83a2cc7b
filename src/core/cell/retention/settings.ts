/** Combines the retention settings of a run's pipeline and of the cluster with the defaults. */
import { RETENTION_KEY, type RetentionSettings } from '../../../records/retention.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import {
  CACHED_RESULT_AGE_MAX_MS,
  FINISHED_AGE_MAX_MS,
  KEEP_LAST_DEFAULT,
} from '../spec/limits.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import type { Row } from '../tables/table.ts';
import { decodeValue } from '../tables/values.ts';

/** `cacheAgeMs` is absent unless a user has set it, because only then does it retain runs and files. */
export type Retention = RetentionSettings & Required<Omit<RetentionSettings, 'cacheAgeMs'>>;

const DEFAULTS: Retention = { ageMs: FINISHED_AGE_MAX_MS, keepLast: KEEP_LAST_DEFAULT, maxRuns: 0 };

const decoded = new WeakMap<readonly Row[], Retention>();

/**
 * Returns the cluster's settings. If a merge has left several rows, each setting has the value that
 * retains most, because a removal cannot be undone.
 */
export function clusterRetention({ tables }: CellState): Retention {
  const rows = tables.retention.rows.get(RETENTION_KEY);
  if (rows === undefined) return DEFAULTS;
  return getOrCreate(decoded, rows, () =>
    rows
      .map(({ versions }) => ({ ...DEFAULTS, ...decodeValue('retention', versions[0].value) }))
      .reduce((a, b) => ({
        ageMs: Math.max(a.ageMs, b.ageMs),
        keepLast: Math.max(a.keepLast, b.keepLast),
        maxRuns: a.maxRuns === 0 || b.maxRuns === 0 ? 0 : Math.max(a.maxRuns, b.maxRuns),
        ...longerCacheAge(a, b),
      })),
  );
}

function longerCacheAge(...sides: Retention[]): Pick<Retention, 'cacheAgeMs'> {
  if (sides.every(({ cacheAgeMs }) => cacheAgeMs === undefined)) return {};
  const ages = sides.map(({ cacheAgeMs }) => cacheAgeMs ?? CACHED_RESULT_AGE_MAX_MS);
  return { cacheAgeMs: Math.max(...ages) };
}

function configuredCacheAge(state: CellState, { spec }: RunRecord): number | undefined {
  return spec.retention?.cacheAgeMs ?? clusterRetention(state).cacheAgeMs;
}

/** Returns how long the cached results of a run may stay unused. */
export function cacheAgeOf(state: CellState, run: RunRecord): number {
  return configuredCacheAge(state, run) ?? CACHED_RESULT_AGE_MAX_MS;
}

/** Whether a user has set `cache-age`, so that cached results retain this run and their artifacts. */
export function hasCacheAge(state: CellState, run: RunRecord): boolean {
  return configuredCacheAge(state, run) !== undefined;
}

/** Returns how long a run is retained, unless a count decides otherwise. */
export function retentionAgeOf(state: CellState, { spec }: RunRecord): number {
  return spec.retention?.ageMs ?? clusterRetention(state).ageMs;
}

/**
 * Whether a user has chosen the age of a run. The cluster's row has an age whichever of its settings
 * was changed, so there the default value does not count.
 */
export function hasExplicitAge(state: CellState, { spec }: RunRecord): boolean {
  return spec.retention?.ageMs !== undefined || clusterRetention(state).ageMs !== DEFAULTS.ageMs;
}

/** Whether a user has asked for a run to be retained for longer than the default. */
export function hasLongRetention(state: CellState, run: RunRecord): boolean {
  return retentionAgeOf(state, run) > FINISHED_AGE_MAX_MS;
}
