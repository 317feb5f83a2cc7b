import { jobFields, jobOptionNames, type JobFields } from '../../pipeline/jobs/job-fields.ts';
import { inputParams } from '../results.ts';
import { checkOptions, checkText } from './options.ts';
import type { JobOptions } from './types.ts';

/** Checks the arguments of `trigger`, and returns the body of its request. */
export function triggerBody(
  name: string,
  input: unknown,
  options: JobOptions,
): JobFields & { readonly params?: Record<string, string> } {
  checkOptions('trigger', options, ['key', ...jobOptionNames]);
  checkText(name, 'the name of the trigger');
  return {
    ...(input !== undefined && { params: inputParams(input) }),
    ...jobFields(options),
  };
}
