/**
 * Compiles a pipeline that was submitted as text over HTTP. It has no directory, so its files come
 * from an earlier run or with the request.
 */
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import type { CompileOptions } from '../../pipeline/compile/compile.ts';
import { loadPipeline } from '../../pipeline/load.ts';
import type { Pipeline } from '../../pipeline/model.ts';
import { withOrigin, type AttachedFiles } from '../../pipeline/compile/origin.ts';
import type { BlobPlace } from '../../pipeline/files/params/param-files.ts';
import type { LocalFiles } from './local-files.ts';
import { sentFilesOf } from './sent-files.ts';
import { withGiven } from '../../pipeline/params/given.ts';
import { withJobLimits } from '../../pipeline/jobs/with-job-options.ts';
import { compileWithKeptInput } from '../../pipeline/jobs/kept-input.ts';

/**
 * Compiles the text of a pipeline file into a run.
 * @param from An earlier run whose source files are reused.
 */
export type CompileText = (
  text: string,
  file: string,
  params: Readonly<Record<string, Json>>,
  from?: string,
  local?: LocalFiles,
) => RunSpec | Promise<RunSpec>;

/** The node operations that compiling a submission needs. */
export interface SubmissionStore extends BlobPlace {
  /**
   * Returns the source files of an earlier run, or of the trigger that `triggers/NAME` names.
   * @throws SkeinError RUN_NOT_FOUND, RUN_SPEC_GONE
   */
  beside?(run: string): Promise<AttachedFiles>;
}

export function compileTextWith(
  place: SubmissionStore,
  onTableWarning?: (warning: string) => void,
): CompileText {
  return async (text, file, params, from, local) => {
    const { pipeline, options } = await loadText(text, file, from, place, local !== undefined);
    const sent = local && (await sentFilesOf(pipeline, params, local, place));
    const spec = await compileWithKeptInput(pipeline, params, {
      ...options,
      ...(sent && { sent }),
      onTableWarning,
    });
    return withOrigin(
      withGiven(
        withJobLimits(spec, options.beside?.jobLimits),
        params,
        options.beside?.defaultFiles,
      ),
      pipeline,
      params,
      place,
    );
  };
}

export async function loadText(
  text: string,
  file: string,
  from: string | undefined,
  place: SubmissionStore,
  hasSentFiles = false,
): Promise<{ readonly pipeline: Pipeline; readonly options: CompileOptions }> {
  if (from !== undefined && hasSentFiles)
    throw new SkeinError('REQUEST_INVALID', '`from` and `local` cannot be used together');
  const beside = from === undefined ? undefined : await place.beside?.(from);
  if (from !== undefined && beside === undefined)
    throw new SkeinError(
      'REQUEST_INVALID',
      '`from` cannot be used: this server has no access to earlier runs',
    );
  const hasFiles = beside !== undefined || hasSentFiles;
  return {
    pipeline: await loadPipeline({
      text,
      file,
      directory: null,
      hasFiles,
      envFiles: beside?.envFiles,
    }),
    options: { place, directory: null, ...(beside && { beside }) },
  };
}
