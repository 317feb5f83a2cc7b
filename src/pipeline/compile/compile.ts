/** From a checked pipeline and parameters to the run that a node accepts. */
import { stat } from 'node:fs/promises';
import path from 'node:path';
import type { ForeachSource } from '../../core/cell/spec/foreach-spec.ts';
import { SOURCE_VARIABLE, sourceParam } from '../../core/cell/spec/source.ts';
import type {
  Condition,
  Json,
  ModuleAction,
  ModuleSpec,
  RunSpec,
} from '../../core/cell/spec/types.ts';
import { unreachable } from '../../core/lib/assert.ts';
import { SkeinError } from '../../errors.ts';
import { wordsOf, type KeyedCache } from '../../records/module.ts';
import { checkBeside } from '../files/missing-sources.ts';
import { bundleWithin, type Bundle } from '../files/bundle.ts';
import { concurrencyField } from './concurrency.ts';
import { compileCondition } from '../expressions/condition.ts';
import type { Beside } from './origin.ts';
import { BUNDLES_MAX } from '../limits.ts';
import { expandPipeline, withParts } from '../load.ts';
import { nearFile } from '../reusable/suggest-file.ts';
import { onlyModules, wantedItems } from './only.ts';
import { withOnlyItems } from './only-items.ts';
import { withOpenWords } from '../fields/module/deferred-values.ts';
import { requiresOfItems } from '../fields/module/items/item-requires.ts';
import {
  combinations,
  isStoodFor,
  sourceOfParams,
  withFields,
  type GivenParams,
} from '../fields/module/items/lists.ts';
import type { Pipeline, PipelineForeach, PipelineInput, PipelineModule } from '../model.ts';
import { withWrittenNumbers, writtenNumbers } from '../params/number-params.ts';
import { requiringOwnTools } from './builtin-tools.ts';
import { resolveParams } from '../params/resolve.ts';
import { putBundles, type PutBundle } from '../files/submit-bundles.ts';
import {
  namesOfFiles,
  putFiles,
  wantedFiles,
  type FileOptions,
  type WantedFiles,
} from '../files/submit-files.ts';
import { fileParam } from '../fields/module/items/foreach.ts';
import { foundSource, putSource } from '../files/submit-source.ts';
import { modulePolicyField, runPolicyField } from './policy.ts';
import { didYouMean, NOWHERE, Problems, quote, type ProblemDetail } from '../text/problems.ts';
import { compileCommand } from '../fields/module/action/command.ts';
import { readsAny, standInsFor } from '../params/placeholders.ts';
import { suggest } from '../text/suggest.ts';
import { WorkLimit } from '../work-limit.ts';

export interface CompileOptions extends FileOptions {
  /** The run is looked at and not submitted: required parameters may be missing. @default false */
  readonly isOnlySeen?: boolean;
  /** What lies beside the pipeline, as an earlier run has it. @default it is looked for in the folder of the pipeline */
  readonly beside?: Beside;
  /** Names of modules, or of their items, that are executed, with all that they need. @default all */
  readonly only?: readonly string[];
  /** Hears of what is valid and hardly meant, and cannot be seen in the run; perhaps twice. @default nobody */
  readonly onDoubt?: (doubt: string) => void;
}

/**
 * Fills in the parameters, bundles the source files of `uses` (one bundle a file, whoever uses it) and turns
 * expressions in commands into variables. The result is plain data.
 *
 * @param given as for `resolveParams`; what that returned may be given again.
 * @param files where the files of parameters, and bundles over 32 KiB, are put; a run without them needs none.
 * @throws SkeinError PARAM_INVALID; BLOB_… of what is put; PIPELINE_INVALID when a file or an export is missing; BUNDLE_FAILED, also
 * for a large bundle when there is nowhere to put it; REQUEST_TOO_LARGE, naming the module, when its bundle is over 64 MiB.
 */
