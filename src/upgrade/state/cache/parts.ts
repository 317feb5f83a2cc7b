/**
 * The parts of the cache key of level 5. They must not change: the results that it
 * cached are still looked up by them.
 */
import { Hasher } from '../../../core/lib/hash.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import { releasedScope, PARAMS_FILE, PIPELINE_FILE, type ReleasedScope } from './scope.ts';
import { contentText, filesOf, filesOfParam } from '../../../core/cell/spec/files/files.ts';
import { itemBase } from '../../../core/cell/spec/files/item-files.ts';
import { SOURCE_VARIABLE } from '../../../core/cell/spec/files/source.ts';
import type { FilesRef, ModuleSpec } from '../../../core/cell/spec/types.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import { countingNeeds, isFault } from '../../../core/cell/state/conditions.ts';
import {
  filesOfNeed,
  isOnlyList,
  producersOf,
  valuesFor,
} from '../../../core/cell/state/foreach.ts';
import { valuesDigestOf } from '../../../core/cell/state/inputs.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import {
  itemText,
  sorted,
  paramDigest,
  filesText,
  listModules,
} from '../../../core/cell/cache/part-texts.ts';

export interface ReleasedPart {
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

function part(kind: string, name: string, text: string, unless = 0): ReleasedPart {
  return { kind, name, text, unless };
}

/**
 * Returns the parts that all items of a module have in common, in an order that is the same on
 * every node. The module's dependencies must have ended.
 */
export function sharedParts(state: CellState, { run, template }: ModuleRecord): ReleasedPart[] {
  const { spec } = run;
  const module = spec.modules[template]!;
  const scope = releasedScope(spec, template);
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
export function itemParts(module: ModuleRecord): ReleasedPart[] {
  if (module.item === -1) return [];
  const { usesIndex, itemDigests } = releasedScope(module.run.spec, module.template);
  const own = part('item', '', itemText(module, itemDigests));
  return usesIndex ? [own, part('index', '', String(module.item))] : [own];
}

function inputParts(run: RunRecord, module: ModuleSpec, scope: ReleasedScope): ReleasedPart[] {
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
  scope: ReleasedScope,
  files: FilesRef,
): ReleasedPart[] {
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
  scope: ReleasedScope,
  need: number,
): ReleasedPart {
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
