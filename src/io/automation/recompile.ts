/**
 * Compiles the pipeline of a trigger again, for an occasion that brings its own parameters or
 * source files, such as a webhook delivery or a new file.
 */
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { compileRun } from '../../pipeline/compile/compile.ts';
import {
  attachedFilesOf,
  paramsForRerun,
  withOrigin,
  type AttachedFiles,
} from '../../pipeline/compile/origin.ts';
import type { BlobPlace } from '../../pipeline/files/param-files.ts';
import { checkMissingSources } from '../../pipeline/files/missing-sources.ts';
import { foundSource, putSource } from '../../pipeline/files/submit-source.ts';
import { loadPipeline } from '../../pipeline/load.ts';
import type { Pipeline } from '../../pipeline/model.ts';
import type { CacheHints } from '../../records/module.ts';
import type { GitFacts } from '../../records/run.ts';
import type { NodeBlobs } from '../blobs/node-blobs.ts';
import { textOfRun } from '../http/routes/run-origin.ts';

/** What an occasion changes in the registered run. */
export interface Changes {
  /**
   * Parameters that replace the registered ones. A file is a `FilesRef`, or `{ cid, name }` of a
   * blob that this node can fetch. Paths are refused.
   */
  readonly params?: Readonly<Record<string, Json>>;
  /**
   * A directory on this node that stands for the directory of the pipeline file. The pipeline's
   * `source` patterns select files in it, which replace the registered source files. The pipeline
   * and its bundles stay as they were registered.
   */
  readonly sourceDirectory?: string;
  /** The values of `git.*`, if they differ from the registered ones. */
  readonly git?: GitFacts;
}

/**
 * @param placeholders The parameters that have no real value in `spec`.
 * @throws SkeinError PARAM_INVALID, PIPELINE_INVALID, RUN_SPEC_GONE, BLOB_…
 */
export async function recompile(
  spec: RunSpec,
  placeholders: readonly string[],
  { params = {}, sourceDirectory, git }: Changes,
  blobs: NodeBlobs,
): Promise<RunSpec> {
  const text = await textOfRun(spec, blobs);
  if (text === undefined)
    throw new SkeinError(
      'RUN_SPEC_GONE',
      `${spec.name} cannot run with other parameters, because its pipeline file was not stored`,
      { hint: 'register it again with the parameters: skein trigger add FILE -p NAME=VALUE' },
    );
  // Without a directory, the text cannot make this node read any of its own files.
  const file = spec.origin!.file;
  const pipeline = await loadPipeline({ text, file, directory: null, hasFiles: true });
  const registered = Object.entries(paramsForRerun(spec));
  const given = {
    ...Object.fromEntries(registered.filter(([name]) => !placeholders.includes(name))),
    ...params,
  };
  const attached = { ...attachedFilesOf(spec), ...(git && { git }) };
  const beside =
    sourceDirectory === undefined
      ? attached
      : await withSource(attached, pipeline, sourceDirectory, blobs);
  const options = { place: blobs, directory: null, beside, trigger: 'deferred' } as const;
  return withOrigin(await compileRun(pipeline, given, options), pipeline, given, blobs);
}

/** What is known about source files that were not searched: they may read anything. */
const UNKNOWN_SOURCE: Omit<CacheHints, 'itemDigests' | 'listParams'> = {
  reads: ['params', 'index', 'name', 'list'],
  pipelineFile: '',
  sourceDigest: '',
};

async function withSource(
  attached: AttachedFiles,
  pipeline: Pipeline,
  directory: string,
  place: BlobPlace,
): Promise<AttachedFiles> {
  const located = { ...pipeline, origin: { ...pipeline.origin, directory } };
  const found = await foundSource(located);
  checkMissingSources(located, found);
  // The registered hints have the digest of the old files, which must not reach a cache key.
  const hints = Object.entries(attached.cacheHints ?? {}).map(
    ([module, old]) => [module, { ...old, ...UNKNOWN_SOURCE }] as const,
  );
  return {
    ...attached,
    sources: await putSource(located, found, place),
    cacheHints: Object.fromEntries(hints),
  };
}
