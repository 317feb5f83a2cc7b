/** The users who have planned runs, and what each of them holds. */
import { limitsOf } from '../../cell/state/scheduling/permits.ts';
import type { CellState, RunRecord, SessionRecord } from '../../cell/state/state.ts';
import type { SessionId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import type { PlannedUser, Queue } from '../queues.ts';
import type { Unapplied } from '../unapplied.ts';
import { HeldTimes, kindOf } from './held-times.ts';
import { isSuspect } from '../../cell/state/scheduling/suspects.ts';

export class PlannedUsers {
  private readonly users = new Map<string, PlannedUser>();
  private readonly unapplied: Unapplied;
  private turns = 0;

  constructor(unapplied: Unapplied) {
    this.unapplied = unapplied;
  }

  /** Whether several users have planned runs. Otherwise their ranks decide nothing. */
  get areSeveral(): boolean {
    return this.users.size > 1;
  }

  clear(): void {
    this.users.clear();
  }

  /** Returns the user of a run. The caller must release it with `leave`. */
  join({ milliCpuByUser, hooks }: CellState, run: RunRecord): PlannedUser {
    const key = mutant(hooks, 'shares-per-run') && run.slotsMax === 0 ? '' : run.user;
    let user = this.users.get(key);
    if (user === undefined) {
      user = {
        key,
        hasSlotLimit: run.slotsMax > 0 && !mutant(hooks, 'slot-limit-per-run'),
        share: () => (milliCpuByUser.get(key) ?? 0) + this.unapplied.pendingMilliCpu(key),
        groups: new Map(),
        pipelines: new Map(),
        held: mutant(hooks, 'aging-ignores-users') ? undefined : new HeldTimes(),
        turn: ++this.turns,
        priority: 0,
        seenAt: 0,
        runs: 0,
      };
      this.users.set(key, user);
    }
    user.runs++;
    return user;
  }

  leave(user: PlannedUser): void {
    if (--user.runs === 0) this.users.delete(user.key);
  }

  /** Marks a user whose claims have changed, so that the next planner call ranks it again. */
  touch(key: string): void {
    this.unapplied.changedUsers.add(key);
  }

  /** Returns the marked users, and removes their marks. */
  takeTouched(): PlannedUser[] {
    const { changedUsers } = this.unapplied;
    if (changedUsers.size === 0) return [];
    const users: PlannedUser[] = [];
    for (const key of changedUsers) {
      const user = this.users.get(key);
      if (user !== undefined) users.push(user);
    }
    changedUsers.clear();
    return users;
  }

  /** Records that a queue gets a claim on this session. */
  served({ run: { user }, group, priority }: Queue, session: SessionRecord, now: number): void {
    user.turn = ++this.turns;
    user.priority = priority;
    user.held?.add(group!.bucket.kind, session, now);
  }

  /** Records that the users still hold their live claims. */
  observe(state: CellState, now: number): void {
    for (const session of [...state.sessions.values(), state.workerSession])
      for (const module of session.claims.values()) {
        const user = this.users.get(module.run.user);
        if (user === undefined) continue;
        user.seenAt = now;
        user.held?.add(
          kindOf(module.requirement, limitsOf(module), isSuspect(module)),
          session,
          now,
        );
      }
  }

  dropSession(session: SessionId): void {
    for (const { held } of this.users.values()) held?.drop(session);
  }
}
