/**
 * References to result packs: blobs that hold output values or short logs in place of the state.
 * See src/runtime/packs/DESIGN.md.
 */
import type { Cid } from '../../../lib/ids.ts';
import type { Outcome, PackRef } from '../../spec/types.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';
import { hasherOfValues } from '../../../lib/values/output-values.ts';

export type PackKind = 'values' | 'logs';

/** Returns the key of an entry in a pack, which is the digest of its content. */
export function entryKey(entry: Outcome['values']): string {
  return hasherOfValues(entry).hex();
}

/** Identifies the values of an outcome, packed or not. It is '' if they were dropped. */
export function valuesKey({ values, valuesCut, packedValues }: Outcome): string {
  return packedValues?.key ?? (valuesCut === true ? '' : entryKey(values));
}

type Owner = Pick<ModuleRecord, 'outcome'> & Partial<Pick<ModuleRecord, 'executions'>>;

/** Returns the size of each pack that these modules refer to. The default is both kinds. */
export function packsOf(modules: Iterable<Owner>, kind?: PackKind): Map<Cid, number> {
  const sizes = new Map<Cid, number>();
  const add = (ref: PackRef | undefined): void => {
    if (ref !== undefined) sizes.set(ref.cid, ref.size);
  };
  for (const { outcome, executions } of modules) {
    if (kind !== 'logs') add(outcome?.packedValues);
    if (kind === 'values') continue;
    add(outcome?.packedLog);
    if (executions?.length) for (const { packedLog } of executions) add(packedLog);
  }
  return sizes;
}

/** Returns the size of each pack that must exist for as long as a run does. */
export function packsOfRun({ modules, deferred }: RunRecord): Map<Cid, number> {
  return packsOf(deferred === null ? modules : [...modules, ...deferred.values()]);
}

export function hasPackedValues({ modules }: RunRecord): boolean {
  return modules.some(({ outcome }) => outcome?.packedValues !== undefined);
}
