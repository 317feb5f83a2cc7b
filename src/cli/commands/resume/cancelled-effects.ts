/** Warns that a rerun or a resume repeats effectful modules that were cancelled while they ran. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { commaList } from '../../../core/text/list.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import { titleOf } from '../../output/format.ts';

/** A longer list ends with the number of remaining modules and items. */
const NAMES_SHOWN_MAX = 5;

/**
 * Returns the warning, or undefined if no such module runs again.
 * @param earlier The run that the new run continues from.
 * @param earlierSpec The spec of that run.
 * @param spec The spec of the new run.
 */
export function cancelledEffectsWarning(
  earlier: RunJson,
  earlierSpec: RunSpec,
  spec: RunSpec,
): string | undefined {
  const wasEffectful = new Set(
    earlierSpec.modules.filter(({ effectful }) => effectful).map(({ name }) => name),
  );
  const effects = new Map(
    spec.modules
      .filter(({ name, effectful }) => effectful || wasEffectful.has(name))
      .map((module) => [module.name, module] as const),
  );
  // A module that never started has no attempt, and neither has the parent of `foreach` items.
  const cancelled = earlier.moduleList.filter(
    ({ name, item, phase, attempt }) =>
      phase === 'cancelled' && attempt > 0 && effects.has(item?.of ?? name),
  );
  if (cancelled.length === 0) return undefined;
  const names = commaList(cancelled.map(titleOf), NAMES_SHOWN_MAX);
  const warning =
    cancelled.length === 1
      ? `warning: ${names} is effectful and was cancelled in run ${earlier.shortId} after it had started. Its effect may already have happened, and it runs again under a new idempotency key.`
      : `warning: ${names} are effectful and were cancelled in run ${earlier.shortId} after they had started. Their effects may already have happened, and they run again under new idempotency keys.`;
  const failsFast = cancelled.some(
    ({ item }) => item !== null && effects.get(item.of)?.foreach?.failFast === true,
  );
  return failsFast
    ? `${warning} Set \`fail-fast: false\` to let the other items finish when one fails.`
    : warning;
}
