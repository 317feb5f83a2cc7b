/**
 * The port that evaluates an execution's cache keys (`records/module.ts`) once its input files are
 * known.
 */
import type { Execution } from './executor.ts';

/**
 * @returns for each cache, its key followed by its restore-key prefixes. A cache is skipped if its
 * key calls `hashFiles()`, and no call matches a file.
 * @throws Error if a key cannot be evaluated.
 */
export type EvaluateCacheKeys = (
  execution: Execution,
) => ReadonlyArray<readonly string[] | { readonly whySkipped: string }>;