export async function compileRun(
  whole: Pipeline,
  given: Readonly<Record<string, Json>> = {},
  { isOnlySeen = false, only = [], beside, onDoubt, ...files }: CompileOptions = {},
): Promise<RunSpec> {
  const standIns = isOnlySeen ? standInsFor(whole, given) : {};
  const pipeline = onlyModules(
    withParts(whole, { ...given, ...standIns }, standIns, onDoubt),
    only,
  );
  const resolved = resolveParams(pipeline, { ...given, ...standIns });
  const wanted = await wantedFiles(pipeline, resolved, given, files);
  // What can be told without the files comes before they are sent.
  const source = beside === undefined ? await foundSource(pipeline) : undefined;
  if (pipeline.generate === undefined) checkBeside(pipeline, source);
  const early =
    pipeline.generate === undefined && beside === undefined
      ? await bundleFiles(pipeline)
      : undefined;
  const params = { ...resolved, ...(await putFiles(wanted, files.place)) };
  const expanded = onlyModules(await expandPipeline(pipeline, params), only);
  for (const doubt of expanded.origin.doubts) onDoubt?.(doubt);
  if (pipeline.generate !== undefined) checkBeside(expanded, source);
  const { bundles, sources } =
    beside === undefined
      ? {
          bundles: await putBundles(early ?? (await bundleFiles(expanded)), files.place),
          sources: await putSource(expanded, source, files.place, files.onSource),
        }
      : takenFrom(beside, expanded);
  const named = await namesOfLists(expanded, wanted, files.place);
  const items = wantedItems(expanded, only);
  const numbers = writtenNumbers(pipeline.params, given);
  const positions = new Map(expanded.modules.map(({ name }, position) => [name, position]));
  return {
    name: expanded.name,
    params: { ...params, ...sources },
    env: withWrittenNumbers(expanded.env, numbers),
    modules: new WorkLimit().run(expanded.origin.file, () =>
      expanded.modules.map((module) => {
        const plain = {
          ...withNumbers(compileModule(module, { params, standIns }, positions, bundles), numbers),
          ...foreachField(module, expanded, positions, { params, standIns, named, onDoubt }),
        };
        const settled = withOpenWords(plain, module, { params, standIns });
        return requiringOwnTools(withOnlyItems(settled, module, items.get(module.name), standIns));
      }),
    ),
    bundles: Object.fromEntries(
      Array.from(bundles.values(), ({ name, carried }) => [name, carried]),
    ),
    ...runPolicyField(expanded.policy),
    ...concurrencyField(expanded, { params, numbers, standIns }),
  };
}

function withNumbers(module: ModuleSpec, numbers: ReadonlyMap<string, string>): ModuleSpec {
  const env = withWrittenNumbers(module.env, numbers);
  const { caches } = module;
  if (caches === undefined) return env === module.env ? module : { ...module, env };
  return { ...module, env, caches: caches.map((cache) => withNumbersInKeys(cache, numbers)) };
}

function withNumbersInKeys(cache: KeyedCache, numbers: ReadonlyMap<string, string>): KeyedCache {
  const [key, ...restoreKeys] = Object.values(
    withWrittenNumbers(Object.fromEntries([cache.key, ...cache.restoreKeys].entries()), numbers),
  );
  return { ...cache, key: key!, restoreKeys };
}

function compileModule(
  module: PipelineModule,
  { params, standIns }: GivenParams,
  positions: ReadonlyMap<string, number>,
  bundles: ReadonlyMap<string, PutBundle>,
): ModuleSpec {
  const { action, env } = compileAction(module, bundles);
  const {
    name,
    requires,
    timeoutMs,
    graceMs,
    retry,
    effectful,
    durationMs,
    policy,
    files,
    cache,
    caches,
    checkpoint,
    outputsOnFailure,
    condition,
    continueOnError,
  } = module;
  const positionsOf = (names: readonly string[]): readonly number[] =>
    names.map((each) => positions.get(each)).filter((position) => position !== undefined);
  const needs = positionsOf([...new Set([...module.needs, ...module.after])]);
  const after = positionsOf(module.after.filter((each) => !module.needs.includes(each)));
  const isAbsent = (input: PipelineInput): boolean =>
    'param' in input && params[input.param] === null;
  // Files that were not given are an empty variable, as other parameters are empty text.
  const absent = Object.fromEntries(
    files.inputs.filter(isAbsent).map(({ variable }) => [variable, '']),
  );
  const taken = module.source === null ? [] : [sourceInput(module.source)];
  return {
    name,
    needs,
    action,
    env: { ...module.env, ...absent, ...env },
    requires,
    timeoutMs,
    retry,
    effectful,
    durationMs,
    ...modulePolicyField(policy),
    ...filesField(
      {
        inputs: [...files.inputs.filter((input) => !isAbsent(input)), ...taken],
        outputs: files.outputs,
      },
      positions,
    ),
    ...(cache ? { cache } : {}),
    ...(caches.length === 0 ? {} : { caches }),
    ...(checkpoint === null ? {} : { checkpoint }),
    ...(outputsOnFailure ? { outputsOnFailure } : {}),
    ...(condition === null
      ? {}
      : {
          condition: {
            ...conditionOf(name, condition, { params, standIns }),
            ...writtenField(module),
          },
        }),
    ...(continueOnError ? { continueOnError } : {}),
    ...(graceMs === null ? {} : { graceMs }),
    ...(after.length === 0 ? {} : { after }),
    ...(module.together.length === 0 ? {} : { together: module.together }),
    ...wordsOf(module),
  };
}

