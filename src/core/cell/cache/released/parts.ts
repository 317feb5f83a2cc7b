/**
 * The parts of the cache key of level 5. They must not change: logs of that level replay with them,
 * and the results that it cached are still looked up by them.
 */
import { Hasher } from '../../../lib/hash.ts';
import { jsonText } from '../../../lib/json-text.ts';
import { level5Scope, PARAMS_FILE, PIPELINE_FILE, type Level5Scope } from './scope.ts';
import { contentText, filesOf, filesOfParam } from '../../spec/files/files.ts';
import { itemBase } from '../../spec/files/item-files.ts';
import { DIGEST_BYTES } from '../../spec/limits.ts';
import { SOURCE_VARIABLE } from '../../spec/files/source.ts';
import type { FilesRef, ModuleSpec, RunSpec } from '../../spec/types.ts';
import { specOf } from '../../state/accessors.ts';
import { countingNeeds, isFault } from '../../state/conditions.ts';
import {
  filesOfNeed,
  hashItem,
  isOnlyList,
  itemSource,
  producersOf,
  valuesFor,
} from '../../state/foreach.ts';
import { valuesDigestOf } from '../../state/inputs.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../state/state.ts';

export interface Level5Part {
  readonly kind: string;
  /** The name of the variable, parameter, input or dependency, or '' for a kind with one part. */
  readonly name: string;
  /** Text that differs whenever the part does. */
  readonly text: string;
  /** The bit of `Outcome.unread` that removes this part from the key, or 0 if it always counts. */
  readonly unless: number;
  /** The files of a part that stands for one file or directory. */
  readonly files?: FilesRef;
}

function part(kind: string, name: string, text: string, unless = 0): Level5Part {
  return { kind, name, text, unless };
}

/**
 * Returns the parts that all items of a module have in common, in an order that is the same on
 * every node. The module's dependencies must have ended.
 */
export function sharedParts(state: CellState, { run, template }: ModuleRecord): Level5Part[] {
  const { spec } = run;
  const module = spec.modules[template]!;
  const scope = level5Scope(spec, template);
  const { action, env, files, checkpoint, ...settings } = scope.fields;
  const { inputs: _inputs, ...outputs } = files ?? filesOf(module);
  const others = {
    ...settings,
    ...scope.runFields,
    checkpoint: checkpoint?.folder,
    foreach: itemBase(module) || undefined,
  };
  return [
    part('command', '', jsonText(action)),
    ...sorted({ ...spec.env, ...env }).map(([name, value]) => part('variable', name, value)),
    ...sorted(scope.visibleParams)
      .filter(([name]) => scope.hasParamsFile || scope.usesParam(name))
      .map(([name]) =>
        part('parameter', name, paramDigest(spec, name), scope.usesParam(name) ? 0 : PARAMS_FILE),
      ),
    ...inputParts(run, module, scope),
    ...countingNeeds(module).map((need) => dependencyPart(state, run, module, scope, need)),
    part('outputs', '', jsonText(outputs)),
    ...sorted(others).map(([name, value]) => part('setting', name, jsonText(value))),
    ...(scope.usesName ? [part('name', 'module', module.name)] : []),
    ...(scope.usesRunName ? [part('name', 'pipeline', spec.name)] : []),
  ];
}

/** Returns the parts that distinguish an item from the others. It takes constant time. */
export function itemParts(module: ModuleRecord): Level5Part[] {
  if (module.item === -1) return [];
  const { usesIndex, itemDigests } = level5Scope(module.run.spec, module.template);
  const own = part('item', '', itemText(module, itemDigests));
  return usesIndex ? [own, part('index', '', String(module.item))] : [own];
}

export function itemText(module: ModuleRecord, digests: string): string {
  const length = 2 * DIGEST_BYTES;
  if (digests !== '') return digests.slice(module.item * length, (module.item + 1) * length);
  const source = itemSource(module);
  if (source.type === 'value') return jsonText([source.value, source.written ?? null]);
  const hasher = new Hasher().text(source.files.name);
  hashItem(hasher, module);
  return hasher.hex();
}

