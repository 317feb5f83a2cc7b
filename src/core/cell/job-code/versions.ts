/** Reads the versions of its trigger from which a job has its code. */
import type { Fence } from '../../lib/ids.ts';
import type { RunSpec } from '../spec/types.ts';
import type { RunRecord } from '../state/state.ts';

/** Returns the first fence of the job's current code, or 0 if it has never been updated. */
export function updateFence({ occasion }: RunSpec): Fence {
  return occasion?.code?.versions.at(-1)?.fence ?? 0;
}

/** Tells apart the specs that one run has had. It is 0 for the first. */
export function codeEditOf(spec: RunSpec): number {
  return updateFence(spec) === 0 ? 0 : spec.occasion!.code!.edit;
}

/** Returns the ID of the trigger's version that an execution ran, if it is known. */
export function versionOfExecution({ occasion }: RunSpec, fence: Fence): string | undefined {
  return occasion?.code?.versions.findLast((version) => version.fence <= fence)?.id;
}

/**
 * Whether an execution may have run other code than its job has now. The fences of two sides of a
 * partition do not tell which came first.
 */
export function mayHaveRunOtherCode({ spec, shared }: RunRecord, fence: Fence): boolean {
  const since = updateFence(spec);
  return since !== 0 && (shared || fence < since);
}
