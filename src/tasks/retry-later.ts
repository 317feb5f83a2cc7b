import { checkedDelay } from '../pipeline/jobs/job-fields.ts';
import { parseDuration } from '../pipeline/text/units.ts';
import { POSTPONED_MS } from './names.ts';

/**
 * A task throws `new RetryLater(delay)` to run again after a duration such as `'30s'`, or at a
 * `Date`. It uses no attempt, and frees its slot, `mutex` and `limit` meanwhile. Its job keeps its
 * ID and keys, and counts as delayed. Only a `deadline` limits how often this happens. `runLocally`
 * does not wait, and fails a task that does this 100 times.
 */
export class RetryLater extends Error {
  override name = 'RetryLater';

  constructor(delay: string | Date) {
    const text = checkedDelay(delay, 'the delay of RetryLater');
    const durationMs = parseDuration(text);
    super(`the task asked to run again ${durationMs === undefined ? 'at' : 'in'} ${text}`);
    const value = durationMs ?? Math.max(0, Date.parse(text) - Date.now());
    Object.defineProperty(this, POSTPONED_MS, { value });
  }
}
