/** CPU and memory per session that the replicated state does not reflect yet. */
import type { Requirement } from '../cell/spec/matching.ts';
import { assert } from '../lib/assert.ts';
import type { SessionId } from '../lib/ids.ts';

export interface Reservation {
  readonly milliCpu: number;
  readonly memory: number;
}

const NOTHING: Reservation = { milliCpu: 0, memory: 0 };

export class Reservations {
  /**
   * The reserved totals per session. `count` tells when an entry can be deleted. The totals cannot,
   * because a reservation may be for zero CPU and zero memory.
   */
  private readonly bySession = new Map<
    SessionId,
    { count: number; milliCpu: number; memory: number }
  >();

  of(session: SessionId): Reservation {
    return this.bySession.get(session) ?? NOTHING;
  }

  add(session: SessionId, { milliCpu, memory }: Pick<Requirement, 'milliCpu' | 'memory'>): void {
    const reservation = this.bySession.get(session);
    if (reservation === undefined) this.bySession.set(session, { count: 1, milliCpu, memory });
    else {
      reservation.count++;
      reservation.milliCpu += milliCpu;
      reservation.memory += memory;
    }
  }

  remove(session: SessionId, { milliCpu, memory }: Pick<Requirement, 'milliCpu' | 'memory'>): void {
    const reservation = this.bySession.get(session);
    assert(
      reservation !== undefined && reservation.milliCpu >= milliCpu && reservation.memory >= memory,
      'released more resources than were reserved',
    );
    reservation.milliCpu -= milliCpu;
    reservation.memory -= memory;
    if (--reservation.count === 0) this.bySession.delete(session);
  }

  clear(): void {
    this.bySession.clear();
  }
}
