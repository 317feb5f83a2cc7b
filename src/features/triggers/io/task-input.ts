/** Gives a registered task its input without compiling it again, which costs more than a short job. */
import { isDeepStrictEqual } from 'node:util';
import { checkInputSize, TEXT_INPUT } from '../../../pipeline/jobs/text-input.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import { usesShares } from '../../../core/cell/spec/shares/uses-shares.ts';
import type { Json, RunSpec } from '../../../core/cell/spec/types.ts';
import { SkeinError, tryOr } from '../../../errors.ts';
import { textOf } from '../../../pipeline/compile/origin.ts';
import { valueFault } from '../../../pipeline/text/map-reader.ts';
import type { StoredTrigger } from '../../../ports/trigger-compiler.ts';
import { INPUT_FILE } from '../../../core/cell/spec/task-modules.ts';
import { sizeText } from '../../../core/text/size.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import { VALUE_BYTES_MAX } from '../../../pipeline/limits.ts';
import type { InputFile } from '../../../records/automation/job-settings.ts';

/** Matches the expression with which a task takes the files or the list of another. */
const OUTPUT_OF_TASK = /\$\{\{ needs(?:\.[\w-]+|\['[\w.-]+'\])+ \}\}/g;
/** Matches anything else in a pipeline, as JSON, that the compiler may evaluate. */
const EXPRESSION = /\$\{\{|"if":/;
/** Matches an expression that reads a parameter. */
const READS_PARAMS = /\$\{\{(?:(?!\}\}).)*\bparams\b/;
/** Matches the variable through which a strict cache gets the input. A file takes its place. */
const INPUT_OF_STRICT_CACHE = new RegExp(`"${INPUT_FILE}": ?"[^"]*"`, 'g');

/** Returns the run that `recompile` would, or undefined if the input may change more than its parameter. */
export function withTaskInput(
  { spec, placeholders = [], on }: Pick<StoredTrigger, 'spec' | 'placeholders' | 'on'>,
  { input, ...others }: Readonly<Record<string, Json>> = {},
): RunSpec | undefined {
  if (typeof input !== 'string' || valueFault(input) !== undefined) return undefined;
  if (Object.keys(others).length > 0 || submittedTaskOf(spec) === undefined) return undefined;
  if (placeholders.length > 0 || usesShares(spec) || on?.unplaceable !== undefined)
    return undefined;
  const text = textOf(spec);
  if (typeof text !== 'string' || EXPRESSION.test(text.replaceAll(OUTPUT_OF_TASK, '')))
    return undefined;
  if (!declaresOnlyInput(text)) return undefined;
  return { ...spec, params: { ...spec.params, input }, given: ['input'] };
}

/** Whether any text is a valid input. A user may have edited the pipeline of a task. */
function declaresOnlyInput(pipeline: string): boolean {
  const declared = tryOr((): unknown => (JSON.parse(pipeline) as { params?: unknown }).params, {});
  return isDeepStrictEqual(declared, { input: { ...TEXT_INPUT, type: 'string', required: false } });
}

/**
 * Stores the input of a task as a blob, if it is too large for a parameter.
 * @throws SkeinError REQUEST_TOO_LARGE
 */
export async function storeLargeInput(
  spec: RunSpec,
  input: string,
  blobs: NodeBlobs,
): Promise<InputFile | undefined> {
  const text = submittedTaskOf(spec) && textOf(spec);
  if (typeof text !== 'string' || !declaresOnlyInput(text)) return undefined;
  checkInputSize(input);
  if (READS_PARAMS.test(text.replaceAll(INPUT_OF_STRICT_CACHE, '')))
    throw new SkeinError(
      'REQUEST_TOO_LARGE',
      `An expression of ${spec.name} reads its input, which can therefore have only ${sizeText(VALUE_BYTES_MAX)}`,
      { hint: 'Read the input in the function instead.' },
    );
  const { cid, size } = await blobs.putBytes(Buffer.from(input));
  return { cid, size };
}
