/** Proposes `expire` for the runs that are past their `deadline`. */
import { isEnding, isOverdue } from '../../core/cell/rules/run-deadline.ts';
import type { CellEvent } from '../../core/cell/spec/types.ts';
import { isRunFinal, type RunRecord } from '../../core/cell/state/state.ts';
import type { RunNumber } from '../../core/lib/ids.ts';
import type { Duty, Holds, Pause } from './duties/duty.ts';
import type { Leadership } from './duties/leadership.ts';

const CHECK_EVERY_MS = 1000;
/** A clean-up gets as much time as its run had, and at least this much. */
const CLEAN_UP_MS_MIN = 60_000;
/** The number of runs that expire in one check. The others follow in the next. */
const EXPIRED_AT_ONCE_MAX = 1000;

export class RunDeadlines implements Duty {
  readonly holds: Holds = {
    restart: 'A run that seems overdue may have finished in time in the cell that took over.',
  };
  readonly #leadership: Leadership;
  /**
   * The live runs with a deadline, and the monotonic time since which each has been cleaning up
   * past it. A new leader starts that time again.
   */
  readonly #runs = new Map<RunNumber, number | undefined>();

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    for (const run of leadership.state().runs.keys()) this.#add(run);
  }

  applied(events: readonly CellEvent[]): void {
    for (const event of events)
      if (event.type === 'runSubmitted' || event.type === 'runAdopted') this.#add(event.run);
  }

  #add(number: RunNumber): void {
    const run = this.#leadership.state().runs.get(number);
    if (run?.spec.deadlineMs !== undefined && !isRunFinal(run.phase))
      this.#runs.set(number, undefined);
  }

  tick(now: number): Pause {
    if (this.#runs.size === 0) return;
    const { replica, propose } = this.#leadership;
    const stamp = replica.stamp();
    let expired = 0;
    for (const number of this.#runs.keys()) {
      const run = replica.state.runs.get(number);
      if (run === undefined || isRunFinal(run.phase)) this.#runs.delete(number);
      else if (!isOverdue(replica.state, run, stamp)) this.#runs.set(number, undefined);
      else if (this.#isDue(run, now) && ++expired <= EXPIRED_AT_ONCE_MAX)
        propose({ type: 'expire', run: number, endsCleanUp: isEnding(run) });
    }
    return CHECK_EVERY_MS;
  }

  #isDue(run: RunRecord, now: number): boolean {
    if (!isEnding(run)) return true;
    const since = this.#runs.get(run.number) ?? now;
    this.#runs.set(run.number, since);
    return now - since >= Math.max(CLEAN_UP_MS_MIN, run.spec.deadlineMs!);
  }
}
