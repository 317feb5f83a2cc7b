/** Gives a registered task its input without compiling it again, which costs more than a short job. */
import { isDeepStrictEqual } from 'node:util';
import {
  checkInputSize,
  checkNoExpressionReads,
  TEXT_INPUT,
} from '../../../pipeline/jobs/text-input.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import { usesShares } from '../../../core/cell/spec/shares/uses-shares.ts';
import type { Json, RunSpec } from '../../../core/cell/spec/types.ts';
import { tryOr } from '../../../errors.ts';
import { textOf } from '../../../pipeline/compile/origin.ts';
import { valueFault } from '../../../pipeline/text/map-reader.ts';
import type { StoredTrigger } from '../../../ports/trigger-compiler.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import type { InputFile } from '../../../records/automation/job-settings.ts';

/** Matches the expression with which a task takes the files or the list of another. */
const OUTPUT_OF_TASK = /\$\{\{ needs(?:\.[\w-]+|\['[\w.-]+'\])+ \}\}/g;
/** Matches anything else in a pipeline, as JSON, that the compiler may evaluate. */
const EXPRESSION = /\$\{\{|"if":/;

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
  checkNoExpressionReads(spec.name, text);
  const { cid, size } = await blobs.putBytes(Buffer.from(input));
  return { cid, size };
}
