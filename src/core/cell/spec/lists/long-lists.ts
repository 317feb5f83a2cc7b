/** Recognises the texts of a long `foreach` list, for which a module requires `LONG_LISTS_TOOL`. */
import type { ModuleSpec } from '../types.ts';

export const SHORT_TEXT_LENGTH_MAX = 128 * 1024;

export function hasLongDigests({ cacheHints }: ModuleSpec): boolean {
  return (cacheHints?.itemDigests.length ?? 0) > SHORT_TEXT_LENGTH_MAX;
}
