/** The library's `compileRun`, which also takes the options that bypass cached results. */
import type { RunSpec } from '../core/cell/spec/types.ts';
import { compileRun as compilePipeline, type CompileOptions } from './compile/compile.ts';
import type { Pipeline } from './model.ts';
import type { Params } from './params/spec.ts';
import { withCacheOverrides, type CacheOverrides } from './compile/cache/cache-overrides.ts';

/**
 * Compiles a pipeline into a run specification, which is plain data.
 * @param params The parameter values, either raw or as returned by `resolveParams`.
 * @param options `place` is required only if the run has files to upload, such as file parameters
 * or bundles over 32 KiB.
 * @throws SkeinError PARAM_INVALID, PIPELINE_INVALID, BUNDLE_FAILED, REQUEST_TOO_LARGE, or BLOB_…
 * if an upload fails.
 */
export async function compileRun(
  pipeline: Pipeline,
  params?: Params,
  options?: CompileOptions & CacheOverrides,
): Promise<RunSpec> {
  return withCacheOverrides(await compilePipeline(pipeline, params, options), options ?? {});
}
