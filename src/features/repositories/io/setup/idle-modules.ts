/** Finds the modules of a followed repository that would wait for ever, or always be skipped. */
import type { RunSpec } from '../../../../core/cell/spec/types.ts';
import { skippedRunWarning } from '../../../../pipeline/check/skipped-run.ts';
import { probeNodes, type NodeSource } from '../../../../pipeline/placement/probe-nodes.ts';
import { findUnmet, unmetWarnings } from '../../../../pipeline/placement/unmet-requirements.ts';
import type { BuildEvent } from '../../../../records/automation/repository.ts';
import type { UnmetRequirement } from '../../../../records/automation/trigger.ts';
import type { TriggerSummary } from '../../../../runtime/api/triggers.ts';
import type { TryDefaultBranch } from './default-branch.ts';

const NOTHING_TO_SKIP =
  '--skip-unplaceable has found nothing to skip; if a later commit needs it, add the trigger again';

export interface PlacementReview {
  /** The requirements for which the trigger is to skip modules, if there are any. */
  readonly unplaceable?: readonly UnmetRequirement[];
  readonly warnings: readonly string[];
}

/** @param spec The run of the default branch, if it has compiled. */
export async function reviewPlacement(
  spec: RunSpec | undefined,
  cluster: NodeSource,
  isSkipping: boolean,
): Promise<PlacementReview> {
  if (spec === undefined) return { warnings: isSkipping ? [NOTHING_TO_SKIP] : [] };
  // A module that this build skips may run for a tag or a pull request.
  const modules = spec.modules.map(({ condition, ...module }) =>
    condition === undefined || condition.under === 0 ? module : { ...module, condition },
  );
  const whole = { ...spec, modules };
  const nodes = await probeNodes(cluster, whole);
  const warnings = unmetWarnings(whole, nodes, isSkipping);
  if (!isSkipping) return { warnings };
  const unplaceable = findUnmet(whole, nodes);
  return unplaceable.length === 0 ? { warnings: [NOTHING_TO_SKIP] } : { unplaceable, warnings };
}

/** @param manual A manual build of the default branch. Other events may decide its conditions differently. */
export async function skippedBuildWarnings(
  manual: RunSpec,
  trigger: TriggerSummary,
  tryBranch: TryDefaultBranch,
): Promise<string[]> {
  const { repository: settings, schedule } = trigger.on;
  const hasConditions = manual.modules.some(({ condition }) => condition !== undefined);
  if (settings === undefined || !hasConditions) return [];
  const events: BuildEvent[] = schedule.length > 0 ? ['push', 'schedule'] : ['push'];
  const warnings: string[] = [];
  for (const event of events) {
    const outcome = await tryBranch({ trigger, settings }, event);
    const warning = outcome?.type === 'run' && skippedRunWarning(outcome.spec, trigger.name);
    if (warning) warnings.push(`for a ${event}, ${warning}`);
  }
  return warnings;
}
