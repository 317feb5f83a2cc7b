/** The options of a job, as a request carries them. Every bundle of tasks includes this file. */
import { fitWidth } from '../../core/text/phrase.ts';
import { optionError } from '../../errors.ts';
import { DURATION_MS_MAX, NAME_LENGTH_MAX, PARALLEL_MAX } from '../../records/limits.ts';
import { DURATION_FORM, parseDuration } from '../text/units.ts';

export const jobOptionNames = ['delay', 'debounce', 'unique', 'mutex', 'limit'] as const;

const ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/;
/** Matches a computed number that is too precise for a duration, such as `0.30000000000000004`. */
const LONG_FRACTION = /^\d+(?:\.\d{10,}(?:e-\d+)?|(?:\.\d+)?e-\d+)/;
/** An error quotes this many characters of an invalid delay. */
const DELAY_SHOWN_WIDTH = 40;

export interface JobFields {
  /** A duration, or an ISO 8601 time with its offset. */
  readonly delay?: string;
  readonly debounce?: string;
  readonly unique?: string;
  readonly mutex?: string;
  readonly limit?: { readonly key: string; readonly max: number; readonly per?: string };
}

/**
 * Checks and copies the options of a job, and leaves out any others.
 * @throws SkeinError OPTION_INVALID
 */
export function jobFields(options: Partial<Record<keyof JobFields, unknown>>): JobFields {
  const { delay, debounce, unique, mutex, limit } = options;
  if (unique !== undefined && debounce !== undefined)
    throw optionError(
      'unique',
      '`unique` keeps the first job and `debounce` keeps the last, so a job can have only one of them',
    );
  if (debounce !== undefined && delay === undefined)
    throw optionError(
      'debounce',
      "`debounce` is a key and needs a `delay`, as in { debounce: 'page-7', delay: '30s' }",
    );
  return {
    ...(delay !== undefined && { delay: checkedDelay(delay) }),
    ...(debounce !== undefined && { debounce: checkedName('debounce', debounce) }),
    ...(unique !== undefined && { unique: checkedUnique(unique) }),
    ...(mutex !== undefined && { mutex: checkedName('mutex', mutex) }),
    ...(limit !== undefined && { limit: checkedLimit(limit) }),
  };
}

/** @param what The subject of the error. */
export function checkedDelay(delay: unknown, what = '`delay`'): string {
  const text: unknown = delay instanceof Date ? delay.toJSON() : delay;
  if (typeof text === 'string') {
    // A computed number may have more digits than a duration allows.
    const rounded = text.replace(LONG_FRACTION, (amount) => Number(amount).toFixed(9));
    if (parseDuration(rounded) !== undefined || isTime(rounded)) return rounded;
    const local = text.replace(' ', 'T');
    if (isTime(`${local}Z`))
      throw optionError(
        'delay',
        `${what} is a time without an offset from UTC; add one, as in '${local}Z' or '${local}+01:00'`,
      );
  }
  if (typeof delay === 'number')
    throw optionError('delay', `${what} needs a unit, as in '${delay}ms' or '${delay}s'`);
  const found =
    typeof delay === 'string'
      ? `; found ${JSON.stringify(fitWidth(delay, DELAY_SHOWN_WIDTH))}`
      : '';
  throw optionError('delay', `${what} must be a valid Date, or ${DURATION_FORM}${found}`);
}

function isTime(text: string): boolean {
  return ISO_TIME.test(text) && !Number.isNaN(Date.parse(text));
}

/** Only its digest is stored, so any text is valid. */
function checkedUnique(unique: unknown): string {
  if (typeof unique === 'string') return unique;
  throw optionError('unique', "`unique` must be a string, as in { unique: 'page-7' }");
}

function checkedName(option: string, name: unknown): string {
  const isLine = typeof name === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(name);
  if (isLine && name.length <= NAME_LENGTH_MAX) return name;
  throw optionError(
    option,
    `\`${option}\` must be a string of 1 to ${NAME_LENGTH_MAX} characters on one line`,
  );
}

function checkedLimit(limit: unknown): NonNullable<JobFields['limit']> {
  const { key, max, per, ...others } = (limit ?? {}) as Record<string, unknown>;
  const isCount = typeof max === 'number' && Number.isInteger(max) && max >= 1;
  if (isCount && max <= PARALLEL_MAX && Object.keys(others).length === 0)
    return {
      key: checkedName('limit.key', key),
      max,
      ...(per !== undefined && { per: checkedPeriod(per) }),
    };
  throw optionError(
    'limit',
    `\`limit\` must be { key, max } or { key, max, per }, where max is the number of jobs that run at once or start in that time, from 1 to ${PARALLEL_MAX}`,
  );
}

function checkedPeriod(per: unknown): string {
  const ms = typeof per === 'string' ? (parseDuration(per) ?? 0) : 0;
  if (ms >= 1 && ms <= DURATION_MS_MAX) return per as string;
  throw optionError('limit', `\`limit.per\` must be from 1ms to 30d, as ${DURATION_FORM}`);
}
