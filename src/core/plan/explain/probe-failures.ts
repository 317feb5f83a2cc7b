/** The errors of a node's probes. They explain its capabilities, and never affect planning. */
import { PROBE_FAILURE_LENGTH_MAX, PROBE_FAILURES_MAX } from '../../../records/capabilities.ts';
import { FIXED_PATH_TOOL } from '../../cell/spec/builtin-tools.ts';
import type { Requirement } from '../../cell/spec/matching.ts';
import type { Capabilities } from '../../cell/spec/types.ts';

export const GPU_PROBE = 'gpu';

/** @param failures Replace the earlier ones. If there are too many, the first ones are kept. */
export function withProbeFailures(
  { probeFailures: _earlier, ...capabilities }: Capabilities,
  failures: readonly (readonly [probe: string, error: string])[],
): Capabilities {
  if (failures.length === 0) return capabilities;
  const kept = failures
    .slice(0, PROBE_FAILURES_MAX)
    .map(
      ([probe, error]) => [probe, error.slice(0, PROBE_FAILURE_LENGTH_MAX).toWellFormed()] as const,
    );
  return { ...capabilities, probeFailures: Object.fromEntries(kept) };
}

/** Returns the probes whose failure would keep a node from meeting a requirement. */
export function probesOf({ requires, usesGpus, fixedPath }: Requirement): string[] {
  return [
    ...Object.keys(requires.tools),
    ...(usesGpus ? [GPU_PROBE] : []),
    ...(fixedPath ? [FIXED_PATH_TOOL] : []),
  ];
}
