/** Converts a recorded workflow (WfFormat) into a pipeline file for `skein pipeline import`. */
import { formatCount } from '../core/text/count.ts';
import { formatDuration } from '../core/text/duration.ts';
import { isSkeinError, SkeinError } from '../errors.ts';
import { PIPELINE_FILE_BYTES_MAX, TIMEOUT_MS_MAX } from '../pipeline/limits.ts';
import { quote } from '../pipeline/text/problems.ts';
import { SCALE_MAX, SCALE_MIN, WORKFLOW_FILE_BYTES_MAX } from './limits.ts';
import { readWfFormat, type RecordedWorkflow } from './wf-format.ts';
import { writePipeline, type ImportOptions } from './write-pipeline.ts';

export interface Imported {
  readonly workflow: RecordedWorkflow;
  /** The text of the generated pipeline file. */
  readonly yaml: string;
  /** Caveats about the imported run times, one sentence each. */
  readonly notes: readonly string[];
}

/**
 * Converts a recorded workflow.
 * @param text A workflow in WfFormat 1.0 to 1.6.
 * @throws SkeinError PIPELINE_INVALID listing every problem with its location, or OPTION_INVALID if
 * the scale is out of range.
 */
export function importWorkflow(
  text: string,
  { file, scale = 1, burn = false }: ImportOptions,
): Imported {
  if (!(scale >= SCALE_MIN && scale <= SCALE_MAX))
    throw new SkeinError(
      'OPTION_INVALID',
      `The scale must be a number from ${SCALE_MIN} to ${SCALE_MAX}, not ${scale}`,
    );
  if (text.length > WORKFLOW_FILE_BYTES_MAX)
    throw new SkeinError(
      'PIPELINE_INVALID',
      `${file} has ${text.length} characters, but the limit for a workflow is ${WORKFLOW_FILE_BYTES_MAX}`,
    );
  const workflow = read(file, text);
  for (const { id, runtimeSeconds = 0 } of workflow.tasks) {
    if (runtimeSeconds * scale * 1000 <= TIMEOUT_MS_MAX) continue;
    throw new SkeinError(
      'PIPELINE_INVALID',
      `${file}: task ${quote(id)} takes ${formatDuration(runtimeSeconds * scale * 1000)}, but a module can run for at most ${formatDuration(TIMEOUT_MS_MAX)}`,
      { hint: 'Use --scale to shorten all run times.' },
    );
  }
  const yaml = writePipeline(workflow, { file, scale, burn });
  const bytes = Buffer.byteLength(yaml);
  if (bytes > PIPELINE_FILE_BYTES_MAX)
    throw new SkeinError(
      'PIPELINE_INVALID',
      `${file} would become a pipeline of ${bytes} bytes, but the limit for a pipeline file is ${PIPELINE_FILE_BYTES_MAX}`,
    );
  return { workflow, yaml, notes: notesOn(workflow, scale) };
}

function read(file: string, text: string): RecordedWorkflow {
  try {
    return readWfFormat(file, text);
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    throw new SkeinError(error.code, error.message, {
      ...error.data,
      hint: 'Skein reads WfFormat 1.0 to 1.6, which https://wfcommons.org/format describes.',
    });
  }
}

function notesOn({ tasks }: RecordedWorkflow, scale: number): string[] {
  const unknown = tasks.filter(({ runtimeSeconds }) => runtimeSeconds === undefined).length;
  const short = tasks.filter(
    ({ runtimeSeconds }) => runtimeSeconds !== undefined && runtimeSeconds * scale < 0.0005,
  ).length;
  const notes: string[] = [];
  if (unknown > 0)
    notes.push(
      `${formatCount(unknown, 'task')} without a recorded run time: such modules finish immediately, and the planner assumes the average duration of the others`,
    );
  if (short > 0)
    notes.push(`${formatCount(short, 'task')} shorter than half a millisecond: planned as 1 ms`);
  return notes;
}
