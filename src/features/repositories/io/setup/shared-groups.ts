/** Warns about followed repositories whose builds would cancel each other. */
import type { RunSpec } from '../../../../core/cell/spec/types.ts';
import { groupKeyOf } from '../../../../core/cell/state/scheduling/groups.ts';
import { formatList } from '../../../../core/text/list.ts';
import { quote } from '../../../../pipeline/text/problems.ts';
import type { TriggerSummary } from '../../../../runtime/api/triggers.ts';
import type { TryDefaultBranch } from './default-branch.ts';

type Grouped = Pick<RunSpec, 'concurrency' | 'waitsInOrder'>;

/** The other pipelines are compiled, because a trigger stores no group and may have no run yet. */
export async function sharedGroupWarnings(
  own: Grouped,
  others: readonly TriggerSummary[],
  tryBranch: TryDefaultBranch,
): Promise<string[]> {
  const sharing: string[] = [];
  const unread: string[] = [];
  for (const trigger of others) {
    const settings = trigger.on.repository;
    if (settings === undefined) continue;
    const outcome = await tryBranch({ trigger, settings }, 'manual');
    if (outcome === undefined) unread.push(trigger.name);
    if (outcome?.type === 'run' && cancelEachOther(own, outcome.spec)) sharing.push(trigger.name);
  }
  const group = `the concurrency group ${quote(own.concurrency!.group)}`;
  const warnings: string[] = [];
  if (sharing.length > 0)
    warnings.push(
      `${group} is shared with ${formatList(sharing)}, so their runs can cancel each other; give each pipeline its own name for the group, with \`\${{ git.ref-key }}\` in it, or use \`queue: max\` to take turns`,
    );
  if (unread.length > 0)
    warnings.push(
      `${group} was not compared with ${formatList(unread)}, which could not be fetched in time`,
    );
  return warnings;
}

/** Even without `cancel-in-progress`, `queue: single` cancels the run that is waiting. */
function cancelEachOther(a: Grouped, b: Grouped): boolean {
  if (a.concurrency === undefined || b.concurrency === undefined) return false;
  return (
    groupKeyOf(a.concurrency.group) === groupKeyOf(b.concurrency.group) &&
    [a, b].some((one) => one.concurrency!.queue === 'single' && one.waitsInOrder !== true)
  );
}
