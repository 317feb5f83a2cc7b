/**
 * Compiles a checked pipeline and its parameters into the run specification that a node accepts.
 */
import { fileNames } from '../../core/cell/spec/files/file-names.ts';
import { selectionOf } from '../fields/module/source.ts';
import type { Json, ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { warnProcess } from '../../terminal/process-warning.ts';
import { fileActionOf } from '../fields/module/action/action.ts';
import type { CompileContext } from '../fields/module/field.ts';
import { fileParam } from '../fields/module/items/foreach.ts';
import { withAwaitedStop } from '../fields/module/condition.ts';
import { compileOrder } from '../fields/module/order.ts';
import { pipelineFields } from '../fields/pipeline/registry.ts';
import type { Bundle } from '../files/bundles/bundler-output.ts';
import { bundleFiles } from './function-files.ts';
import type { FoundSource } from '../files/source/find-source.ts';
import { checkMissingSources } from '../files/source/missing-sources.ts';
import {
  unfetchedSources,
  withRemoteSource,
  type FetchOptions,
} from '../files/source/remote-source.ts';
import { carriedBy, putBundles, type AttachedBundle } from '../files/bundles/submit-bundles.ts';
import {
  paramNotices,
  pathsOfFiles,
  putFiles,
  findParamFiles,
  type FileOptions,
  type ParamFiles,
} from '../files/params/submit-files.ts';
import { foundSource, putSource } from '../files/source/submit-source.ts';
import { lastPassedOf } from '../expressions/git-values.ts';
import { hasMergeBase, withAffectedBase } from './affected-base.ts';
import { recordedGit } from './contexts/recorded-git.ts';
import type { BaseBranches } from '../git/base-branches.ts';
import { GitReader, type SharedGitFacts } from '../git/reader.ts';
import type { Checkout } from '../git/remote-checkout.ts';
import { withComputedDefaults } from './params/computed-defaults.ts';
import { refuseCachedNodeName } from './cache/cached-node-name.ts';
import { resolveGit, type GitContextOptions } from './contexts/git-context.ts';
import { expandPipeline, expandReusableForParams } from '../load.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { withWrittenNumbers, writtenNumbers, typedParams } from '../params/number-params.ts';
import { explicitParams } from '../params/given.ts';
import { placeholdersFor } from '../params/placeholders.ts';
import type { Params } from '../params/spec.ts';
import { resolveParams } from '../params/resolve.ts';
import { NOWHERE, Problems, quote } from '../text/problems.ts';
import { WorkLimit } from '../work-limit.ts';
import {
  bundlesNeedingUv,
  ignoredBlockWarnings,
  refuseBlocksWithPackages,
} from '../python/script-block.ts';
import { withBuiltinTools } from './builtin-tools.ts';
import { withItemFiles } from './item-files.ts';
import { cacheHintsOf } from './cache/cache-hints.ts';
import { withOnlyItems } from './partial-runs/only-items.ts';
import { onlyModules, selectedItems } from './partial-runs/only.ts';
import type { AttachedFiles } from './origin.ts';
import { withRefKey } from './contexts/ref-key.ts';
import { withTodos } from './todo.ts';
import { withEmptyTrigger } from './contexts/trigger-context.ts';
import { withoutExecution } from './waits.ts';
import { checkSecretUses, secretsLister } from './secrets.ts';
import { withheldWarnings, withMentionedPositions } from './cache/strict-cache.ts';
import { withNumberTypes } from '../../core/cell/spec/python-number-types.ts';
import { tablesOf, withRowShares } from '../tables/compile-tables.ts';
import { checkDestinations, withPublishers } from './publishers.ts';
import type { TablePreview } from '../tables/read/table.ts';
import { withShareParams } from './params/share-params.ts';
import { withConvertedCells } from '../tables/text-cells/convert-cells.ts';
import { refuseUntrackedPaths } from '../tables/text-cells/untracked-paths.ts';
import { withListColumns } from '../tables/groups/list-columns.ts';
import { stageWarnings } from '../check/stage-warnings.ts';
import { npmPackageWarnings, sentFileWarnings, withNpmPackages } from './npm-packages.ts';
import { withIndependentRows } from './independent-rows.ts';

/** The files of a pipeline that has no directory, which its client sent instead. */
export interface SentFiles extends Pick<AttachedFiles, 'sources' | 'cacheHints'> {
  /** The bundles, by their path as written in `uses`. */
  readonly bundles: ReadonlyMap<string, Bundle>;
}

export interface CompileOptions extends FileOptions, GitContextOptions {
  /**
   * Whether the run is only previewed and not submitted. Required parameters may then be missing.
   * @default false
   */
  readonly isOnlySeen?: boolean;
  /**
   * Whether the run resumes another. The source files of every `foreach` are then searched for
   * mentions of an item's position, as those of cached modules are.
   * @default false
   */
  readonly isResumed?: boolean;
  /**
   * The bundles and source files of an earlier run, to be reused.
   * @default read them from the pipeline's directory
   */
  readonly beside?: AttachedFiles;
  /** @default read the files from the pipeline's directory */
  readonly sent?: SentFiles;
  /** @default bundle the files that `uses` names */
  readonly bundles?: SentFiles['bundles'];
  /** Lets the tasks of one file, which are compiled one by one, share its bundle. */
  readonly taskBundles?: Map<string, Bundle>;
  /** Lets them share the facts of their checkout too. */
  readonly sharedGit?: SharedGitFacts;
  /**
   * The trigger of the run that is repeated, or `deferred` for a run that is registered as one.
   * @default that of `beside`, or else none
   */
  readonly trigger?: RunSpec['trigger'] | 'deferred';
  /**
   * Fetches a remote `source` even if `beside` has source files.
   * @default fetch the pipeline's `ref`, unless the run is a preview or has `beside`
   */
  readonly fetch?: FetchOptions;
  /**
   * The branches for `source.base`, whose commits the checkout must have.
   * @default the default branch that the checkout records
   */
  readonly bases?: BaseBranches | undefined;
  /**
   * The modules or items to run, together with their dependencies.
   * @default all
   */
  readonly only?: readonly string[];
  /**
   * Called with each warning that can be detected only during compilation. The same warning may be
   * reported twice.
   * @default warnings about which files are sent go to `process.emitWarning`, and others are dropped
   */
  readonly onDoubt?: (doubt: string) => void;
  /**
   * Called with each warning about a table, such as the lines that were skipped.
   * @default `onDoubt`, or else `process.emitWarning`
   */
  readonly onTableWarning?: ((warning: string) => void) | undefined;
  /** Called with each table parameter that has been read. */
  readonly onTable?: ((table: TablePreview) => void) | undefined;
  /**
   * Whether a file in `out` is an artifact of an earlier run. Leaving it out then needs no warning.
   * @default no file is
   */
  readonly isDownloaded?: (file: string) => boolean;
}

/**
 * Compiles a pipeline into a run specification, which is plain data. It fills in the parameters,
 * bundles each file that `uses` names once, and turns the expressions in commands into environment
 * variables.
 *
 * @param given The parameter values, either raw or as returned by `resolveParams`.
 * @param files Upload options. `place` is required only if the run has files to upload, such as
 * file parameters or bundles over 32 KiB.
 * @throws SkeinError PARAM_INVALID; BLOB_… if an upload fails; PIPELINE_INVALID if a file or an
 * export is missing; BUNDLE_FAILED if bundling fails or a large bundle has no upload destination;
 * REQUEST_TOO_LARGE if a module's bundle is over 64 MiB.
 */
export async function compileRun(
  whole: Pipeline,
  given: Readonly<Record<string, Json>> = {},
  options: CompileOptions = {},
): Promise<RunSpec> {
  const { beside, isOnlySeen = false, fetch } = options;
  const isFetched = fetch !== undefined || (beside === undefined && !isOnlySeen);
  if (whole.remote === undefined || !isFetched) return compileWith(whole, given, options);
  return withRemoteSource(whole, fetch ?? {}, (checkout) =>
    compileWith(whole, given, options, checkout),
  );
}

/** @param checkout The checkout into which the remote `source` was fetched. */
export function gitReaderOf(
  { origin }: Pipeline,
  { git, readGitDetail, sharedGit, beside, out, onDoubt }: CompileOptions,
  checkout?: Checkout,
): GitReader {
  return new GitReader({
    directory: origin.directory,
    known: checkout?.git ?? git ?? beside?.git,
    shared: sharedGit,
    readDetail: checkout?.readDetail ?? readGitDetail,
    out,
    warn: onDoubt,
  });
}

/**
 * Expands the reusable pipelines and resolves the parameters, which those may add to.
 * @param reader Provides the computed defaults. Without it, those parameters are required.
 */
async function settleParams(
  whole: Pipeline,
  typed: Params,
  { isOnlySeen = false, only = [], onDoubt, beside }: CompileOptions,
  reader: GitReader | undefined,
): Promise<{
  readonly pipeline: Pipeline;
  readonly resolved: Params;
  readonly standIns: Params;
  /** The given values and the computed defaults, before their conversion. */
  readonly texts: Params;
}> {
  const fill = async (pipeline: Pipeline, given: Params) =>
    reader === undefined
      ? { pipeline, given }
      : withComputedDefaults(pipeline, given, reader, explicitParams(typed, beside?.defaultFiles));
  const outer = await fill(whole, typed);
  const standIns = isOnlySeen ? placeholdersFor(whole, outer.given) : {};
  const values = { ...outer.given, ...standIns };
  const expanded = expandReusableForParams(outer.pipeline, values, standIns, onDoubt);
  // A reusable pipeline that is included zero times takes its parameters with it.
  const kept = Object.entries(values).filter(
    ([name]) => Object.hasOwn(expanded.params, name) || !Object.hasOwn(whole.params, name),
  );
  const { pipeline, given } = await fill(expanded, Object.fromEntries(kept));
  const resolved = resolveParams(pipeline, given);
  return { pipeline: onlyModules(pipeline, only, resolved), resolved, standIns, texts: given };
}

/** Returns the values of the parameters that the reusable pipelines of generated modules add. */
async function addedParams(
  pipeline: Pipeline,
  known: Params,
  reader: GitReader,
  given: Params,
): Promise<Params> {
  const filled = await withComputedDefaults(pipeline, known, reader, given);
  const isAdded = (name: string): boolean =>
    pipeline.params[name]?.computed !== undefined && !Object.hasOwn(known, name);
  const added = <T>(all: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.entries(all).filter(([name]) => isAdded(name)));
  const declared = { name: pipeline.name, params: added(filled.pipeline.params) };
  return resolveParams(declared, added(filled.given));
}

/** @param checkout The checkout into which the remote `source` was fetched. */
async function compileWith(
  whole: Pipeline,
  given: Readonly<Record<string, Json>>,
  options: CompileOptions,
  checkout?: Checkout,
): Promise<RunSpec> {
  const { isOnlySeen = false, only = [], beside, sent, onDoubt, ...files } = options;
  const kept = checkout === undefined ? beside : undefined;
  const isUnfetched = whole.remote !== undefined && checkout === undefined;
  const reader = gitReaderOf(whole, options, checkout);
  const defaults = isUnfetched && beside === undefined ? undefined : reader;
  const { pipeline, resolved, standIns, texts } = await settleParams(
    whole,
    given,
    options,
    defaults,
  );
  // A run can succeed with the wrong local files, so even a program without `onDoubt` is warned.
  const warn = onDoubt ?? (checkout === undefined ? warnProcess : undefined);
  const sidecars = new Set<string>();
  const wanted = await findParamFiles(pipeline, resolved, given, { ...options, warn, sidecars });
  // Report every error that can be found locally before uploading any files.
  const source =
    (kept ?? sent) === undefined && !isUnfetched
      ? await foundSource(pipeline, files, checkout?.directory)
      : undefined;
  for (const warning of fileWarnings(wanted, source)) warn?.(warning);
  if (pipeline.generate === undefined) checkMissingSources(pipeline, source);
  const bundling = {
    warn: isOnlySeen ? undefined : (onDoubt ?? (() => undefined)),
    taskBundles: options.taskBundles,
  };
  const early =
    pipeline.generate === undefined && beside === undefined
      ? (sent?.bundles ?? options.bundles ?? (await bundleFiles(pipeline, bundling)))
      : undefined;
  const params = { ...resolved, ...(await putFiles(wanted, files.place)) };
  const generated = onlyModules(await expandPipeline(pipeline, params), only, params);
  Object.assign(params, await addedParams(generated, params, reader, given));
  const keyed = await withRefKey(
    generated,
    reader,
    files.repositoryUrl ?? whole.remote?.url,
    onDoubt,
  );
  const { pipeline: literal, git: facts } = await resolveGit(keyed, {
    reader,
    recordsGit: files.recordsGit ?? (source !== undefined && !isOnlySeen),
    isRepeated: beside !== undefined,
    warn: onDoubt,
  });
  const git = await recordedGit(literal, facts, reader);
  const setsBase = literal.gitBase === true && git !== undefined && !hasMergeBase(git);
  const withGit = setsBase ? withAffectedBase(literal, lastPassedOf(facts!)) : literal;
  const lastPassed =
    facts && (setsBase || reader.hasReadLastPassed) ? lastPassedOf(facts) : undefined;
  const { trigger = beside?.trigger } = files;
  const base = { branches: checkout?.bases ?? files.bases, warn: onDoubt ?? warnProcess };
  const numbers = writtenNumbers(pipeline.params, given);
  const { pipeline: expanded, ...shared } = await withShareParams(
    trigger === undefined ? withEmptyTrigger(withGit) : withGit,
    { params, standIns, numbers, isOnlySeen, warn, sidecars, place: files.place },
  );
  Object.assign(params, shared.refs);
  for (const warning of stageWarnings(expanded)) warn?.(warning);
  wanted.push(...shared.wanted);
  checkSecretUses(expanded);
  for (const doubt of expanded.origin.doubts) onDoubt?.(doubt);
  if (pipeline.generate !== undefined) checkMissingSources(expanded, source);
  const bundled =
    beside === undefined ? (early ?? (await bundleFiles(expanded, bundling))) : undefined;
  for (const warning of [...(bundled?.values() ?? [])].flatMap(ignoredBlockWarnings))
    onDoubt?.(warning);
  for (const warning of sentFileWarnings(bundled)) warn?.(warning);
  const taken = beside && takenFrom(beside, expanded, kept !== undefined);
  const bundles = taken?.bundles ?? (await putBundles(bundled!, files.place));
  const sources =
    kept !== undefined
      ? taken!.sources
      : isUnfetched
        ? await unfetchedSources(expanded, files.place)
        : (sent?.sources ??
          (await putSource(expanded, source, files.place, files.onSource, { base, lastPassed })));
  const paths = await pathsOfLists(expanded, wanted, files.place);
  const { rowFiles, ...tables } = await tablesOf(expanded, {
    params,
    standIns,
    wanted,
    source,
    isOnlySeen,
    place: files.place,
    earlier: beside?.sources ?? {},
    onDoubt: options.onTableWarning ?? onDoubt ?? warnProcess,
    onTable: options.onTable,
  });
  const context: CompileContext = {
    params,
    ...tables,
    onDoubt,
    file: expanded.origin.file,
    paramSpecs: expanded.params,
    numbers,
    positions: new Map(expanded.modules.map(({ name }, position) => [name, position])),
    bundles,
    fileNames: new Map(Array.from(paths, ([param, list]) => [param, fileNames(list)])),
    isArtifact: (position, output) =>
      expanded.modules[position]!.files.outputs.some(({ name }) => name === output),
  };
  const warnOfCells = options.onTableWarning ?? warn;
  await refuseUntrackedPaths(expanded.modules, context, files.place?.shares);
  const hints = await cacheHintsOf(expanded, {
    params: { ...params, ...sources },
    wanted,
    source,
    bundles: bundled,
    earlier: (kept ?? sent)?.cacheHints,
    sidecars,
    isResumed: options.isResumed === true,
    place: files.place,
  });
  const uvBundles = bundled ? bundlesNeedingUv(bundled, bundles) : beside?.uvBundles;
  const legacyNames = new Map(beside?.legacyNames);
  const items = selectedItems(expanded, only);
  const conversion = { warn: warnOfCells, isRegistration: trigger === 'deferred' };
  const spec: RunSpec = {
    name: expanded.name,
    params: { ...params, ...sources, ...rowFiles },
    env: withWrittenNumbers(expanded.env, context.numbers),
    modules: new WorkLimit().run(expanded.origin.file, () =>
      withTodos(
        withItemFiles(
          expanded.modules.map((module) => {
            const cacheHints = hints.get(module.name);
            const legacyName = legacyNames.get(module.name);
            const converted = withConvertedCells(
              withListColumns(module, context),
              context,
              conversion,
            );
            const { hasNoEffects, ...own } = compileModule(converted, context);
            const isMarked = beside?.withoutEffects?.includes(module.name) ?? true;
            const compiled = {
              ...(legacyName !== undefined && { legacyName }),
              ...own,
              ...(hasNoEffects === true && isMarked && { hasNoEffects }),
              ...(cacheHints && { cacheHints }),
            };
            return withOnlyItems(
              compiled,
              module,
              items.get(module.name),
              context.standIns,
              onDoubt,
            );
          }),
          paths,
        ),
        expanded.modules,
        onDoubt,
      )
        .map(secretsLister(expanded.env))
        .map((module) => withNpmPackages(module, bundles))
        .map((module) =>
          withoutExecution(withBuiltinTools(module, uvBundles, expanded.env, params)),
        ),
    ),
    bundles: carriedBy(bundles),
    ...(git && { git }),
    ...(setsBase && git.event !== undefined && { hasAffectedBase: true }),
    ...(typeof trigger === 'object' && { trigger: { ...trigger, queued: false } }),
  };
  refuseBlocksWithPackages(spec.modules, expanded.origin);
  for (const field of pipelineFields) Object.assign(spec, field.compile?.(expanded, context));
  refuseCachedNodeName(spec);
  for (const warning of withheldWarnings(spec, bundled)) warn?.(warning);
  if (beside === undefined) for (const warning of npmPackageWarnings(spec)) warn?.(warning);
  const positioned = withMentionedPositions(spec, bundled, beside?.positionReaders);
  const staged = expanded.independentRows === true ? withIndependentRows(positioned) : positioned;
  const complete = withPublishers(staged, expanded.modules, context);
  // A triggered run or a rerun can do its work while a share is unavailable.
  if (beside === undefined) await checkDestinations(complete, files.place?.shares);
  return withNumberTypes(complete, typedParams(pipeline.params, texts));
}

function fileWarnings(wanted: readonly ParamFiles[], source: FoundSource | undefined): string[] {
  const ofSource = source?.warnings ?? [];
  return [...paramNotices(wanted), ...ofSource.map((warning) => `\`source\` ${warning}`)];
}

function compileModule(module: PipelineModule, context: CompileContext): ModuleSpec {
  const spec: Partial<ModuleSpec> = {};
  for (const field of compileOrder)
    if (field.compile !== undefined) Object.assign(spec, field.compile(module, context, spec));
  return withRowShares(withAwaitedStop(spec as ModuleSpec));
}

/** Returns the file paths in each parameter that a `foreach` iterates over. */
async function pathsOfLists(
  { modules }: Pipeline,
  wanted: readonly ParamFiles[],
  place: FileOptions['place'],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const listed = new Set(
    modules.map(({ foreach }) =>
      foreach?.source.type === 'expression' ? fileParam(foreach.source.text) : undefined,
    ),
  );
  const paths = new Map<string, readonly string[]>();
  for (const files of wanted) {
    if (!listed.has(files.param)) continue;
    const list = await pathsOfFiles(files, place);
    if (list !== undefined) paths.set(files.param, list);
  }
  return paths;
}

/**
 * Reuses the bundles and source files of an earlier run.
 * @throws SkeinError PIPELINE_INVALID if that run lacks any that are needed.
 */
function takenFrom(
  beside: AttachedFiles,
  { modules, origin }: Pipeline,
  takesSources: boolean,
): { readonly bundles: Map<string, AttachedBundle>; readonly sources: Record<string, Json> } {
  const bundles = new Map<string, AttachedBundle>();
  const sources: Record<string, Json> = {};
  const problems = new Problems(origin.file, origin.text);
  for (const module of modules) {
    const { name, action, source } = module;
    const refuse = (what: string): void =>
      problems.add(
        origin.actionSpans.get(name) ?? NOWHERE,
        `module ${quote(name)}: ${what} was not uploaded with the earlier run`,
        { hint: 'submit the pipeline from its directory: skein run FILE' },
      );
    const file = fileActionOf(action)?.file;
    if (file !== undefined) {
      const bundle = Object.hasOwn(beside.bundles, file) ? beside.bundles[file] : undefined;
      if (bundle === undefined) refuse(quote(file));
      else bundles.set(file, bundle);
    }
    if (source === null || !takesSources) continue;
    const { param } = selectionOf(module)!;
    if (Object.hasOwn(beside.sources, param)) sources[param] = beside.sources[param]!;
    else refuse(source === '' ? '`source`' : `the source directory ${quote(source)}`);
  }
  problems.throwIfAny();
  return { bundles, sources };
}
