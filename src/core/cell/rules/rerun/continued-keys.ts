/**
 * Gives a repair the idempotency keys of the run that it continues. They are written into its spec,
 * because the earlier run may be removed before a module starts.
 */
import type { ContinuedKey } from '../../../../records/run.ts';
import { CONTINUED_KEYS_MAX } from '../../../../records/limits.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { mutant } from '../../../lib/mutants.ts';
import type { Slice } from '../../../lib/slice.ts';
import { supports } from '../../spec/level.ts';
import type { RunSpec } from '../../spec/types.ts';
import { childrenOf } from '../../state/accessors.ts';
import { producersOf } from '../../state/foreach.ts';
import {
  entriesOf,
  inputNeeds,
  inputsDigestOf,
  requestFor,
  sharedDigestOf,
} from '../../state/requests/key-requests.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../state/state.ts';
import { wholeBytes } from '../../../lib/patched-bytes.ts';

/** Hashing the outputs of one module or item costs this many `Slice` steps. */
const DIGEST_STEPS = 40;

interface Repair {
  readonly requestKey: string;
  /** The run that is rerun or resumed. */
  readonly before: RunRecord;
  /** Its full spec, if that is still stored. */
  readonly earlierSpec: RunSpec | undefined;
  /** The modules and items of that run that the user has asked to repeat. */
  readonly named: readonly ModuleRecord[];
}

/** Returns a spec without the keys that were submitted with it, or that its earlier run had. */
export function withOwnKeys(given: RunSpec): RunSpec {
  if (given.continuedKeys === undefined) return given;
  const { continuedKeys: _continuedKeys, ...spec } = given;
  return spec;
}

/** @param before The run that a submitted spec resumes, if any. */
export function* withKeysOfResume(
  state: CellState,
  given: RunSpec,
  requestKey: string,
  before: RunRecord | undefined,
  slice: Slice,
): Generator<undefined, RunSpec> {
  const spec = withOwnKeys(given);
  if (before === undefined || !supports(state.level, 'continuedRepairs')) return spec;
  const { source } = before;
  const earlierSpec =
    source === null ? undefined : yield* state.hooks.decodeSubmit(wholeBytes(source), slice);
  const names = new Set(spec.resumes!.repeated?.map((at) => spec.modules[at]?.name));
  const named = before.spec.modules.flatMap(({ name }, at) =>
    names.has(name) ? before.modules[at]! : [],
  );
  return yield* withContinuedKeys(state, spec, { requestKey, before, earlierSpec, named }, slice);
}

export function* withContinuedKeys(
  state: CellState,
  spec: RunSpec,
  { requestKey, before, earlierSpec, named }: Repair,
  slice: Slice,
): Generator<undefined, RunSpec> {
  if (!supports(state.level, 'continuedRepairs') || mutant(state.hooks, 'repair-gets-new-key'))
    return spec;
  const request = before.spec.continuedKeys?.request ?? before.requestKey;
  const earlier = { ...before, spec: earlierSpec ?? before.spec };
  const repeated = repeatedModules(before, named);
  const namedItems = Map.groupBy(named, ({ template }) => template);
  const modules: ContinuedKey[] = [];
  for (const [template, { name }] of before.spec.modules.entries()) {
    if (slice.spent(1)) yield undefined;
    if (repeated.has(template)) {
      modules.push({ name, request: requestKey });
      continue;
    }
    const items = namedItems.get(template)?.map(({ item }) => item);
    if (items !== undefined) modules.push({ name, request: requestKey, items });
    const used =
      earlierSpec === undefined ? undefined : yield* usedKeys(earlier, template, request, slice);
    for (const entry of used ?? entriesOf(before.spec, name)) modules.push(entry);
  }
  return { ...spec, continuedKeys: { request, modules: modules.slice(0, CONTINUED_KEYS_MAX) } };
}

/** Returns the modules that are named as a whole, and the successes that follow any named one. */
function repeatedModules(before: RunRecord, named: readonly ModuleRecord[]): Set<number> {
  const repeated = new Set(named.filter(({ item }) => item === -1).map(({ index }) => index));
  const reached = new Set(named.map(({ template }) => template));
  for (const at of reached)
    for (const { index, phase } of childrenOf(before, at)) {
      reached.add(index);
      if (phase === 'succeeded') repeated.add(index);
    }
  return repeated;
}

function hasUsedKey({ attempt, phase }: ModuleRecord): boolean {
  return attempt > 0 || phase === 'succeeded';
}

/** Returns the modules and items of a run whose values decide which keys its repair keeps. */
export function comparedModules({ spec, modules }: RunRecord): ModuleRecord[] {
  const started = new Set(modules.filter(hasUsedKey).map(({ template }) => template));
  const needs = new Set([...started].flatMap((template) => spec.modules[template]!.needs));
  return modules.filter(({ template }) => needs.has(template));
}

/**
 * Adds the inputs with which a module has run to its entries.
 * @param first The request that an entry need not name.
 * @returns undefined if the entries stay as they are.
 */
function* usedKeys(
  run: RunRecord,
  template: number,
  first: string,
  slice: Slice,
): Generator<undefined, ContinuedKey[] | undefined> {
  const { name } = run.spec.modules[template]!;
  const needs = inputNeeds(run.spec, template);
  const started = producersOf(run, template).filter(hasUsedKey);
  if (needs.length === 0 || started.length === 0) return undefined;
  const producers = needs.flatMap((need) => producersOf(run, need));
  if (slice.spent(DIGEST_STEPS * producers.length)) yield undefined;
  // The leader has loaded what it could. Lost inputs cannot be shown to change, so the key stays.
  if (producers.some(({ outcome }) => outcome?.valuesCut === true))
    return [...entriesOf(run.spec, name), ...ownEntry(run, name)];
  const known = entriesOf(run.spec, name);
  const byRequest = new Map<string, Set<number>>();
  for (const { request = first, inputs } of known)
    if (inputs !== undefined) byRequest.set(request, new Set(inputs));
  const shared = sharedDigestOf(run, template);
  for (const module of started) {
    if (slice.spent(DIGEST_STEPS)) yield undefined;
    if (known.some(({ items }) => items?.includes(module.item))) continue;
    const digest = inputsDigestOf(run, module, shared);
    const request = requestFor(run, module, () => digest);
    getOrCreate(byRequest, request, () => new Set()).add(digest);
  }
  return [
    ...known.filter(({ items }) => items !== undefined),
    ...Array.from(byRequest, ([request, inputs]) => ({
      name,
      ...(request !== first && { request }),
      inputs: [...inputs],
    })),
  ];
}

/** Returns the entry for the inputs that a repair found to be new, if it has compared any. */
function ownEntry({ spec, requestKey }: RunRecord, name: string): ContinuedKey[] {
  const hasCompared = entriesOf(spec, name).at(-1)?.inputs !== undefined;
  return hasCompared ? [{ name, request: requestKey }] : [];
}
