/** Finds the parameters that decide which items a pipeline has. */
import type { Pipeline } from '../../model.ts';

/**
 * Returns the parameters that a `foreach` or matrix refers to, directly or through the modules that
 * produce its list. One more value in such a parameter must not invalidate other cached results.
 * Neither must another destination, so the parameters of `publish` are included.
 */
export function listParamsOf({ modules, params }: Pipeline): string[] {
  const byName = new Map(modules.map((module) => [module.name, module]));
  const texts: string[] = [];
  const producers = new Set<string>();
  for (const { foreach, publish = {} } of modules) {
    texts.push(...Object.values(publish));
    if (foreach === null) continue;
    texts.push(JSON.stringify(foreach.source));
    if ('module' in foreach.source) producers.add(foreach.source.module);
  }
  // A set also visits the entries that are added while it is iterated.
  for (const name of producers) {
    const module = byName.get(name);
    texts.push(JSON.stringify(module ?? null));
    for (const need of module?.needs ?? []) producers.add(need);
  }
  const references = texts.join('\n').matchAll(/\bparams\s*(?:\.\s*|\[\s*')([\w/-]+)/gi);
  const named = new Set(Array.from(references, ([, name = '']) => name.toLowerCase()));
  return Object.keys(params)
    .filter((name) => named.has(name.toLowerCase()))
    .sort();
}
