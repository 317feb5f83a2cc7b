/** Reads `retry`: the number of attempts, the backoff, and the failures that are retried. */
import { RETRY_ENDS_MAX, RETRY_FACTOR_MAX } from '../../../core/cell/spec/limits.ts';
import type { RetrySpec } from '../../../core/cell/spec/types.ts';
import type { Json } from '../../../records/json.ts';
import { ATTEMPTS_MAX, BACKOFF_MS_MAX, EXIT_CODE_MAX } from '../../limits.ts';
import type { InputNode } from '../../text/input.ts';
import { Fields } from '../../text/map-reader.ts';
import { didYouMean, type Problems } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';

const DEFAULT_RETRY: RetrySpec = {
  attempts: 1,
  backoffMs: 5000,
  factor: 2,
  jitter: true,
  capMs: 300_000,
};

/** The errors that `only` and `never` accept in addition to exit codes. */
export const retryErrors = [
  'MODULE_EXIT',
  'MODULE_SIGNAL',
  'MODULE_MEMORY',
  'MODULE_THREW',
  'MODULE_TIMEOUT',
] as const;

const laterRetryKeys: readonly string[] = ['elsewhere'];

const attempts = types.integer(1, ATTEMPTS_MAX);
const failures = types.oneOrList(
  types.anyOf(types.integer(1, EXIT_CODE_MAX), types.choice(retryErrors)),
  { minItems: 1, maxItems: RETRY_ENDS_MAX },
);
const retryType = types.map({
  attempts: {
    type: attempts,
    description:
      'The number of attempts, including the first. Losing a node does not use up an attempt.',
    default: '`1`',
  },
  backoff: {
    type: types.duration,
    description: 'The delay before the second attempt.',
    default: '`5s`',
  },
  factor: {
    type: types.number({ minimum: 1, maximum: 100 }),
    description: 'The factor by which the delay grows after each attempt.',
    default: '`2`',
  },
  jitter: {
    type: types.boolean,
    description: 'Multiplies each delay by a random factor between 0.5 and 1.5.',
    default: '`true`',
  },
  cap: {
    type: types.duration,
    description: 'The maximum delay between attempts.',
    default: '`5m`',
  },
  only: {
    type: failures,
    description: 'The exit codes and errors that are retried. Any other failure is final.',
    default: 'all failures',
  },
  never: {
    type: failures,
    description: 'The exit codes and errors that are never retried, even if `only` lists them.',
  },
  memory: {
    type: types.matching(/^x\d{1,3}(\.\d{1,9})?$/),
    description:
      'A factor, such as `x2`, by which `requires.memory` grows after an attempt is killed for running out of memory.',
    default: '`x1`',
  },
});
export const retryKeys = types.keyNames(retryType);

export const retryField = defineField({
  keys: {
    retry: {
      type: types.anyOf(attempts, retryType),
      description: 'Retries the module when it fails. A number is the total number of attempts.',
      reference: 'src/pipeline/fields/module/retry.md',
      default: '`1`',
    },
  },
  read: (fields, problems): { readonly retry: RetrySpec } => ({
    retry: checkRetry(fields, problems),
  }),
  compile: ({ retry }) => ({ retry }),
  toJson: ({ retry }) => ({
    retry: {
      attempts: retry.attempts,
      backoff: `${retry.backoffMs}ms`,
      factor: retry.factor,
      jitter: retry.jitter,
      cap: `${retry.capMs}ms`,
      ...(retry.only === undefined ? {} : { only: retry.only.map(retryEndToJson) }),
      ...(retry.never === undefined ? {} : { never: retry.never.map(retryEndToJson) }),
      ...(retry.memoryFactor === undefined ? {} : { memory: `x${retry.memoryFactor}` }),
    },
  }),
});

/**
 * Converts an entry of `retry.only` or `retry.never` to JSON. Exit codes become numbers, and error
 * codes stay strings.
 */
function retryEndToJson(end: string): Json {
  return /^\d/.test(end) ? Number(end) : end;
}

