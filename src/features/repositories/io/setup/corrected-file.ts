/** Tells the correction of a wrong path from the second pipeline of a repository. */
import { SkeinError } from '../../../../errors.ts';
import type { RepositorySettings } from '../../../../records/automation/repository.ts';
import type { TriggerSummary } from '../../../../runtime/api/triggers.ts';
import type { TryDefaultBranch } from './default-branch.ts';

/** @throws SkeinError TRIGGER_CHANGED if the new settings would replace a pipeline that exists. */
export async function assertReplacesNoPipeline(
  trigger: TriggerSummary,
  wanted: RepositorySettings,
  tryBranch: TryDefaultBranch,
): Promise<void> {
  const settings = trigger.on.repository;
  if (settings?.url === wanted.url) {
    if (settings.file === wanted.file) return;
    const isMissing = async (candidate: RepositorySettings): Promise<boolean> => {
      const outcome = await tryBranch({ trigger, settings: candidate }, 'manual');
      return outcome?.type === 'invalid' && outcome.isFileMissing === true;
    };
    // The file may exist only on other branches.
    const hasRun = trigger.repository?.pipeline !== undefined;
    if (!hasRun && (await isMissing(settings)) && !(await isMissing(wanted))) return;
  }
  throw new SkeinError(
    'TRIGGER_CHANGED',
    `trigger ${trigger.name} exists, and runs another pipeline`,
  );
}
