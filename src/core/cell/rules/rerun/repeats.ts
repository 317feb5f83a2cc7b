/** Decides which modules of a rerun bypass the result cache. */
import { bypassesCache } from '../../cache/bypass.ts';
import type { RunSpec } from '../../spec/types.ts';
import type { RunRecord } from '../../state/state.ts';
import { childrenOf } from '../../state/accessors.ts';

/**
 * Adds the named modules and items to the spec of a rerun. It also adds those that should have
 * replaced their cached result in the earlier run and did not, because that result is still stale.
 * @param run The rerun, after it has taken over the earlier results.
 * @param named Positions in the earlier run.
 */
export function withRepeats(
  { spec, expansions }: RunRecord,
  before: RunRecord,
  named: ReadonlySet<number>,
): RunSpec {
  if (named.size === 0 && !spec.modules.some(({ cache }) => cache === true)) return spec;
  const found = new Map<number, number[] | 'all'>();
  const earlier = new Set(before.spec.repeats?.map(({ module }) => module));
  const dependents = (at: number): number[] => childrenOf(before, at).map(({ index }) => index);
  // These may have had to follow a dependency without outputs.
  const downstream = new Set([...earlier].flatMap(dependents));
  for (const at of downstream) for (const next of dependents(at)) downstream.add(next);
  for (const module of before.modules) {
    const { index, template, item, phase } = module;
    const { cache, foreach } = spec.modules[template]!;
    const isOwed =
      cache === true &&
      phase !== 'succeeded' &&
      !before.expansions.has(index) &&
      (bypassesCache(module) || earlier.has(index) || downstream.has(template));
    if (!named.has(index) && !isOwed) continue;
    // In a list that is computed again, the item may have any index.
    const mayMove = foreach && 'module' in foreach.source && !expansions.has(template);
    const items = found.get(template);
    if (item === -1 || (cache === true && mayMove === true)) found.set(template, 'all');
    else if (items === undefined) found.set(template, [item]);
    else if (items !== 'all') items.push(item);
  }
  const repeats = Array.from(found, ([module, items]) =>
    items === 'all' ? { module } : { module, items },
  );
  return repeats.length === 0 ? spec : { ...spec, repeats };
}
