/** How tasks get their input. */
import { INPUT_FILE } from '../../core/cell/spec/task-modules.ts';
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import { JOB_INPUT_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts';

/** The declaration of the parameter in which tasks get a small input. */
export const TEXT_INPUT = {
  default: 'undefined',
  description: 'The input of the tasks, as JSON',
} as const;

/** Matches an expression that reads a parameter. */
const READS_PARAMS = /\$\{\{(?:(?!\}\}).)*\bparams\b/;
/** Matches the variable through which a strict cache gets the input. A file takes its place. */
const INPUT_OF_STRICT_CACHE = new RegExp(`"${INPUT_FILE}": ?"[^"]*"`, 'g');

/**
 * @param pipeline The pipeline of a task, as JSON.
 * @throws SkeinError REQUEST_TOO_LARGE if the task cannot take a large input
 */
export function checkNoExpressionReads(name: string, pipeline: string): void {
  if (!READS_PARAMS.test(pipeline.replaceAll(INPUT_OF_STRICT_CACHE, ''))) return;
  throw new SkeinError(
    'REQUEST_TOO_LARGE',
    `An expression of ${name} reads its input, which can therefore have only ${sizeText(VALUE_BYTES_MAX)}`,
    { hint: 'Read the input in the function instead.' },
  );
}

/** Whether an encoded input must be stored as a file. */
export function isLargeInput(text: unknown): boolean {
  return typeof text === 'string' && Buffer.byteLength(text) > VALUE_BYTES_MAX;
}

/** @throws SkeinError REQUEST_TOO_LARGE if a trigger cannot take this encoded input */
export function checkInputSize(text: string): void {
  const bytes = Buffer.byteLength(text);
  if (bytes <= JOB_INPUT_BYTES_MAX) return;
  throw new SkeinError(
    'REQUEST_TOO_LARGE',
    `the input is ${sizeText(bytes)}; the limit for a trigger is ${sizeText(JOB_INPUT_BYTES_MAX)}. Pass the address of the data instead`,
  );
}
