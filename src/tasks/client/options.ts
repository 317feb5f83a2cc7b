/** Checks the options of the client, whose callers may have no type checker. */
import { hash } from 'node:crypto';
import { encodedJobKey } from '../../core/lib/job-key.ts';
import { optionError } from '../../errors.ts';
import type { SubmitOptions } from './types.ts';

/** Other queues take these for each job. */
const TASK_OPTIONS: ReadonlySet<string> = new Set(['priority', 'retry']);

/** @throws SkeinError OPTION_INVALID */
export function checkOptions(method: string, options: object, allowed: readonly string[]): void {
  const usage = `it takes { ${allowed.join(', ')} }`;
  if (typeof options !== 'object' || options === null)
    throw optionError(method, `The options of ${method}() must be an object; ${usage}`);
  const unknown = Object.keys(options).find((name) => !allowed.includes(name));
  if (unknown !== undefined && TASK_OPTIONS.has(unknown) && allowed.includes('delay'))
    throw optionError(unknown, `${method}() has no option ${unknown}; set it on the task`);
  if (unknown !== undefined)
    throw optionError(unknown, `${method}() has no option ${unknown}; ${usage}`);
  const { key } = options as SubmitOptions;
  if (key !== undefined && (typeof key !== 'string' || key === ''))
    throw optionError('key', `The key must be a non-empty string, as in { key: 'order-7' }`);
}

export function requestKeyFor(key: string): string {
  return encodedJobKey(key, (text) => hash('sha256', text));
}

export function checkText(value: unknown, what: string): asserts value is string {
  if (typeof value !== 'string' || value === '')
    throw new TypeError(`${what} must be a non-empty string`);
}
