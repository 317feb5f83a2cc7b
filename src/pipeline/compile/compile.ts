/** From a checked pipeline and parameters to the run that a node accepts. */
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { sourceParam } from '../../core/cell/spec/source.ts';
import type { Json, ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { fileActionOf } from '../fields/module/action/action.ts';
import type { CompileContext } from '../fields/module/field.ts';
import { fileParam } from '../fields/module/items/foreach.ts';
import { compileOrder } from '../fields/module/order.ts';
import { pipelineFields } from '../fields/pipeline/registry.ts';
import { bundleWithin, type Bundle } from '../files/bundle.ts';
import { checkBeside } from '../files/missing-sources.ts';
import { putBundles, type PutBundle } from '../files/submit-bundles.ts';
import {
  namesOfFiles,
  putFiles,
  wantedFiles,
  type FileOptions,
  type WantedFiles,
} from '../files/submit-files.ts';
import { foundSource, putSource } from '../files/submit-source.ts';
import { BUNDLES_MAX } from '../limits.ts';
import { expandPipeline, withParts } from '../load.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { withWrittenNumbers, writtenNumbers } from '../params/number-params.ts';
import { standInsFor } from '../params/placeholders.ts';
import { resolveParams } from '../params/resolve.ts';
import { nearFile } from '../reusable/suggest-file.ts';
import { didYouMean, NOWHERE, Problems, quote, type ProblemDetail } from '../text/problems.ts';
import { suggest } from '../text/suggest.ts';
import { WorkLimit } from '../work-limit.ts';
import { requiringOwnTools } from './builtin-tools.ts';
import { withOnlyItems } from './only-items.ts';
import { onlyModules, wantedItems } from './only.ts';
import type { Beside } from './origin.ts';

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
  const context: CompileContext = {
    params,
    standIns,
    onDoubt,
    file: expanded.origin.file,
    paramSpecs: expanded.params,
    numbers: writtenNumbers(pipeline.params, given),
    positions: new Map(expanded.modules.map(({ name }, position) => [name, position])),
    bundles,
    fileNames: await namesOfLists(expanded, wanted, files.place),
    isArtifact: (position, output) =>
      expanded.modules[position]!.files.outputs.some(({ name }) => name === output),
  };
  const items = wantedItems(expanded, only);
  const spec: RunSpec = {
    name: expanded.name,
    params: { ...params, ...sources },
    env: withWrittenNumbers(expanded.env, context.numbers),
    modules: new WorkLimit().run(expanded.origin.file, () =>
      expanded.modules.map((module) => {
        const compiled = compileModule(module, context);
        return requiringOwnTools(withOnlyItems(compiled, module, items.get(module.name), standIns));
      }),
    ),
    bundles: Object.fromEntries(
      Array.from(bundles.values(), ({ name, carried }) => [name, carried]),
    ),
  };
  for (const field of pipelineFields) Object.assign(spec, field.compile?.(expanded, context));
  return spec;
}

function compileModule(module: PipelineModule, context: CompileContext): ModuleSpec {
  const spec: Partial<ModuleSpec> = {};
  for (const field of compileOrder)
    if (field.compile !== undefined) Object.assign(spec, field.compile(module, context, spec));
  return spec as ModuleSpec;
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
    const file = fileActionOf(action)?.file;
    if (file !== undefined) {
      const bundle = Object.hasOwn(beside.bundles, file) ? beside.bundles[file] : undefined;
      if (bundle === undefined) refuse(quote(file));
      else bundles.set(file, bundle);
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
  for (const module of modules) {
    const { name } = module;
    const action = fileActionOf(module.action);
    if (action === undefined) continue;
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
