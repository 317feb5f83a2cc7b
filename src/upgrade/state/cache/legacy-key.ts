/**
 * The cache key of levels 0 to 4. It must not change: the results that they cached
 * are still looked up by it.
 */
import { kindOf, scriptOf } from '../../../records/actions.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { paramsThatCount } from '../../../core/cell/spec/files/files.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { seenParams } from '../../../core/cell/spec/visible-params.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import { countingNeeds } from '../../../core/cell/state/conditions.ts';
import { inputsHashOfModule } from '../../../core/cell/state/inputs.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';

const workDigests = new WeakMap<RunSpec, Map<number, readonly number[]>>();
const paramsDigests = new WeakMap<RunSpec['params'], readonly number[]>();

/**
 * Returns the digest of the parts of a cache key that do not depend on the module's item or inputs.
 */
function workDigest(spec: RunSpec, template: number): readonly number[] {
  const known = workDigests.get(spec)?.get(template);
  if (known !== undefined) return known;
  const own = spec.modules[template]!;
  const hasher = new Hasher()
    .text(own.action.type)
    .text(kindOf(own.action).identity(own.action))
    .text(jsonText(own.env))
    .text(filesText(spec, own))
    .text(jsonText(countingNeeds(own).map((need) => spec.modules[need]!.name)));
  for (const word of paramsDigest(seenParams(spec, template))) hasher.word(word);
  const digest = hasher.text(jsonText(spec.env)).digest();
  workDigests.set(
    spec,
    (workDigests.get(spec) ?? new Map<number, readonly number[]>()).set(template, digest),
  );
  return digest;
}

/**
 * Returns the digest of the parameters. It is memoised, because most modules of a run see the same
 * parameters.
 */
function paramsDigest(params: RunSpec['params']): readonly number[] {
  return getOrCreate(paramsDigests, params, () =>
    new Hasher().text(jsonText(paramsThatCount(params))).digest(),
  );
}

/**
 * Describes a module's inputs and outputs for the cache key. Dependencies are identified by name
 * rather than by position.
 */
function filesText(spec: RunSpec, { files }: ModuleSpec): string {
  if (files === undefined) return '';
  const inputs = files.inputs.map((input) => [
    input.variable,
    ...('param' in input ? [input.param] : [spec.modules[input.module]?.name ?? '', input.output]),
  ]);
  return jsonText([
    inputs,
    files.outputs.map(({ name, pattern, optional }) => [
      name,
      pattern,
      ...(optional === true ? [optional] : []),
    ]),
  ]);
}

/**
 * Whether an item's index in its list may affect its work. If not, the item can reuse the result of
 * an equal item at another index.
 */
export function seesItsPlace({ action, env }: ModuleSpec): boolean {
  const script = scriptOf(action);
  if (script === undefined) return true;
  return [script, ...Object.values(env)].some((text) =>
    /\bitem\b[^}]*\bindex\b|SKEIN_ITEM_INDEX|SKEIN_MODULE/.test(text),
  );
}

/**
 * Returns a module's legacy key on a platform as 32 hex digits, or '' while a dependency has not
 * succeeded.
 */
export function legacyKeyOn(state: CellState, module: ModuleRecord, platform: string): string {
  const inputsHash = inputsHashOfModule(state, module);
  if (inputsHash === '') return '';
  const hasher = new Hasher();
  for (const word of workDigest(module.run.spec, module.template)) hasher.word(word);
  if (module.item !== -1 && seesItsPlace(specOf(module))) hasher.word(module.item);
  return hasher
    .text(mutant(state.hooks, 'cache-ignores-inputs') ? '' : inputsHash)
    .text(platform)
    .hex();
}
