/**
 * The library's functions that take a pipeline. A program may have built it from the members that
 * the first release had, so they fill in the later ones. Any new member must be optional instead.
 */
import { isDeepStrictEqual } from 'node:util';
import type { RunSpec } from '../core/cell/spec/types.ts';
import { compileRun as compileComplete, type CompileOptions } from './compile/compile.ts';
import type { PipelineForeach } from './fields/module/items/foreach.ts';
import { expandPipeline as expandComplete } from './load.ts';
import type { Origin, Pipeline, PipelineModule } from './model.ts';
import type { Params } from './params/spec.ts';
import { NOWHERE } from './text/problems.ts';
import { withCacheOverrides, type CacheOverrides } from './compile/cache/cache-overrides.ts';

const pipelineDefaults = { concurrency: null, outputs: {}, source: [] };
const originDefaults = { doubts: [], isPartial: false, sourceSpan: NOWHERE };
const moduleDefaults = {
  after: [],
  caches: [],
  condition: null,
  continueOnError: false,
  graceMs: null,
  outputsOnFailure: false,
  source: null,
  together: [],
};

type Optional<T, K extends keyof T> = Omit<T, K> & Partial<Pick<T, K>>;

interface GivenModule extends Optional<
  Omit<PipelineModule, 'foreach'>,
  keyof typeof moduleDefaults
> {
  readonly foreach: Optional<PipelineForeach, 'requires'> | null;
}

/** A `Pipeline` in which the members that were added after the first release are optional. */
interface GivenPipeline extends Optional<
  Omit<Pipeline, 'modules' | 'origin' | 'generate'>,
  keyof typeof pipelineDefaults
> {
  readonly modules: readonly GivenModule[];
  readonly origin: Optional<Origin, keyof typeof originDefaults>;
  readonly generate?: (params: Params) => Promise<GivenPipeline>;
}

function completed({ generate, ...given }: GivenPipeline): Pipeline {
  return {
    ...pipelineDefaults,
    ...given,
    origin: { ...originDefaults, ...given.origin },
    modules: given.modules.map((module) => ({
      ...moduleDefaults,
      ...module,
      foreach: module.foreach && { requires: null, ...module.foreach },
    })),
    ...(generate && { generate: async (params) => completed(await generate(params)) }),
  };
}

/**
 * Compiles a pipeline into a run specification, which is plain data.
 * @param params The parameter values, either raw or as returned by `resolveParams`.
 * @param options `place` is required only if the run has files to upload, such as file parameters
 * or bundles over 32 KiB.
 * @throws SkeinError PARAM_INVALID, PIPELINE_INVALID, BUNDLE_FAILED, REQUEST_TOO_LARGE, or BLOB_…
 * if an upload fails.
 */
export async function compileRun(
  pipeline: GivenPipeline,
  params?: Params,
  options?: CompileOptions & CacheOverrides,
): Promise<RunSpec> {
  return withCacheOverrides(
    await compileComplete(completed(pipeline), params, options),
    options ?? {},
  );
}

/**
 * Returns the pipeline with its final modules for the given parameters. They differ only if the
 * parameters affect a `modules` function or the number of copies of a reusable pipeline.
 */
export async function expandPipeline(pipeline: GivenPipeline, params: Params): Promise<Pipeline> {
  const complete = completed(pipeline);
  // A pipeline that lacks nothing and has nothing to expand is returned as the same object.
  return expandComplete(
    isDeepStrictEqual(complete, pipeline) ? (pipeline as Pipeline) : complete,
    params,
  );
}
