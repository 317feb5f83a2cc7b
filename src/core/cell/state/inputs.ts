/**
 * Computes the inputs hash of a module from its dependencies' outputs, the files submitted with the
 * run and, for an item, its value or file. Two executions with the same inputs hash are
 * interchangeable, which is why a late result with an older fence can be accepted. See
 * src/core/cell/README.md.
 */
import { countingNeeds } from './conditions.ts';
import { contentText, filesOf, filesOfParam } from '../spec/files/files.ts';
import { Hasher } from '../../lib/hash.ts';
import { jsonText } from '../../lib/json-text.ts';
import type { RunNumber } from '../../lib/ids.ts';
import { openNeeds } from './accessors.ts';
import { hashItem, isOnlyList, itemsOf, producersOf } from './foreach.ts';
import { isFinal, moduleAt, type CellState, type ModuleRecord, type RunRecord } from './state.ts';
import type { ModuleSpec, Outcome } from '../spec/types.ts';
import { hasherOfValues } from '../../lib/values/output-values.ts';
import { runToCompletion, type Slice } from '../../lib/slice.ts';
import { givesFiles } from './failed-files/rule.ts';
import { earlyNeeds } from '../spec/lists/independent-rows.ts';
import { sameRows } from './lists/matching-items.ts';

/** The digest of one item's outputs costs this many `Slice` steps. */
const DIGEST_STEPS = 40;

const emptyDigest = new Hasher().text('').digest();
const noInputs = new Hasher().word(0).hex();

/** Returns the digest of a module's output values and artifacts, or those of all its items. */
export function valuesDigestOf(state: CellState, module: ModuleRecord): readonly number[] {
  if (module.valuesDigest !== null) return module.valuesDigest;
  const expansion = module.run.expansions.get(module.index);
  const digest =
    expansion === undefined && isWithoutResult(module)
      ? withoutResult(module)
      : expansion === undefined
        ? outcomeDigest(module.outcome)
        : gatheredDigest(state, itemsOf(module.run, expansion));
  remember(state, module, digest);
  return digest;
}

function* valuesDigestInSlices(
  state: CellState,
  module: ModuleRecord,
  slice: Slice,
): Generator<undefined, readonly number[]> {
  if (module.valuesDigest === null) yield* prepareItemDigests(state, module, slice);
  return valuesDigestOf(state, module);
}

/** Computes the digests of a module's succeeded items, so that later calls find them. */
export function* prepareItemDigests(
  state: CellState,
  { run, index }: ModuleRecord,
  slice: Slice,
): Generator<undefined, void> {
  const expansion = run.expansions.get(index);
  for (const item of expansion === undefined ? [] : itemsOf(run, expansion)) {
    const isDue = item.phase === 'succeeded' && item.valuesDigest === null;
    if (isDue && item.outcome?.valuesCut !== true) valuesDigestOf(state, item);
    if (slice.spent(isDue ? DIGEST_STEPS : 1)) yield undefined;
  }
}

/** Whether a dependency ended without succeeding, in a run where its dependants may still run. */
function isWithoutResult({ run, phase }: ModuleRecord): boolean {
  return run.flow !== null && isFinal(phase) && phase !== 'succeeded';
}

/**
 * Returns the digest of a dependency that did not succeed. Its phase, error code and output values
 * can affect the dependants that still run, and so can the files that one of them has asked for.
 */
function withoutResult(module: ModuleRecord): readonly number[] {
  const { phase, outcome } = module;
  const hasher = new Hasher().text(phase).text(outcome?.error?.code ?? '');
  const values = outcome?.values ?? {};
  if (Object.keys(values).length > 0) hasher.text(jsonText(values));
  if (outcome?.files !== undefined && givesFiles(module)) hasher.text(digestsText(outcome.files));
  return hasher.digest();
}

function outcomeDigest(outcome: Outcome | null): readonly number[] {
  const { values = {}, files } = outcome ?? {};
  if (files !== undefined) return hasherOfValues(values).text(digestsText(files)).digest();
  return Object.keys(values).length > 0 ? hasherOfValues(values).digest() : emptyDigest;
}

/** Returns the digest of the outputs of a `foreach` module's items, in order. */
function gatheredDigest(state: CellState, items: readonly ModuleRecord[]): readonly number[] {
  const hasher = new Hasher().word(items.length);
  for (const item of items) for (const word of valuesDigestOf(state, item)) hasher.word(word);
  return hasher.digest();
}

/**
 * Returns the digest of a dependency's outputs, omitting the list that the module's `foreach`
 * iterates over. A changed list entry then changes the hash of only one item.
 */
