/** Tells which modules of a run must execute although they may have a cached result. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { RunSpec } from '../spec/types.ts';
import type { ModuleRecord } from '../state/state.ts';

type Repeats = NonNullable<RunSpec['repeats']>;

const repeatsByModule = new WeakMap<Repeats, ReadonlyMap<number, ReadonlySet<number> | 'all'>>();

/** Whether the user has named a module, or this item of it, to run again. */
export function isRepeated({ repeats }: RunSpec, template: number, item: number): boolean {
  if (repeats === undefined) return false;
  const known = getOrCreate(
    repeatsByModule,
    repeats,
    () => new Map(repeats.map(({ module, items }) => [module, items ? new Set(items) : 'all'])),
  );
  const items = known.get(template);
  return items === 'all' || items?.has(item) === true;
}

/** Whether a module ignores the result cache, and replaces the entry with its own result. */
export function bypassesCache({ run: { spec }, template, item }: ModuleRecord): boolean {
  return spec.noCache === true || isRepeated(spec, template, item);
}
