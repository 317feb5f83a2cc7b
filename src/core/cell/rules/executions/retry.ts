import { backoffMs } from '../../../lib/backoff.ts';
import { hashToUnit } from '../../../lib/hash.ts';
import { specOf } from '../../state/accessors.ts';
import type { ModuleRecord } from '../../state/state.ts';
import type { Outcome, RetrySpec } from '../../spec/types.ts';

/**
 * Returns the delay before the next attempt. The backoff is multiplied by the factor for each
 * further failure, up to the cap. Jitter then scales it by a factor in [0.5, 1.5).
 * @param entryJitter A number in [0, 1) from the log entry. It is mixed with the module's position,
 * so that a batch of failures does not retry at once.
 * @returns Whole milliseconds.
 */
export function retryWaitMs(module: ModuleRecord, entryJitter: number): number {
  const { retry } = specOf(module);
  let wait = backoffMs(retry.backoffMs, retry.capMs, module.failures - 1, retry.factor);
  if (retry.jitter) {
    const unit =
      hashToUnit(module.run.number, module.index, module.failures) +
      (entryJitter >= 0 && entryJitter < 1 ? entryJitter : 0);
    wait *= 0.5 + (unit % 1);
  }
  return Math.round(wait);
}

type Failure = Pick<Outcome, 'error' | 'exitCode' | 'isFinal'>;

/** Whether `retry.only` and `retry.never` allow a retry after this failure. */
export function isWorthRetry(retry: RetrySpec, outcome: Failure): boolean {
  const { only } = retry;
  const isNamed = only === undefined || isAmong(only, outcome) || hasThrown(retry, outcome);
  return isNamed && !isNeverRetried(retry, outcome);
}

/**
 * Whether a function threw an out-of-memory error and `retry.only` lists MODULE_THREW. With
 * `retry.memory`, such an error is reported as MODULE_MEMORY, but it must still match MODULE_THREW.
 */
function hasThrown({ only, memoryFactor }: RetrySpec, { error, exitCode }: Failure): boolean {
  return (
    memoryFactor !== undefined &&
    error?.code === 'MODULE_MEMORY' &&
    exitCode === null &&
    only?.includes('MODULE_THREW') === true
  );
}

/**
 * Whether this failure is final or `retry.never` lists it, meaning that another execution would fail
 * in the same way.
 */
export function isNeverRetried({ never }: RetrySpec, outcome: Failure): boolean {
  return outcome.isFinal === true || (never !== undefined && isAmong(never, outcome));
}

function isAmong(ends: readonly string[], { error, exitCode }: Failure): boolean {
  const code = error?.code ?? '';
  // A failed service also counts as exit code 1, which stored pipelines rely on.
  if (code === 'MODULE_SERVICE') return ends.includes('MODULE_EXIT') || ends.includes('1');
  // An out-of-memory kill also matches MODULE_SIGNAL or MODULE_EXIT, like any other kill.
  const end = code !== 'MODULE_MEMORY' ? code : exitCode === null ? 'MODULE_SIGNAL' : 'MODULE_EXIT';
  // Match exit codes only for MODULE_EXIT. An execution that was stopped can have an exit code too,
  // but that code is meaningless.
  return (
    ends.includes(code) ||
    ends.includes(end) ||
    (end === 'MODULE_EXIT' && ends.includes(String(exitCode)))
  );
}