function* digestBesideList(
  state: CellState,
  spec: ModuleSpec,
  need: number,
  run: RunRecord,
  slice: Slice,
): Generator<undefined, readonly number[]> {
  const record = run.modules[need]!;
  if (
    spec.foreach === undefined ||
    !('module' in spec.foreach.source) ||
    spec.foreach.source.module !== need
  )
    return yield* valuesDigestInSlices(state, record, slice);
  const hasher = new Hasher();
  for (const producer of producersOf(run, need)) {
    const { outcome } = producer;
    const digest = isWithoutResult(producer)
      ? withoutResult(producer)
      : outcomeDigest(outcome === null ? null : besideList(spec, need, outcome));
    for (const word of digest) hasher.word(word);
    if (slice.spent(2 * DIGEST_STEPS)) yield undefined;
  }
  return hasher.digest();
}

function besideList(spec: ModuleSpec, need: number, outcome: Outcome): Outcome {
  const kept = <T>(record: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.entries(record).filter(([name]) => !isOnlyList(spec, need, name)));
  return {
    ...outcome,
    values: kept(outcome.values),
    ...(outcome.files === undefined ? {} : { files: kept(outcome.files) }),
  };
}

/** Describes file outputs for hashing, by their content and, for a single file, its name. */
function digestsText(files: NonNullable<Outcome['files']>): string {
  return Object.keys(files)
    .sort()
    .map((output) => {
      const { kind, name } = files[output]!;
      return `${output} ${kind} ${contentText(files[output]!)} ${name}`;
    })
    .join('\n');
}

/**
 * Memoises a digest. It is a derived field, so neither the snapshot nor the run's revision changes.
 */
function remember(_state: CellState, module: ModuleRecord, digest: readonly number[]): void {
  (module as { valuesDigest: readonly number[] | null }).valuesDigest = digest;
}

/**
 * Returns the hash of a module's dependency results and submitted files as 32 hex digits, or ''
 * while a dependency is unfinished. An item's hash also covers its value or file, and its own rows
 * of the `earlyNeeds`.
 */
export function inputsHashOfModule(state: CellState, module: ModuleRecord): string {
  if (module.inputsHash !== '') return module.inputsHash;
  // A finished run drops its `foreach` lists, and no longer accepts results anyway.
  if (openNeeds(module) !== 0 || (module.item !== -1 && module.run.summary)) return '';
  const hash =
    module.item === -1
      ? runToCompletion((slice) => needsHash(state, module, slice))
      : itemHash(state, module);
  (module as { inputsHash: string }).inputsHash = hash;
  return hash;
}

/** Computes the inputs hash of a module that is not an item, so that later calls find it. */
export function* prepareInputsHash(
  state: CellState,
  module: ModuleRecord,
  slice: Slice,
): Generator<undefined, void> {
  if (module.inputsHash !== '' || openNeeds(module) !== 0) return;
  (module as { inputsHash: string }).inputsHash = yield* needsHash(state, module, slice);
}

function* needsHash(
  state: CellState,
  { run, index }: ModuleRecord,
  slice: Slice,
): Generator<undefined, string> {
  const spec = run.spec.modules[index]!;
  const submitted = filesOf(spec).inputs.flatMap((input) => {
    const files = 'param' in input ? filesOfParam(run.spec.params, input.param) : undefined;
    return 'param' in input ? [files === undefined ? '' : contentText(files)] : [];
  });
  const early = earlyNeeds(run.spec, index);
  const needs = countingNeeds(spec).filter((need) => !early.includes(need));
  if (needs.length === 0 && submitted.length === 0) return noInputs;
  const hasher = new Hasher().word(needs.length);
  for (const need of needs)
    for (const word of yield* digestBesideList(state, spec, need, run, slice)) hasher.word(word);
  for (const content of submitted) hasher.text(content);
  return hasher.hex();
}

function itemHash(state: CellState, item: ModuleRecord): string {
  const hasher = new Hasher().text(inputsHashOfModule(state, item.run.modules[item.template]!));
  hashItem(hasher, item);
  for (const need of earlyNeeds(item.run.spec, item.template))
    for (const row of sameRows(item, need))
      for (const word of valuesDigestOf(state, row)) hasher.word(word);
  return hasher.hex();
}

/**
 * Returns the inputs hash of the module at a position in a run.
 * @returns '' if the module does not exist or has unfinished dependencies.
 */
export function inputsHashOf(state: CellState, run: RunNumber, module: number): string {
  const record = moduleAt(state, run, module);
  return record === undefined ? '' : inputsHashOfModule(state, record);
}
