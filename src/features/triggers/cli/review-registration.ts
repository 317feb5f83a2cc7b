/** Finds the modules of a new trigger that would never run, and applies `--skip-unplaceable`. */
import type { Client } from '../../../client/client.ts';
import { probedNodes } from '../../../cli/client/submission/probed-nodes.ts';
import type { TriggerSettings } from '../../../core/cell/spec/types.ts';
import { skippedRunWarning } from '../../../pipeline/check/skipped-run.ts';
import type { Registration } from '../../../pipeline/compile/registration.ts';
import { suppliedParams, type PipelineOn } from '../../../pipeline/fields/pipeline/on/on.ts';
import {
  findUnmet,
  skipUnmet,
  unmetWarnings,
} from '../../../pipeline/placement/unmet-requirements.ts';

const ONLY_BY_HAND: PipelineOn = { schedule: [], overlap: 'default', catchUpMs: 0 };

interface Reviewed extends Registration {
  readonly on?: PipelineOn & Pick<TriggerSettings, 'unplaceable'>;
}

interface Review {
  readonly name: string;
  readonly isSkipping: boolean;
  readonly warn: (warning: string) => void;
}

/** @throws SkeinError as `findUnmet` and `skipUnmet` do */
export async function reviewRegistration(
  client: Client,
  registration: Registration,
  { name, isSkipping, warn }: Review,
): Promise<Reviewed> {
  const { spec, on = ONLY_BY_HAND } = registration;
  for (const warning of conditionWarnings(registration, name)) warn(warning);
  const nodes = await probedNodes(client, spec);
  for (const warning of unmetWarnings(spec, nodes, isSkipping)) warn(warning);
  const unplaceable = isSkipping ? findUnmet(spec, nodes) : [];
  if (unplaceable.length === 0) return registration;
  return { ...registration, spec: skipUnmet(spec, unplaceable), on: { ...on, unplaceable } };
}

/** Warns about conditions that the stored branch and parameters decide against the trigger's runs. */
export function conditionWarnings(registration: Registration, name: string): string[] {
  const { spec, on = ONLY_BY_HAND } = registration;
  const warnings: string[] = [];
  const skipped = runsAsStored(registration) ? skippedRunWarning(spec, name) : undefined;
  if (skipped !== undefined)
    warnings.push(
      `${skipped}; add the trigger again with the parameters (-p) or from the branch that the condition expects`,
    );
  // A pipeline that was imported from GitLab selects its jobs by this parameter.
  if (on.schedule.length > 0 && spec.params['CI_PIPELINE_SOURCE'] === 'push')
    warnings.push(
      'scheduled runs will select the jobs of a push; for those of a schedule, add the trigger again with -p CI_PIPELINE_SOURCE=schedule',
    );
  return warnings;
}

/** Whether some occasions bring no values of their own, which could change the conditions. */
function runsAsStored({ on = ONLY_BY_HAND, placeholders }: Registration): boolean {
  return placeholders.length === 0 && (on.schedule.length > 0 || suppliedParams(on).length === 0);
}
