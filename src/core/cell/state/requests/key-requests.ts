/**
 * Finds the request from which a module's idempotency key is derived. In a repair, that is the request
 * under which the module first ran with the same inputs. `rules/rerun/continued-keys.ts` records those.
 */
import type { ContinuedKey, ContinuedKeys } from '../../../../records/run.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { Hasher } from '../../../lib/hash.ts';
import { earlyNeeds } from '../../spec/lists/independent-rows.ts';
import { rowNeeds } from '../../spec/lists/rows.ts';
import type { RunSpec } from '../../spec/types.ts';
import { countingNeeds } from '../conditions.ts';
import { isOnlyList, producersOf } from '../foreach.ts';
import { inputsHashOfModule } from '../inputs.ts';
import { sameRows } from '../lists/matching-items.ts';
import { outputsText } from '../outputs-text.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state.ts';

/** A digest has this many hexadecimal digits, so that it is a safe integer. */
const DIGEST_DIGITS = 12;

const entriesByName = new WeakMap<ContinuedKeys, ReadonlyMap<string, readonly ContinuedKey[]>>();
const inputSets = new WeakMap<readonly number[], ReadonlySet<number>>();
const sharedDigests = new WeakMap<ModuleRecord, { inputsHash: string; digest: string }>();

/** Returns the request key for a module or item whose dependencies have ended. */
export function keyRequestOf(state: CellState, module: ModuleRecord): string {
  const { run, template } = module;
  return requestFor(run, module, () => {
    const parent = run.modules[template]!;
    const inputsHash = inputsHashOfModule(state, parent);
    if (inputsHash === '' || sharedDigests.get(parent)?.inputsHash !== inputsHash)
      sharedDigests.set(parent, { inputsHash, digest: sharedDigestOf(run, template) });
    return inputsDigestOf(run, module, sharedDigests.get(parent)!.digest);
  });
}

/** @param digestOf Returns the module's `inputsDigestOf`, or undefined if that is unknown. */
export function requestFor(
  { spec, requestKey }: RunRecord,
  { template, item }: ModuleRecord,
  digestOf: () => number | undefined,
): string {
  const { continuedKeys } = spec;
  if (continuedKeys === undefined) return requestKey;
  const entries = entriesOf(spec, spec.modules[template]!.name).filter(
    ({ items }) => items?.includes(item) ?? true,
  );
  if (entries.length === 0) return continuedKeys.request;
  const digest = entries[0]!.inputs && digestOf();
  const found = entries.find(
    ({ inputs }) =>
      inputs === undefined ||
      digest === undefined ||
      getOrCreate(inputSets, inputs, () => new Set(inputs)).has(digest),
  );
  return found === undefined ? requestKey : (found.request ?? continuedKeys.request);
}

export function entriesOf({ continuedKeys }: RunSpec, name: string): readonly ContinuedKey[] {
  if (continuedKeys === undefined) return [];
  const byName = getOrCreate(entriesByName, continuedKeys, () =>
    Map.groupBy(continuedKeys.modules, (entry) => entry.name),
  );
  return byName.get(name) ?? [];
}

/** Returns the dependencies that give a module its inputs. A delay or an approval gives none. */
export function inputNeeds({ modules }: RunSpec, template: number): number[] {
  return countingNeeds(modules[template]!).filter(
    (need) => (modules[need]!.wait?.kind ?? 'event') === 'event',
  );
}

/** Returns the dependencies of which each item gets only its own rows. */
function ownRowNeeds(spec: RunSpec, template: number): number[] {
  return [...new Set([...rowNeeds(spec, template), ...earlyNeeds(spec, template)])];
}

/** Hashes the results that all items of a module get. `run` must have its full spec. */
export function sharedDigestOf(run: RunRecord, template: number): string {
  const byRow = ownRowNeeds(run.spec, template);
  const needs = inputNeeds(run.spec, template).filter((need) => !byRow.includes(need));
  return resultsDigest(run, template, needs, (need) => producersOf(run, need));
}

/**
 * Hashes what a module or item gets from its dependencies. Unlike the inputs hash, it leaves out the
 * source files, so a bug can be fixed without changing it.
 * @param shared The result of `sharedDigestOf`.
 */
export function inputsDigestOf(
  run: RunRecord,
  { template, item }: ModuleRecord,
  shared: string,
): number {
  const byRow = item === -1 ? [] : ownRowNeeds(run.spec, template);
  const hasher = new Hasher().text(shared);
  const rowsOf = (need: number): ModuleRecord[] => sameRows({ run, template, item }, need);
  if (byRow.length > 0) hasher.word(item).text(resultsDigest(run, template, byRow, rowsOf));
  return Number.parseInt(hasher.hex().slice(0, DIGEST_DIGITS), 16);
}

/** A success without outputs counts for nothing, so such a dependency can be added or removed. */
function resultsDigest(
  { spec }: RunRecord,
  template: number,
  needs: readonly number[],
  producersOfNeed: (need: number) => readonly ModuleRecord[],
): string {
  const hasher = new Hasher();
  const nameOf = (need: number): string => spec.modules[need]!.name;
  for (const need of needs.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))) {
    const isInput = (output: string): boolean => !isOnlyList(spec.modules[template]!, need, output);
    for (const producer of producersOfNeed(need)) {
      const text = producer.phase === 'succeeded' ? outputsText(producer, isInput) : producer.phase;
      if (text !== '') hasher.text(nameOf(need)).text(text);
    }
  }
  return hasher.hex();
}
