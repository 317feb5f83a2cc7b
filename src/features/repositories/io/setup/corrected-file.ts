/** Tells the correction of a wrong path from the second pipeline of a repository. */
import { SkeinError } from '../../../../errors.ts';
import type { RepositorySettings } from '../../../../records/automation/repository.ts';
import type { TriggerSummary } from '../../../../runtime/api/triggers.ts';
import type { TryDefaultBranch } from './default-branch.ts';

/** @throws SkeinError TRIGGER_CHANGED if the new settings would replace a pipeline that exists. */
export async function assertReplacesNoPipeline(
  trigger: TriggerSummary,
  { url, file }: RepositorySettings,
  tryBranch: TryDefaultBranch,
): Promise<void> {
  const settings = trigger.on.repository;
  if (settings?.url === url) {
    if (settings.file === file) return;
    const outcome = await tryBranch({ trigger, settings }, 'manual');
    const isMissing = outcome?.type === 'invalid' && outcome.isFileMissing === true;
    // The file may exist only on other branches.
    const hasRun = trigger.repository?.pipeline !== undefined;
    if (isMissing && !hasRun) return;
  }
  throw new SkeinError(
    'TRIGGER_CHANGED',
    `trigger ${trigger.name} exists, and runs another pipeline`,
  );
}
