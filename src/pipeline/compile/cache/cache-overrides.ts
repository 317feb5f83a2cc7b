/** Applies `--no-cache` and `--rerun` to a compiled run. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import { reachable } from '../dependents.ts';

export interface CacheOverrides {
  /** Executes every cached module, and replaces its cached result. */
  readonly noCache?: boolean | undefined;
  /** Executes the modules with these names, and replaces their cached results. */
  readonly rerun?: readonly string[] | undefined;
}

/**
 * A run without such modules stays as it is.
 * @throws SkeinError MODULE_NOT_FOUND
 */
export function withCacheOverrides(
  spec: RunSpec,
  { noCache, rerun = [] }: CacheOverrides,
): RunSpec {
  const { modules } = spec;
  const positions = new Set(rerun.map((name) => positionOf(spec, name)));
  if (noCache === true && modules.some(({ cache }) => cache === true)) return { ...spec, noCache };
  if (positions.size === 0) return spec;
  // A cached module also follows a dependency that runs again and has no outputs.
  const cached = modules.flatMap(({ cache }, at) => (cache === true ? [[at, true] as const] : []));
  const relevant = reachable(new Map(cached), (at) => modules[at]!.needs);
  const repeats = [...positions]
    .filter((position) => relevant.has(position))
    .toSorted((a, b) => a - b)
    .map((module) => ({ module }));
  return repeats.length === 0 ? spec : { ...spec, repeats };
}

function positionOf({ modules }: RunSpec, wanted: string): number {
  const position = modules.findIndex(({ name }) => name === wanted);
  if (position !== -1) return position;
  throw new SkeinError('MODULE_NOT_FOUND', `The pipeline has no module ${wanted}`, {
    hint: '`--rerun` takes the name of a whole module. For an item, use `skein runs rerun RUN --module ITEM`.',
  });
}