function checkRetry(fields: Fields, problems: Problems): RetrySpec {
  const node = fields.get('retry');
  if (node === undefined) return DEFAULT_RETRY;
  const bounds = { min: 1, max: ATTEMPTS_MAX };
  if (node.kind === 'scalar' && typeof node.value === 'number')
    return { ...DEFAULT_RETRY, attempts: fields.integer('retry', bounds) ?? 1 };
  if (node.kind !== 'map') {
    fields.wrong(node, 'retry', 'must be a number or a map', {
      allowed: `a number of attempts, or a map with ${retryKeys.join(', ')}`,
    });
    return DEFAULT_RETRY;
  }
  const retry = new Fields(
    node,
    fields.label('retry'),
    { known: retryKeys, later: laterRetryKeys },
    problems,
  );
  const only = checkEnds(retry, 'only');
  const never = checkEnds(retry, 'never');
  return {
    attempts: retry.integer('attempts', bounds) ?? DEFAULT_RETRY.attempts,
    backoffMs:
      retry.duration('backoff', { min: 0, max: BACKOFF_MS_MAX }) ?? DEFAULT_RETRY.backoffMs,
    factor: retry.number('factor', { min: 1, max: 100 }) ?? DEFAULT_RETRY.factor,
    jitter: retry.flag('jitter') ?? DEFAULT_RETRY.jitter,
    capMs: retry.duration('cap', { min: 0, max: BACKOFF_MS_MAX }) ?? DEFAULT_RETRY.capMs,
    ...(only === undefined ? {} : { only }),
    ...(never === undefined ? {} : { never }),
    ...checkMemory(retry, fields),
  };
}

const MEMORY_FORM = 'a factor such as x2 or x1.5, up to x100';

/** Reads the factor by which the memory reservation grows for the next attempt. */
function checkMemory(retry: Fields, module: Fields): Pick<RetrySpec, 'memoryFactor'> {
  const node = retry.get('memory');
  if (node === undefined) return {};
  const text = node.kind === 'scalar' ? node.source : '';
  const factor = Number(/^x(\d{1,3}(?:\.\d{1,9})?)$/.exec(text)?.[1]);
  if (!(factor >= 1 && factor <= RETRY_FACTOR_MAX)) {
    retry.wrong(node, 'memory', 'must be a factor', {
      allowed: MEMORY_FORM,
      hint: /^\d+(\.\d+)?$/.test(text) ? didYouMean(`x${text}`) : undefined,
    });
    return {};
  }
  const requires = module.get('requires');
  const isAsked = requires?.kind === 'map' && requires.entries.some(({ key }) => key === 'memory');
  if (retry.get('attempts') === undefined)
    retry.wrong(node, 'memory', 'applies to retries, but only one attempt is allowed', {
      hint: 'add `attempts: 3`',
    });
  if (!isAsked)
    retry.wrong(node, 'memory', 'multiplies `requires.memory`, which is not set', {
      hint: 'set the memory for the first attempt, such as `requires: { memory: 2GiB }`',
    });
  return { memoryFactor: factor };
}

/** Reads one exit code or error code, or a list of them, and returns them as strings. */
function checkEnds(retry: Fields, key: 'only' | 'never'): readonly string[] | undefined {
  const node = retry.get(key);
  if (node === undefined) return undefined;
  const items = node.kind === 'list' ? node.items : [node];
  if (items.length === 0 || items.length > RETRY_ENDS_MAX)
    return retry.wrong(node, key, `has ${items.length} items`, {
      allowed: `1 to ${RETRY_ENDS_MAX}`,
    });
  const ends = items.map((item) => {
    const end = endOf(item);
    if (end === undefined)
      retry.wrong(item, key, 'must list exit codes or error codes', {
        allowed: `whole numbers from 1 to ${EXIT_CODE_MAX}, ${retryErrors.join(', ')}`,
        hint: hintFor(item),
      });
    return end;
  });
  return ends.filter((end) => end !== undefined);
}

function endOf(node: InputNode): string | undefined {
  const value = node.kind === 'scalar' ? node.value : undefined;
  const isEnd =
    typeof value === 'number'
      ? Number.isInteger(value) && value >= 1 && value <= EXIT_CODE_MAX
      : retryErrors.some((error) => error === value);
  return isEnd ? String(value) : undefined;
}

function hintFor(node: InputNode): string | undefined {
  if (node.kind !== 'scalar' || typeof node.value !== 'string') return undefined;
  if (/^\d+$/.test(node.value)) return 'write exit codes without quotes';
  const word = node.value.toUpperCase();
  // For example, suggest MODULE_TIMEOUT for `timeout`.
  const meant = retryErrors.find((error) => error.endsWith(`_${word}`));
  return didYouMean(meant ?? suggest(word, retryErrors));
}
