import type { RunSpec } from '../spec/types.ts';

const byName = new WeakMap<object, ReadonlyMap<string, string>>();

/** Returns the unmet requirements for which `--skip-unplaceable` has skipped a module, if it has. */
export function unplaceableLacks({ unplaceable }: RunSpec, module: string): string | undefined {
  if (unplaceable === undefined) return undefined;
  if (!byName.has(unplaceable))
    byName.set(unplaceable, new Map(unplaceable.map(({ name, lacks }) => [name, lacks])));
  return byName.get(unplaceable)!.get(module);
}
