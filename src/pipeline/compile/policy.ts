/** Applies the options with which a submitter overrides the policy in the pipeline file. */
import { runPolicy } from '../../core/cell/spec/policy.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { compileRunPolicy } from '../fields/pipeline/policy.ts';

/** What `--priority` and `--max-parallel` say. */
export interface PolicyOverrides {
  readonly priority?: number | undefined;
  /** 0 = as many as there is room for, whatever the file says. */
  readonly maxParallel?: number | undefined;
}

/** The run as submitted with other words than those of its file. */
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
