/**
 * Remembers when each stored file was last known to match its CID. A disk can change a file without
 * breaking its seal, so that knowledge expires. It also ends with the process.
 */
import type { Cid } from '../../core/lib/ids.ts';
import type { Clock } from '../../ports/clock.ts';

/** The time spent suspended is read at most this often, because that takes a system call. */
const SLEPT_CACHED_MS = 10;

export class VerifiedTimes {
  readonly #clock: Pick<Clock, 'now' | 'slept'>;
  readonly #validMs: number;
  readonly #verifiedAt = new Map<Cid, number>();
  #slept = { ms: 0, readAt: -Infinity };

  constructor(clock: Pick<Clock, 'now' | 'slept'>, validMs: number) {
    this.#clock = clock;
    this.#validMs = validMs;
  }

  record(cid: Cid): void {
    this.#verifiedAt.set(cid, this.#now());
  }

  forget(cid: Cid): void {
    this.#verifiedAt.delete(cid);
  }

  isRecent(cid: Cid): boolean {
    return this.#now() - (this.#verifiedAt.get(cid) ?? -Infinity) < this.#validMs;
  }

  /** Files also age while the host is suspended. */
  #now(): number {
    const now = this.#clock.now();
    if (now - this.#slept.readAt > SLEPT_CACHED_MS)
      this.#slept = { ms: this.#clock.slept(), readAt: now };
    return now + this.#slept.ms;
  }
}
