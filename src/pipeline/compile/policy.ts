/** Applies the options with which a submitter overrides the policy in the pipeline file. */
import { runPolicy } from '../../core/cell/spec/policy.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { compileRunPolicy } from '../fields/pipeline/policy.ts';

/** The values of `--priority` and `--max-parallel`. */
export interface PolicyOverrides {
  readonly priority?: number | undefined;
  /** 0 removes any limit that the pipeline file sets. */
  readonly maxParallel?: number | undefined;
}

/** Returns the run with the overrides applied to its policy. */
export function withOverrides(spec: RunSpec, { priority, maxParallel }: PolicyOverrides): RunSpec {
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
