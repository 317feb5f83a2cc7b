/** Limits of runs that stream. See DESIGN.md. */
import type { RunRecord } from '../state/state.ts';

const WINDOW_BYTES_MIN = 16 * 1024 * 1024;
/** A round takes time in proportion to the number of items, so its size must grow with that too. */
const WINDOW_BYTES_PER_ITEM = 8 * 1024;
/** The number of outputs that one round publishes or checks. */
export const ROUND_OUTPUTS_MAX = 1000;
/** The time between two attempts to publish to a share that is full. */
export const SHARE_FULL_WAIT_MS = 10_000;

/** Results of at most this total size never pause a run, however many items await their delivery. */
export function windowBytes({ modules }: RunRecord): number {
  return Math.max(WINDOW_BYTES_MIN, WINDOW_BYTES_PER_ITEM * modules.length);
}

/** A round begins early once this much is ready, so that small results share one round. */
export function roundBytesMin(run: RunRecord): number {
  return windowBytes(run) / 2;
}

/**
 * A round takes no further results beyond this size, so that it soon frees their space.
 * @param source Whether its node has the results, must fetch them, or must do so while it lacks space.
 */
export function roundBytesMax(run: RunRecord, source: 'local' | 'fetched' | 'squeezed'): number {
  return { local: 4 * windowBytes(run), fetched: windowBytes(run), squeezed: 0 }[source];
}
