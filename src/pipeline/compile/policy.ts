/** Applies the options with which a submitter overrides the policy in the pipeline file. */
import { runPolicy } from '../../core/cell/spec/policy.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { compileRunPolicy } from '../fields/pipeline/policy.ts';
import { withCacheOverrides, type CacheOverrides } from './cache/cache-overrides.ts';

/** The values of `--priority`, `--max-parallel`, `--keep-failed`, `--no-cache` and `--rerun`. */
export interface PolicyOverrides extends CacheOverrides {
  readonly priority?: number | undefined;
  /** 0 removes any limit that the pipeline file sets. */
  readonly maxParallel?: number | undefined;
  readonly keepFailed?: boolean | undefined;
}

/** Returns the run with the overrides applied to its policy. */
export function withOverrides(given: RunSpec, overrides: PolicyOverrides): RunSpec {
  const { priority, maxParallel, keepFailed } = overrides;
  const spec = withCacheOverrides(
    keepFailed === true ? { ...given, keepFailed } : given,
    overrides,
  );
  if (priority === undefined && maxParallel === undefined) return spec;
  const before = runPolicy(spec);
  const { policy: _policy, ...rest } = spec;
  return {
    ...rest,
    ...compileRunPolicy({
      ...before,
      priority: priority ?? before.priority,
      parallelMax: maxParallel ?? before.parallelMax,
    }),
  };
}
