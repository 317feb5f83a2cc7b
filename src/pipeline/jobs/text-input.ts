/** How tasks get their input. */
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import { JOB_INPUT_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts';

/** The declaration of the parameter in which tasks get a small input. */
export const TEXT_INPUT = {
  default: 'undefined',
  description: 'The input of the tasks, as JSON',
} as const;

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
