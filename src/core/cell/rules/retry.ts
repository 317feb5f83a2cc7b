import { unitOf } from '../../lib/hash.ts';
import { specOf } from '../state/accessors.ts';
import type { ModuleRecord } from '../state/state.ts';
import type { Outcome, RetrySpec } from '../spec/types.ts';

/**
 * Wait before the next attempt: backoff × factor per failure so far, at most the cap, spread over [0.5, 1.5) of itself
 * if the spec asks for jitter. Multiplication only: Math.pow may differ between machines in its last bit.
 * @param entryJitter in [0, 1), from the log entry; mixed with the module so that a batch does not return as one.
 * @returns whole milliseconds.
 */
export function retryWaitMs(module: ModuleRecord, entryJitter: number): number {
  const { retry } = specOf(module);
  let wait = Math.min(retry.backoffMs, retry.capMs);
  for (let i = 1; i < module.failures && wait < retry.capMs; i++)
    wait = Math.min(wait * retry.factor, retry.capMs);
  if (retry.jitter) {
    const unit =
      unitOf(module.run.number, module.index, module.failures) +
      (entryJitter >= 0 && entryJitter < 1 ? entryJitter : 0);
    wait *= 0.5 + (unit % 1);
  }
  return Math.round(wait);
}

/** Whether what failed like this may be tried again, as far as `only` and `never` say. */
export function isWorthRetry(retry: RetrySpec, outcome: Outcome): boolean {
  const { only } = retry;
  const isNamed = only === undefined || isAmong(only, outcome) || hasThrown(retry, outcome);
  return isNamed && !isInVain(retry, outcome);
}

/** A function that throws for want of memory ends as MODULE_MEMORY where `retry` gives more of it, and has thrown all the same. */
function hasThrown({ only, memoryFactor }: RetrySpec, { error, exitCode }: Outcome): boolean {
  return (
    memoryFactor !== undefined &&
    error?.code === 'MODULE_MEMORY' &&
    exitCode === null &&
    only?.includes('MODULE_THREW') === true
  );
}

/** Whether `never` names it: another execution would fail like this, too. */
export function isInVain({ never }: RetrySpec, outcome: Outcome): boolean {
  return never !== undefined && isAmong(never, outcome);
}

function isAmong(ends: readonly string[], { error, exitCode }: Outcome): boolean {
  const code = error?.code ?? '';
  // One that was killed for want of memory has ended as any other that was killed, too.
  const end = code !== 'MODULE_MEMORY' ? code : exitCode === null ? 'MODULE_SIGNAL' : 'MODULE_EXIT';
  // What was stopped may have an exit code, too, which says nothing then.
  return (
    ends.includes(code) ||
    ends.includes(end) ||
    (end === 'MODULE_EXIT' && ends.includes(String(exitCode)))
  );
}
