/** CPU, memory and GPUs per session that the replicated state does not reflect yet. */
import type { Requirement } from '../cell/spec/matching.ts';
import { assert } from '../lib/assert.ts';
import type { SessionId } from '../lib/ids.ts';

export interface Reservation {
  /** The number of claims. */
  readonly count: number;
  readonly milliCpu: number;
  readonly memory: number;
  /** The requirements that use GPUs, oldest first. */
  readonly withGpus: readonly Requirement[];
}

const NOTHING: Reservation = { count: 0, milliCpu: 0, memory: 0, withGpus: [] };

export class Reservations {
  /**
   * The reserved totals per session. `count` tells when an entry can be deleted. The totals cannot,
   * because a reservation may be for zero CPU and zero memory.
   */
  private readonly bySession = new Map<
    SessionId,
    { count: number; milliCpu: number; memory: number; withGpus: readonly Requirement[] }
  >();

  of(session: SessionId): Reservation {
    return this.bySession.get(session) ?? NOTHING;
  }

  add(session: SessionId, requirement: Requirement): void {
    let reservation = this.bySession.get(session);
    if (reservation === undefined) {
      reservation = { count: 0, milliCpu: 0, memory: 0, withGpus: NOTHING.withGpus };
      this.bySession.set(session, reservation);
    }
    reservation.count++;
    reservation.milliCpu += requirement.milliCpu;
    reservation.memory += requirement.memory;
    if (requirement.usesGpus) reservation.withGpus = [...reservation.withGpus, requirement];
  }

  remove(session: SessionId, requirement: Requirement): void {
    const { milliCpu, memory, usesGpus } = requirement;
    const reservation = this.bySession.get(session);
    assert(
      reservation !== undefined && reservation.milliCpu >= milliCpu && reservation.memory >= memory,
      'released more resources than were reserved',
    );
    reservation.milliCpu -= milliCpu;
    reservation.memory -= memory;
    if (usesGpus)
      reservation.withGpus = reservation.withGpus.toSpliced(
        reservation.withGpus.indexOf(requirement),
        1,
      );
    if (--reservation.count === 0) this.bySession.delete(session);
  }

  clear(): void {
    this.bySession.clear();
  }
}
