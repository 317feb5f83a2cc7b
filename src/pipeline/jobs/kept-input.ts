/** Compiles a task again with the large input of an earlier run, for a resume or an edit. */
import { filesOfParam } from '../../core/cell/spec/files/files.ts';
import { withInputFile } from '../../core/cell/spec/input-file.ts';
import { submittedTaskOf } from '../../core/cell/spec/submitted-task.ts';
import type { FilesRef, Json, RunSpec } from '../../core/cell/spec/types.ts';
import { compileRun, type CompileOptions } from '../compile/compile.ts';
import type { Pipeline } from '../model.ts';
import { pipelineToJson } from '../print/to-json.ts';
import { checkNoExpressionReads, TEXT_INPUT } from './text-input.ts';

/**
 * Like `compileRun`, but the text parameter `input` of a task may be given as the file `largeInput`,
 * which by default is that of the run whose files are used.
 * @throws SkeinError REQUEST_TOO_LARGE if an expression reads that input
 */
export async function compileWithKeptInput(
  pipeline: Pipeline,
  given: Readonly<Record<string, Json>>,
  { largeInput, ...options }: CompileOptions & { readonly largeInput?: FilesRef | undefined },
): Promise<RunSpec> {
  const kept = largeInput ?? options.beside?.largeInput;
  const isKept = kept !== undefined && filesOfParam(given, 'input')?.cid === kept.cid;
  if (!isKept || pipeline.params['input']?.type !== 'string')
    return compileRun(pipeline, given, options);
  const spec = await compileRun(pipeline, { ...given, input: TEXT_INPUT.default }, options);
  // Any other pipeline refuses the file with its usual message.
  if (submittedTaskOf(spec) === undefined) return compileRun(pipeline, given, options);
  checkNoExpressionReads(spec.name, JSON.stringify(pipelineToJson(pipeline)));
  return withInputFile(spec, kept);
}