/** @throws SkeinError PARAM_INVALID */
function conditionOf(module: string, text: string, { params, standIns }: GivenParams): Condition {
  try {
    return compileCondition(text, readsAny(text, standIns) ? undefined : params);
  } catch (error) {
    throw new SkeinError(
      'PARAM_INVALID',
      `module ${quote(module)}: \`if\` cannot be evaluated: ${(error as Error).message}`,
      {},
      { cause: error },
    );
  }
}

function writtenField({ condition, writtenCondition }: PipelineModule): Pick<Condition, 'written'> {
  return writtenCondition === undefined || writtenCondition === condition
    ? {}
    : { written: writtenCondition };
}

function sourceInput(folder: string): PipelineInput {
  return { variable: SOURCE_VARIABLE, param: sourceParam(folder) };
}

/** Absent for a module without files. */
function filesField(
  { inputs, outputs }: PipelineModule['files'],
  positions: ReadonlyMap<string, number>,
): Pick<ModuleSpec, 'files'> {
  if (inputs.length === 0 && outputs.length === 0) return {};
  return {
    files: {
      inputs: inputs.map((input) =>
        'param' in input ? input : { ...input, module: positions.get(input.module)! },
      ),
      outputs,
    },
  };
}

/** By parameter: names of the files that some `foreach` goes over. */
async function namesOfLists(
  { modules }: Pipeline,
  wanted: readonly WantedFiles[],
  place: FileOptions['place'],
): Promise<ReadonlyMap<string, string>> {
  const listed = new Set(
    modules.map(({ foreach }) =>
      foreach?.source.type === 'expression' ? fileParam(foreach.source.text) : undefined,
    ),
  );
  const names = new Map<string, string>();
  for (const files of wanted) {
    if (!listed.has(files.param)) continue;
    const text = await namesOfFiles(files, place);
    if (text !== undefined) names.set(files.param, text);
  }
  return names;
}

interface GivenLists extends GivenParams {
  readonly named: ReadonlyMap<string, string>;
}

/** Absent for a module that is executed once. */
function foreachField(
  { name, foreach }: PipelineModule,
  pipeline: Pipeline,
  positions: ReadonlyMap<string, number>,
  given: GivenLists,
): Partial<Pick<ModuleSpec, 'foreach' | 'requires'>> {
  if (foreach === null) return {};
  const { failFast, parallelMax, requires: written } = foreach;
  const source = withFields(foreachSource(name, foreach, pipeline, positions, given));
  // An item that stands for all has no fields to make `requires` of.
  if (written === null || source.type !== 'list' || isStoodFor(foreach, given.standIns))
    return { foreach: { source, failFast, parallelMax } };
  const items = source.values.map((value, at) => ({
    value,
    written: source.written?.[at] ?? value,
  }));
  const requires = requiresOfItems(name, written, items, given.params, pipeline.origin.file);
  // What is said of the module before its items are there is what its first one has.
  const [first] = requires;
  return {
    foreach: { source: { ...source, requires }, failFast, parallelMax },
    ...(first === undefined ? {} : { requires: first }),
  };
}

function foreachSource(
  name: string,
  { source, isMatrix = false }: PipelineForeach,
  { modules, params: specs }: Pipeline,
  positions: ReadonlyMap<string, number>,
  given: GivenLists,
): ForeachSource {
  switch (source.type) {
    case 'list':
      return source;
    case 'expression':
      return isMatrix
        ? { type: 'list', ...combinations(name, source.text, given) }
        : withNames(sourceOfParams(name, source.text, specs, given), given.named);
    case 'matrix':
      return { type: 'list', ...combinations(name, source.matrix, given) };
    case 'need': {
      const { output } = source;
      const module = positions.get(source.module)!;
      const isFiles = modules[module]!.files.outputs.some((declared) => declared.name === output);
      return isFiles
        ? { type: 'files', module, output }
        : { type: 'value', module, output, noted: true, ...(isMatrix ? { matrix: true } : {}) };
    }
    default:
      return unreachable(source);
  }
}

