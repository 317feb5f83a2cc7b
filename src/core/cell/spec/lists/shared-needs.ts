/**
 * All items of a `foreach` get the same values from their dependencies. Values with a long list are
 * sent once to each node and process, because a copy for each item would take quadratic time.
 */
import { isOpaque } from '../../../lib/values/opaque-json.ts';
import type { OutputValues } from '../../../lib/values/output-values.ts';

/** Lists up to this length are sent with every item. */
export const UNSHARED_LIST_LENGTH_MAX = 100;
/** The same for the size of a list, which may have a few large elements. */
const UNSHARED_LIST_BYTES_MAX = 64 * 1024;
/** The number of `foreach` modules whose values a sender expects a receiver to remember. */
export const SHARED_NEEDS_MAX = 4;

/** Whether the output values of a dependency are worth sharing among items. */
export function hasLongList(values: OutputValues): boolean {
  return Object.values(values).some((value) =>
    isOpaque(value)
      ? value.listLength > UNSHARED_LIST_LENGTH_MAX ||
        (value.listLength > 0 && value.bytes > UNSHARED_LIST_BYTES_MAX)
      : Array.isArray(value) && value.length > UNSHARED_LIST_LENGTH_MAX,
  );
}

/** Stores an entry as the most recently used one, and evicts the oldest ones beyond `max`. */
export function keepRecent<K, V>(map: Map<K, V>, key: K, value: V, max: number): void {
  map.delete(key);
  map.set(key, value);
  for (const oldest of map.keys()) if (map.size > max) map.delete(oldest);
}
