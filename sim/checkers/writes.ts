/**
 * Checks resent writes, which must also return their original reply.
 *
 * @invariant S46 Applying a write a second time changes nothing.
 */
import { writeIdOf } from '../../src/core/cell/state/requests/writes.ts';
import type { Applied, Checker, Report } from './checker.ts';

export class WriteChecker implements Checker {
  readonly #report: Report;
  /** Replies as JSON, by cell and write id. */
  readonly #replies = new Map<string, string>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ cell, command, reply, events, first }: Applied): void {
    const write = first && command !== undefined ? writeIdOf(command) : undefined;
    // A closed cell rejects every write, and the client retries at the merge target.
    if (write === undefined || (reply?.type === 'error' && reply.code === 'CELL_CLOSED')) return;
    const key = `${cell} ${write}`;
    const before = this.#replies.get(key);
    const now = JSON.stringify(reply);
    if (before === undefined) this.#replies.set(key, now);
    else if (events.length > 0 || before !== now)
      this.#report(
        'S46',
        `a resent ${command!.type} was applied twice: it caused ${events.length} events and the reply ${now} instead of ${before}`,
      );
  }
}
