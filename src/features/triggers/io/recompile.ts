/**
 * Compiles the pipeline of a trigger again, for an occasion that brings its own parameters or
 * source files, such as a webhook delivery or a new file.
 */
import type { Json, RunSpec } from '../../../core/cell/spec/types.ts';
import { firstLines } from '../../../core/text/list.ts';
import { excerpt } from '../../../core/text/phrase.ts';
import { SkeinError } from '../../../errors.ts';
import { compileRun, type CompileOptions } from '../../../pipeline/compile/compile.ts';
import { attachedFilesOf, registeredParams, withOrigin } from '../../../pipeline/compile/origin.ts';
import type { RemoteSource } from '../../../pipeline/fields/pipeline/remote-source.ts';
import type { FetchOptions } from '../../../pipeline/files/source/remote-source.ts';
import { loadPipeline } from '../../../pipeline/load.ts';
import type { Pipeline } from '../../../pipeline/model.ts';
import { withoutDefaults } from '../../../pipeline/params/computed-default.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import { textOfRun } from '../../../io/submissions/run-origin.ts';
import { keptParams, withGiven } from '../../../pipeline/params/given.ts';
import { TABLE_WARNING_LENGTH_MAX, TABLE_WARNINGS_MAX } from '../../../records/limits.ts';
import { skipUnmet } from '../../../pipeline/placement/unmet-requirements.ts';
import type { StoredTrigger } from '../../../ports/trigger-compiler.ts';
import { warnProcess } from '../../../terminal/process-warning.ts';
import { orPlainNumbers } from '../../../pipeline/params/plain-numbers.ts';

/** What an occasion changes in the registered run. */
export interface Changes {
  /**
   * Parameters that replace the registered ones. A file is a `FilesRef`, or `{ cid, name }` of a
   * blob that this node can fetch. Paths are refused.
   */
  readonly params?: Readonly<Record<string, Json>>;
  /** The parameters without the spelling of their numbers, if they came as JSON. */
  readonly plainParams?: Readonly<Record<string, Json>> | undefined;
  /**
   * Says how to fetch a remote `source`. The pipeline and its bundles stay as they were registered.
   * @default fetch the pipeline's `ref` without credentials
   */
  readonly fetch?: (remote: RemoteSource) => Promise<FetchOptions>;
}

type Registered = Pick<StoredTrigger, 'spec' | 'placeholders' | 'given' | 'on'>;

/** @throws SkeinError PARAM_INVALID, PIPELINE_INVALID, RUN_SPEC_GONE, BLOB_… */
export async function recompile(
  trigger: Registered,
  { params = {}, plainParams, fetch }: Changes,
  blobs: NodeBlobs,
): Promise<RunSpec> {
  const { pipeline, kept } = await loadRegistered(trigger, blobs);
  const beside = attachedFilesOf({
    ...trigger.spec,
    ...(trigger.given && { given: trigger.given }),
  });
  const warnings = new Set<string>();
  const options: CompileOptions = {
    place: blobs,
    directory: null,
    beside,
    trigger: 'deferred',
    onTableWarning(warning) {
      warnings.add(warning);
      warnProcess(`triggered run of ${pipeline.name}: ${warning}`);
    },
    ...(pipeline.remote && { fetch: (await fetch?.(pipeline.remote)) ?? {} }),
  };
  return orPlainNumbers({ ...kept, ...params }, plainParams, async (given) => {
    const compiled = skipUnmet(await compileRun(pipeline, given, options), trigger.on?.unplaceable);
    const spec = withGiven(compiled, given, beside.defaultFiles);
    return withOrigin(withTableWarnings(spec, [...warnings]), pipeline, given, blobs);
  });
}

function withTableWarnings(spec: RunSpec, warnings: readonly string[]): RunSpec {
  if (warnings.length === 0) return spec;
  // The limits include the line that counts the other warnings, and the ellipsis.
  const kept = firstLines(warnings, TABLE_WARNINGS_MAX - 1, { noun: 'warnings' });
  const tableWarnings = kept.map((warning) =>
    excerpt(warning, TABLE_WARNING_LENGTH_MAX - 1).toWellFormed(),
  );
  return { ...spec, tableWarnings };
}

export interface RegisteredPipeline {
  readonly pipeline: Pipeline;
  /** The registered parameters that an occasion keeps unless it replaces them. */
  readonly kept: Readonly<Record<string, Json>>;
}

/** @throws SkeinError PIPELINE_INVALID, RUN_SPEC_GONE, BLOB_… */
export async function loadRegistered(
  { spec, placeholders, given }: Registered,
  blobs: NodeBlobs,
): Promise<RegisteredPipeline> {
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
  const registered = registeredParams(spec, placeholders);
  if (given !== undefined) return { pipeline, kept: keptParams(registered, given) };
  // With a remote `source`, the computed defaults are among the placeholders.
  const kept = pipeline.remote
    ? registered
    : withoutDefaults(pipeline.params, registered, spec.git);
  return { pipeline, kept };
}
