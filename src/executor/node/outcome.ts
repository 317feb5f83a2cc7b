/**
 * Converts an execution's `end` message into its outcome. User code may have written the message,
 * so every field is checked.
 */
import { errorCodes } from '../../errors.ts';
import { moduleError } from '../../core/cell/spec/encoding/module-error.ts';
import { sentence } from '../../core/cell/spec/sentences.ts';
import type { Outcome } from '../../core/cell/spec/types.ts';
import { isRecord } from '../../records/json.ts';
import { ERROR_MESSAGE_BYTES_MAX, STEP_NAME_BYTES_MAX, TAIL_BYTES_MAX } from '../shared/limits.ts';
import type { Line } from '../shared/lines.ts';
import type { EndHead } from '../shared/messages.ts';
import { clipText } from '../shared/tail.ts';
import { checkTypedValues } from './returned-types.ts';
import { ALL_CONTEXT_BITS } from '../../core/cell/cache/context-bits.ts';
import { REUSE_REQUESTED } from '../../core/cell/images/pins.ts';
import type { Execution } from '../../ports/executor.ts';
import { parseValues } from '../../core/lib/values/output-values.ts';

const PACKAGES_BYTES_MAX = 64;

type Usage = Pick<Outcome, 'memoryUsed' | 'memoryExact' | 'cpuMs'>;

export interface Times {
  /** The wall-clock time, in milliseconds, at which the executor received the execution. */
  readonly startedAt: number;
  /** The time since `startedAt`, in whole milliseconds. */
  readonly durationMs: number;
}

/**
 * Parses and validates the `end` message of an execution.
 * @param times The start time and duration that the node measured. The outcome excludes any time
 * spent waiting for a process.
 */
export function outcomeOfLine(line: Line, times: Times): Outcome {
  let head: Partial<Record<keyof EndHead, unknown>>;
  let body: unknown;
  try {
    head = record(JSON.parse(line.head));
    body = line.body === '{}' ? {} : parseValues(line.body);
  } catch {
    return failed('MODULE_OUTPUT', "the module's result could not be parsed", null, '', times);
  }
  const tail = typeof head.tail === 'string' ? clipText(head.tail, TAIL_BYTES_MAX) : '';
  const exitCode = Number.isSafeInteger(head.exitCode) ? (head.exitCode as number) : null;
  const own = { ...executionTimes(head.durationMs, times), ...usageOf(head) };
  const checked = checkTypedValues(record(body));
  if (head.code !== '') {
    const code =
      typeof head.code === 'string' && Object.hasOwn(errorCodes, head.code)
        ? head.code
        : 'MODULE_THREW';
    const message = typeof head.message === 'string' ? head.message : '';
    const values = checked.ok ? checked.values : {};
    const outcome = {
      ...failed(code, message, exitCode, tail, own),
      values,
      ...(head.isFinal === true && { isFinal: true as const }),
    };
    const step = textOf(head.step, STEP_NAME_BYTES_MAX);
    const keptDirectory = textOf(head.keptDirectory, ERROR_MESSAGE_BYTES_MAX);
    return { ...outcome, error: moduleError(code, outcome.error!.message, step, keptDirectory) };
  }
  if (!checked.ok) return failed('MODULE_OUTPUT', checked.message, exitCode, tail, own);
  return withReportedWarning({ ...checked, error: null, exitCode, tail, ...own }, head.warning);
}

/** Adds a function's warning, if it has reported one, to its successful outcome. */
function withReportedWarning(outcome: Outcome, warning: unknown): Outcome {
  if (typeof warning !== 'string' || warning === '') return outcome;
  return withRemark(outcome, clipText(sentence('warning', { warning }), ERROR_MESSAGE_BYTES_MAX));
}

/** Adds what the runner of a function has reported for its cache key and for `--resume`. */
export function withKeyFacts(
  outcome: Outcome,
  line: Line,
  { spec, item, checkpoint, reusablePackages }: Execution,
): Outcome {
  const mayReuse = reusablePackages !== undefined && outcome.error?.code === 'MODULE_CANCELLED';
  const isWatched = spec.cache === true || (item !== undefined && 'bundle' in spec.action);
  if (!isWatched || !(outcome.ok || mayReuse)) return outcome;
  const { read, packages } = record(JSON.parse(line.head));
  const digest = textOf(packages, PACKAGES_BYTES_MAX);
  if (mayReuse)
    return reusablePackages.includes(digest)
      ? { ...outcome, error: { code: REUSE_REQUESTED, message: '' }, packages: digest }
      : outcome;
  // A checkpoint may hold anything that an earlier execution read.
  const unread = typeof read === 'number' && checkpoint.length === 0 ? ALL_CONTEXT_BITS & ~read : 0;
  return {
    ...outcome,
    ...(unread !== 0 && { unread }),
    ...(digest !== '' && { packages: digest }),
  };
}

/**
 * Adds a note to an outcome. A successful outcome gets it as `remark`, and a MODULE_* error gets it
 * appended to the message. Other errors are unchanged.
 */
export function withRemark(outcome: Outcome, remark: string): Outcome {
  const { error } = outcome;
  if (remark === '') return outcome;
  if (error === null)
    return { ...outcome, remark: [outcome.remark ?? [], remark].flat().join('; ') };
  const message = clipText(`${error.message} (${remark})`, ERROR_MESSAGE_BYTES_MAX);
  return error.code.startsWith('MODULE_') ? { ...outcome, error: { ...error, message } } : outcome;
}

function textOf(reported: unknown, bytesMax: number): string {
  return typeof reported === 'string' ? clipText(reported, bytesMax) : '';
}

function usageOf({ memory, memoryExact, cpuMs }: Partial<Record<keyof EndHead, unknown>>): Usage {
  const hasMemory = Number.isSafeInteger(memory) && (memory as number) > 0;
  const hasCpu = typeof cpuMs === 'number' && cpuMs >= 0 && cpuMs <= Number.MAX_SAFE_INTEGER;
  return {
    ...(hasMemory && { memoryUsed: memory as number }),
    ...(hasMemory && memoryExact === true && { memoryExact }),
    ...(hasCpu && { cpuMs: Math.round(cpuMs) }),
  };
}

function executionTimes(reported: unknown, times: Times): Times {
  if (typeof reported !== 'number' || !(reported >= 0 && reported <= times.durationMs))
    return times;
  const durationMs = Math.round(reported);
  return { startedAt: times.startedAt + times.durationMs - durationMs, durationMs };
}

function failed(
  code: string,
  message: string,
  exitCode: number | null,
  tail: string,
  times: Times & Usage,
): Outcome {
  return {
    ok: false,
    values: {},
    error: { code, message: clipText(message, ERROR_MESSAGE_BYTES_MAX) },
    exitCode,
    tail,
    ...times,
  };
}

function record(value: unknown): Record<string, unknown> {
  return isRecord(value) ? value : {};
}