function withNames(source: ForeachSource, named: ReadonlyMap<string, string>): ForeachSource {
  const names = source.type === 'param' ? named.get(source.param) : undefined;
  return source.type !== 'param' || names === undefined ? source : { ...source, names };
}

function compileAction(
  { action }: PipelineModule,
  bundles: ReadonlyMap<string, PutBundle>,
): { action: ModuleAction; env: Readonly<Record<string, string>> } {
  switch (action.type) {
    case 'run': {
      const { command, env } = compileCommand(action);
      return { action: { type: 'run', command }, env };
    }
    case 'call':
      return { action: { type: 'registered', function: action.function }, env: {} };
    case 'uses': {
      const bundle = bundles.get(action.file)?.name ?? '';
      return {
        action: { type: 'bundle', bundle, export: action.export, sourceName: action.file },
        env: {},
      };
    }
    default:
      return unreachable(action);
  }
}

/** @throws SkeinError PIPELINE_INVALID for what the earlier run did not have */
function takenFrom(
  beside: Beside,
  { modules, origin }: Pipeline,
): { readonly bundles: Map<string, PutBundle>; readonly sources: Record<string, Json> } {
  const bundles = new Map<string, PutBundle>();
  const sources: Record<string, Json> = {};
  const problems = new Problems(origin.file, origin.text);
  for (const { name, action, source } of modules) {
    const refuse = (what: string): void =>
      problems.add(
        origin.actionSpans.get(name) ?? NOWHERE,
        `module ${quote(name)}: ${what} did not come with the earlier run`,
        { hint: 'submit the pipeline from its folder: skein run FILE' },
      );
    if (action.type === 'uses') {
      const bundle = Object.hasOwn(beside.bundles, action.file)
        ? beside.bundles[action.file]
        : undefined;
      if (bundle === undefined) refuse(quote(action.file));
      else bundles.set(action.file, bundle);
    }
    if (source === null) continue;
    const param = sourceParam(source);
    if (Object.hasOwn(beside.sources, param)) sources[param] = beside.sources[param]!;
    else refuse(source === '' ? '`source`' : `the folder ${quote(source)} of \`source\``);
  }
  problems.throwIfAny();
  return { bundles, sources };
}

/** Bundles by path as written. */
async function bundleFiles({ modules, origin }: Pipeline): Promise<Map<string, Bundle>> {
  const bundles = new Map<string, Bundle>();
  const byFile = new Map<string, Bundle>();
  const missing = new Set<string>();
  const problems = new Problems(origin.file, origin.text);
  for (const { name, action } of modules) {
    if (action.type !== 'uses') continue;
    const report = (message: string, detail: ProblemDetail): void =>
      problems.add(
        origin.actionSpans.get(name) ?? NOWHERE,
        `module ${quote(name)}: ${message}`,
        detail,
      );
    const file = path.resolve(origin.directory ?? '', action.file);
    let bundle = byFile.get(file);
    if (bundle === undefined) {
      if (missing.has(file)) continue;
      if (!(await isFile(file))) {
        missing.add(file);
        report(`there is no file ${quote(action.file)}`, {
          hint: await nearFile(file, action.file, /\.[cm]?[jt]s$/),
        });
        continue;
      }
      bundle = await bundleWithin(file, name, action.file);
      byFile.set(file, bundle);
    }
    bundles.set(action.file, bundle);
    if (bundle.exports.includes(action.export)) continue;
    report(`${quote(action.file)} does not export ${quote(action.export)}`, {
      allowed: bundle.exports.length === 0 ? 'nothing is exported' : bundle.exports.join(', '),
      hint: didYouMean(suggest(action.export, bundle.exports)),
    });
  }
  problems.throwIfAny();
  if (byFile.size > BUNDLES_MAX)
    throw new SkeinError(
      'REQUEST_TOO_LARGE',
      `this run uses ${byFile.size} source files; at most ${BUNDLES_MAX} travel with a run`,
      { files: byFile.size, filesMax: BUNDLES_MAX },
    );
  return bundles;
}

function isFile(file: string): Promise<boolean> {
  return stat(file).then(
    (found) => found.isFile(),
    () => false,
  );
}