export function sorted<T>(record: Readonly<Record<string, T | undefined>>): [string, T][] {
  return Object.entries(record)
    .filter((entry): entry is [string, T] => entry[1] !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Memoises the digests of parameters, which may be large and are shared by all modules. */
const paramDigests = new WeakMap<RunSpec, Map<string, string>>();

export function paramDigest(spec: RunSpec, name: string): string {
  let known = paramDigests.get(spec);
  if (known === undefined) paramDigests.set(spec, (known = new Map<string, string>()));
  let digest = known.get(name);
  if (digest === undefined) {
    const files = filesOfParam(spec.params, name);
    const text = files === undefined ? jsonText(spec.params[name]) : filesText(files);
    known.set(name, (digest = new Hasher().text(text).hex()));
  }
  return digest;
}

export function filesText(files: FilesRef): string {
  return `${files.kind} ${contentText(files)} ${files.name}`;
}

function inputParts(run: RunRecord, module: ModuleSpec, scope: Level5Scope): Level5Part[] {
  const { params, modules } = run.spec;
  return filesOf(module).inputs.flatMap((input) => {
    const refs =
      'param' in input
        ? [filesOfParam(params, input.param) ?? []].flat()
        : filesOfNeed(run, module, input);
    const files = refs.length === 1 ? refs[0] : undefined;
    if (input.variable === SOURCE_VARIABLE && files !== undefined)
      return sourceParts(module, scope, files);
    // The files of a `foreach` module are laid out differently, even if it has only one item.
    const isGathered = 'module' in input && modules[input.module]!.foreach !== undefined;
    const hasher = new Hasher().word(isGathered ? 1 : 0).text('param' in input ? '' : input.output);
    for (const ref of refs) hasher.text(filesText(ref));
    return [{ ...part('input', input.variable, hasher.hex()), ...(files && { files }) }];
  });
}

/**
 * Splits the source files into the pipeline file and the rest. What the pipeline file says about
 * the module is already in the other parts, so its bytes count only if the module reads them.
 */
function sourceParts(
  { cacheHints }: ModuleSpec,
  scope: Level5Scope,
  files: FilesRef,
): Level5Part[] {
  const whole = contentText(files);
  if (cacheHints === undefined || cacheHints.pipelineFile === '' || scope.usesPipelineFile)
    return [{ ...part('source', '', whole), files }];
  return [
    { ...part('source', '', cacheHints.sourceDigest), files },
    part('pipeline-file', cacheHints.pipelineFile, whole, PIPELINE_FILE),
  ];
}

/**
 * Describes a dependency's result. All of its outputs count, even unused ones, because they may
 * stand for work done elsewhere. The exception is a dependency whose outputs grow with a list: for
 * an item, only the values that it uses count. Files that it takes are `input` parts.
 */
function dependencyPart(
  state: CellState,
  run: RunRecord,
  module: ModuleSpec,
  scope: Level5Scope,
  need: number,
): Level5Part {
  const record = run.modules[need]!;
  const hasher = new Hasher().text(record.phase);
  const isWhole = module.foreach === undefined || !listModules(run.spec).has(need);
  if (isWhole) for (const word of valuesDigestOf(state, record)) hasher.word(word);
  if (!isWhole || record.phase !== 'succeeded')
    for (const [name, value] of sorted(valuesFor(run, module, need)))
      if (isWhole || (scope.usesValue(name) && !isOnlyList(module, need, name)))
        hasher.text(name).text(jsonText(value));
  if (record.phase !== 'succeeded') {
    hasher.word(isFault(record) ? 1 : 0);
    for (const { phase, outcome } of producersOf(run, need))
      if (phase === 'failed') hasher.text(outcome?.error?.message ?? '');
  }
  return part('dependency', specOf(record).name, hasher.hex());
}

const listModulesBySpec = new WeakMap<RunSpec, ReadonlySet<number>>();

/** Returns the positions of the modules that have a `foreach` or produce the list of one. */
export function listModules(spec: RunSpec): ReadonlySet<number> {
  let positions = listModulesBySpec.get(spec);
  if (positions === undefined) {
    const all = spec.modules.flatMap(({ foreach }, at) =>
      foreach === undefined ? [] : 'module' in foreach.source ? [at, foreach.source.module] : [at],
    );
    listModulesBySpec.set(spec, (positions = new Set(all)));
  }
  return positions;
}
