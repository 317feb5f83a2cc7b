/**
 * Accounts for proposed entries that are not yet applied. A proposed claim takes node capacity,
 * limit permits and part of the CPU share of its run and user. A proposed result releases those resources. Each
 * adjustment is removed once the state reflects it. The amounts are copied into `Holding` objects,
 * because a finished run drops most of its specification.
 */
import type { Requirement } from '../cell/spec/matching.ts';
import { counterOf, limitsOf } from '../cell/state/scheduling/permits.ts';
import type { ModuleRecord } from '../cell/state/state.ts';
import { addMilliCpu, chargeOf } from '../cell/state/users/slots.ts';
import type { Limit } from '../cell/spec/types.ts';
import type { RunNumber, SessionId } from '../lib/ids.ts';
import { Reservations } from './reservations.ts';
import { isSuspect } from '../cell/state/scheduling/suspects.ts';

/**
 * How unapplied entries will change a run's claim count and CPU use. Both amounts may be negative.
 */
export interface RunChange {
  readonly run: RunNumber;
  claims: number;
  /** The pending claims alone, without those that pending results end. */
  starts: number;
  milliCpu: number;
  /** Reference count of the holdings and planners that use this object. */
  users: number;
}

/** The resources that one pending claim takes or one pending result releases. */
export interface Holding {
  readonly session: SessionId;
  readonly change: RunChange;
  readonly requirement: Requirement;
  readonly limits: readonly Limit[];
  readonly user: string;
  /** What the claim adds to its user's total, in thousandths of a slot. */
  readonly charge: number;
}

export class Unapplied {
  /** Capacity taken by claims that are not yet applied. */
  readonly reserved = new Reservations();
  /** Capacity released by results that are not yet applied. */
  readonly freed = new Reservations();
  /** The users whose pending CPU has changed since the planner last ranked them. */
  readonly changedUsers = new Set<string>();
  private readonly milliCpuByUser = new Map<string, number>();
  private readonly runs = new Map<RunNumber, RunChange>();
  /** The pending claims of suspects. */
  private readonly suspects = new Set<Holding>();
  private readonly seats = new Map<string, number>();

  /** Returns the pending change of a run. The caller must release it with `leave`. */
  changeOf(run: RunNumber): RunChange {
    let change = this.runs.get(run);
    if (change === undefined)
      this.runs.set(run, (change = { run, claims: 0, starts: 0, milliCpu: 0, users: 0 }));
    change.users++;
    return change;
  }

  leave(change: RunChange): void {
    if (--change.users === 0 && this.runs.get(change.run) === change) this.runs.delete(change.run);
  }

  /** Returns the pending change to the number of a run's claims. */
  pendingClaims(run: RunNumber): number {
    return this.runs.get(run)?.claims ?? 0;
  }

  /** Returns the pending change to the number of permits held for a limit's `counterOf`. */
  pendingPermits(key: string): number {
    return this.seats.get(key) ?? 0;
  }

  /** Returns the pending change to the CPU that a user holds, in thousandths of a slot. */
  pendingMilliCpu(user: string): number {
    return this.milliCpuByUser.get(user) ?? 0;
  }

  hasPendingSuspect(session: SessionId): boolean {
    return this.suspects.size > 0 && [...this.suspects].some((one) => one.session === session);
  }

  clear(): void {
    this.suspects.clear();
    this.changedUsers.clear();
    this.milliCpuByUser.clear();
    this.reserved.clear();
    this.freed.clear();
    this.runs.clear();
    this.seats.clear();
  }

  /** Reserves the resources of a planned claim. */
  claim(module: ModuleRecord, session: SessionId): Holding {
    const holding = this.hold(module, session, limitsOf(module));
    this.reserved.add(session, holding.requirement);
    if (isSuspect(module)) this.suspects.add(holding);
    holding.change.starts++;
    this.count(holding, 1);
    return holding;
  }

  unclaim(holding: Holding): void {
    if (this.suspects.size > 0) this.suspects.delete(holding);
    this.reserved.remove(holding.session, holding.requirement);
    holding.change.starts--;
    this.count(holding, -1);
    this.leave(holding.change);
  }

  /** Counts the resources of a claim as free because its result has been proposed. */
  end(module: ModuleRecord, session: SessionId): Holding {
    // A start counts against a rate even after its execution has ended.
    const holding = this.hold(module, session, permitLimitsOf(module));
    this.freed.add(session, holding.requirement);
    this.count(holding, -1);
    return holding;
  }

  unend(holding: Holding): void {
    this.freed.remove(holding.session, holding.requirement);
    this.count(holding, 1);
    this.leave(holding.change);
  }

  private hold(module: ModuleRecord, session: SessionId, limits: readonly Limit[]): Holding {
    return {
      session,
      change: this.changeOf(module.run.number),
      requirement: module.requirement,
      limits,
      user: module.run.user,
      charge: chargeOf(module.run, module.requirement),
    };
  }

  private count({ change, requirement, limits, user, charge }: Holding, by: 1 | -1): void {
    addMilliCpu(this.milliCpuByUser, user, by * charge);
    this.changedUsers.add(user);
    change.claims += by;
    change.milliCpu += by * requirement.milliCpu;
    for (const limit of limits) {
      const key = counterOf(limit);
      const seats = this.pendingPermits(key) + by;
      if (seats === 0) this.seats.delete(key);
      else this.seats.set(key, seats);
    }
  }
}

function permitLimitsOf(module: ModuleRecord): readonly Limit[] {
  const limits = limitsOf(module);
  return limits.length === 0 ? limits : limits.filter(({ perMs }) => perMs === undefined);
}
