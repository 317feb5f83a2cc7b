/**
 * The port that evaluates an execution's cache keys (`records/module.ts`) once its input files are
 * known.
 */
import type { Execution } from './executor.ts';

/**
 * @param report Receives a remark for each `hashFiles()` that matches nothing.
 * @returns for each cache, its key followed by its restore-key prefixes.
 * @throws Error if a key cannot be evaluated.
 */
export type EvaluateCacheKeys = (
  execution: Execution,
  report?: (remark: string) => void,
) => ReadonlyArray<readonly string[]>;
