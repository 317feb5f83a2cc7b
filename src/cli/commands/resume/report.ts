/** Explains what a resumed run reuses, and refuses to repeat side effects without being asked. */
import { commaList } from '../../../core/text/list.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { usageError } from '../../../errors.ts';
import {
  isKept,
  type CheckpointVerdict,
  type Overrides,
  type Verdict,
} from '../../../pipeline/compile/partial-runs/resume-plan.ts';
import type { DryRunModuleJson } from '../../../http/views/dry-run.ts';
import { subjectOf } from '../../../core/cell/cache/parts.ts';
import { pluralize } from '../../../core/text/count.ts';

/** Longer lists of modules end with the number of remaining ones. */
const NAMES_SHOWN_MAX = 20;
const KEEPING = 'To keep the results of the old source files and defaults, run';

function titleOf({ name, items }: Verdict): string {
  if (items === undefined) return name;
  const { reused, total } = items;
  const count = total === undefined ? `${reused}` : `${reused} of ${total}`;
  return `${name} (${count} ${pluralize(total ?? reused, 'item')})`;
}

/**
 * @param keeping See `reuseLine`.
 * @throws SkeinError OPTION_INVALID if a succeeded effectful module would run again unasked.
 */
export function checkEffects(
  verdicts: readonly Verdict[],
  run: string,
  { rerun }: Overrides,
  keeping?: string,
): void {
  // The cluster decides about the items of a `foreach` one by one, and fails those that it would
  // have to repeat.
  const repeated = verdicts.find(
    ({ name, isEffectful, change, dependsOn, items }) =>
      isEffectful &&
      !rerun.has(name) &&
      (change !== '' || (dependsOn !== undefined && items === undefined)),
  );
  if (repeated === undefined) return;
  const { name, change, dependsOn, hadItems } = repeated;
  const word = shellQuote(name);
  const advice = hadItems
    ? `Add \`--reuse ${word}\` to keep their results; the items that did not succeed still run. To repeat every item, add \`--rerun ${word}\`.`
    : `Add \`--reuse ${word}\` to keep its result, or \`--rerun ${word}\` to repeat it.`;
  throw usageError(
    `--resume: ${name} is effectful and ${hadItems ? 'has items that succeeded' : 'succeeded'} in run ${run}, but ${change === '' ? `its dependency ${dependsOn} may run again` : change}`,
    keeping === undefined ? advice : `${advice} ${KEEPING}: ${keeping}`,
  );
}

/**
 * Returns the heading for a module that has not changed. Only the cluster knows whether its
 * artifacts still exist, and only a node whether its images are the same.
 * @param rows What the cluster predicts for the module or its items.
 */
function reuseLabel(
  { entry, items }: Verdict,
  rows: readonly DryRunModuleJson[] | undefined,
): string {
  if (rows === undefined)
    return 'Reusing unless their images have changed or their artifacts are lost';
  const expected = rows.filter(
    (_, at) => rows.length !== entry!.items?.length || entry!.items[at] !== 0,
  );
  const other = expected.find(({ action }) => action !== 'reuse' && action !== 'skip');
  const count = expected.filter(({ action }) => action === 'reuse').length;
  if (count >= (items?.reused ?? 1)) return 'Reusing';
  if (other === undefined) return count > 0 ? 'Reusing' : 'Skipping';
  if (other.action === 'unknown')
    return entry!.forced ? 'Reusing' : `Not decided yet, because ${other.reason}`;
  return `${count > 0 ? 'Only partly reused' : 'Not reused'}, because ${other.reason}`;
}

/**
 * @param keeping See `reuseLine`.
 * @param predicted The dry run of the new run, if the cluster has provided it.
 */
export function reportLines(
  verdicts: readonly Verdict[],
  run: string,
  keeping: string | undefined,
  predicted: readonly DryRunModuleJson[] = [],
): string[] {
  const kept = verdicts.filter(isKept);
  const certain = kept.filter(({ dependsOn }) => dependsOn === undefined);
  const possible = kept.filter(({ dependsOn }) => dependsOn !== undefined);
  const effects = verdicts.filter(
    ({ isEffectful, entry, items, dependsOn }) =>
      isEffectful &&
      entry !== undefined &&
      items !== undefined &&
      (dependsOn !== undefined || items.reused !== (items.total ?? items.reused)),
  );
  const again = Map.groupBy(
    verdicts.filter(({ change }) => change !== ''),
    ({ change }) => change,
  );
  const lines = [`Resuming run ${run} with the current pipeline and files.`];
  const add = (label: string, names: readonly string[]): void => {
    if (names.length > 0) lines.push(`  ${label}: ${commaList(names, NAMES_SHOWN_MAX)}`);
  };
  if (kept.length === 0) lines.push('  Nothing can be reused.');
  const rows = Map.groupBy(predicted, ({ module }) => module);
  for (const [label, group] of Map.groupBy(certain, (one) => reuseLabel(one, rows.get(one.name))))
    add(label, group.map(titleOf));
  add('Reusing unless their inputs change', possible.map(titleOf));
  for (const [change, group] of again)
    add(
      `Running again because ${change}`,
      group.map(({ name }) => name),
    );
  add(
    'Running items again that have moved and may read their position',
    verdicts
      .filter(({ change, hasMovedItems }) => change === '' && hasMovedItems)
      .map(({ name }) => name),
  );
  add('Reused results ignore any change to', [
    ...new Set(kept.flatMap(({ ignored, unchecked }) => [...ignored.map(subjectOf), ...unchecked])),
  ]);
  add(
    'Effectful, and running for each failed, new or changed item',
    effects.map(({ name }) => name),
  );
  return keeping === undefined ? lines : [...lines, `  ${KEEPING}: ${keeping}`];
}

export function checkpointLines(verdicts: readonly CheckpointVerdict[]): string[] {
  return Array.from(
    Map.groupBy(verdicts, ({ change }) => change),
    ([change, group]) => {
      const label =
        change === ''
          ? 'Continuing from any checkpoint that has the same inputs'
          : `Ignoring any checkpoint because ${change}`;
      const names = group.map(({ name, pinned }) =>
        pinned.length > 0 && change === ''
          ? `${name} (even if its ${pinned.join(' or ')} have changed)`
          : name,
      );
      return `  ${label}: ${commaList(names, NAMES_SHOWN_MAX)}`;
    },
  );
}
