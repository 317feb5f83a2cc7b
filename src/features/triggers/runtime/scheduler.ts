/**
 * Proposes a `fire` command when a scheduled time comes. The leader's tick compares the wall clock
 * with the earliest due time, so idle schedules cost one comparison, and a clock that jumps or a
 * machine that slept is noticed at once. See src/features/triggers/DESIGN.md.
 */
import type { Command } from '../../../core/cell/spec/types.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { progressOf } from '../core/occasions/progress.ts';
import { leavesSchedules, triggerRow, triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { isPassedOver, wantsCompiling } from '../core/fire.ts';
import type { nextTime } from '../../../core/schedule/cron.ts';
import { dueAt, isScheduled, openAfter } from '../core/due.ts';
import type { ClientRequest } from '../../../protocol/messages.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { ClockSettling } from '../../../runtime/leader/clock-settling.ts';
import type { Duty, Hold, Holds } from '../../../runtime/leader/duties/duty.ts';
import { triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';
import { periodsOver } from '../core/withdrawals.ts';
import type { Compilations } from './compilations.ts';

/** The most triggers that one tick plans or fires, because each takes up to a few milliseconds. */
const TRIGGERS_PER_TICK_MAX = 50;
const RETRY_MS = 500;

export type ScheduledFire = Omit<Extract<Command, { type: 'fire' }>, 'now' | 'legacyKeys'>;

export interface SchedulerInit {
  readonly context: Pick<NodeContext, 'now' | 'note' | 'timing'>;
  readonly nextTime: typeof nextTime;
  readonly compilations: Compilations;
  state(): CellState;
  /** Returns the wall-clock time that most nodes agree on. */
  wall(): number;
  propose(command: ScheduledFire, done: () => void): void;
  tickNow(duty: Duty): void;
  holdOf(duty: Duty): Hold | undefined;
}

/** The next time of one version of a trigger. */
interface Plan {
  readonly version: string;
  /** The result of `openAfter` that the plan was made for. */
  readonly after: number | undefined;
  /** The first open time, or Infinity if there is none. */
  readonly next: number;
  /** The command that waits for its run to be compiled. Its `wall` is when the time was found due. */
  readonly pending?: ScheduledFire | undefined;
  /** The last command that had to wait, even if it has been proposed since. */
  readonly delayed?: ScheduledFire | undefined;
  /** The time after that of `pending`, which ends its retries. */
  readonly following?: number | undefined;
}

export class Scheduler implements Duty {
  readonly holds: Holds = {
    rehearsal: 'A rehearsal starts no run by itself.',
    merge: 'The cell refuses new runs. The times stay due, and the merge target fires them.',
    // It is last, so that `holdOf` returns it only if no other hold applies.
    restart: 'The cell that took over may have fired the times that would be reported as missed.',
  };
  readonly #init: SchedulerInit;
  #plans = new Map<string, Plan>();
  /** For each trigger with a proposal, the monotonic time before which no other is made. */
  readonly #proposed = new Map<string, number>();
  #earliest = Infinity;
  #revision = -1;
  #isYielding = false;
  /** The monotonic time of the next search for runs whose times are no longer scheduled. */
  #searchAt = 0;
  /** The version of its trigger in which each run's time was last found. */
  readonly #confirmed = new WeakMap<RunRecord, string>();
  readonly #settling: ClockSettling;
  #isClockSettled = false;
  /** The monotonic time at which this leader was elected. */
  readonly #electedAt: number;
  /** How long the hold `restart` has lasted, and the wall time at which it last applied. */
  #restartWait = { ms: 0, until: -Infinity };

  constructor(init: SchedulerInit) {
    this.#init = init;
    this.#electedAt = init.context.now();
    this.#settling = new ClockSettling(init.context, init.wall());
  }

  isDueWithin(ms: number): boolean {
    return this.#earliest !== Infinity && this.#earliest <= this.#init.wall() + ms;
  }

  /** Whether the last tick found that the wall clock can be trusted. */
  get isClockSettled(): boolean {
    return this.#isClockSettled;
  }

  held(hold: Hold): void {
    if (hold !== 'restart') return this.#plans.clear();
    // The monotonic clock has fractions of milliseconds, and times in the log have none.
    const ms = Math.ceil(this.#init.context.now() - this.#electedAt);
    this.#restartWait = { ms, until: this.#init.wall() };
  }

  beforeRequest(request: ClientRequest): void {
    const { type } = request;
    // Times that are due must be in the log before a write that changes their trigger.
    if (type === 'trigger') this.#init.tickNow(this);
    const namesTrigger = type === 'trigger' || type === 'fire' || type === 'fireJobs';
    if (namesTrigger && this.#init.holdOf(this) === 'restart')
      this.#fireDespiteRestart(request.name);
    // The end of a merge releases the imported runs, so withdrawals must precede it in the log.
    if (type === 'closed') this.withdrawUnscheduled();
  }

  tick(): void {
    const state = this.#init.state();
    if (state.tables.triggers.rows.size === 0) return;
    const wall = this.#init.wall();
    if (this.#init.context.now() >= this.#searchAt) this.withdrawUnscheduled();
    this.#isClockSettled = this.#checkClock(state, wall);
    if (!this.#isClockSettled) return;
    const isYielding = leavesSchedules(state);
    const isChanged = state.sharedRevision !== this.#revision || isYielding !== this.#isYielding;
    if (wall < this.#earliest && !isChanged) return;
    this.#revision = state.sharedRevision;
    this.#isYielding = isYielding;
    this.#scan(state, wall);
  }

  /**
   * Fires the due time of a trigger that a request is about to change or run. If the request went
   * first, the time would be dropped, skipped for the newer run, or would replace that run.
   */
  #fireDespiteRestart(name: string): void {
    const state = this.#init.state();
    const wall = this.#init.wall();
    if (!this.#checkClock(state, wall)) return;
    this.held('restart');
    this.#forgetProposals();
    for (const row of state.tables.triggers.rows.get(name) ?? []) {
      if (this.#proposed.has(row.id)) continue;
      const after = openAfter(progressOf(state, row.id), leavesSchedules(state), wall);
      const plan = this.#plan(name, row, after, wall);
      if (plan.next <= wall) this.#plans.set(row.id, this.#fire(name, row, plan, wall));
    }
  }

  #forgetProposals(): void {
    const now = this.#init.context.now();
    for (const [id, until] of this.#proposed) if (until <= now) this.#proposed.delete(id);
  }

  /**
   * Whether the other nodes have had time to outvote this node's clock. A clock that is an hour
   * ahead would otherwise fire early, and the real times of that hour would count as done.
   */
  #checkClock(state: CellState, wall: number): boolean {
    const { hasJumped, isSettled } = this.#settling.check(wall, state.sessions.size);
    if (hasJumped) {
      this.#earliest = 0;
      this.#plans.clear();
    }
    return isSettled;
  }

  /**
   * Withdraws the times that another cell fired from an outdated schedule. The reducer cannot find
   * them, because it reads no time zones.
   */
  withdrawUnscheduled(): void {
    const state = this.#init.state();
    if (state.lineage.divergedCells.size === 0 || state.tables.triggerWithdrawals.rows.size === 0)
      return;
    const wall = this.#init.wall();
    this.#searchAt = this.#init.context.now() + RETRY_MS;
    for (const run of state.runs.values()) {
      if (!periodsOver(state, run).some(({ cause }) => cause === 'edit')) continue;
      const { name, kind, time } = run.spec.trigger!;
      const row = triggerIdOf(run);
      const version = triggerRow(state, name, row)?.versions[0];
      if (kind !== 'schedule' || !version || this.#confirmed.get(run) === version.id) continue;
      const { schedule } = triggerValueOf(version).on;
      const next = (after: number): number | undefined => this.#init.nextTime(schedule, after);
      if (this.#computed(name, () => isScheduled(next, time)) === false) {
        const occasion = { name, row, version: version.id, kind, occasion: String(time), spec: '' };
        this.#init.propose({ type: 'fire', wall, ...occasion, withdraws: true }, () => undefined);
      } else this.#confirmed.set(run, version.id);
    }
  }

  #scan(state: CellState, wall: number): void {
    this.#forgetProposals();
    const plans = new Map<string, Plan>();
    let budget = TRIGGERS_PER_TICK_MAX;
    this.#earliest = Infinity;
    for (const [name, rows] of state.tables.triggers.rows)
      for (const row of rows) {
        const after = openAfter(progressOf(state, row.id), this.#isYielding, wall);
        let plan = this.#plans.get(row.id);
        if (plan?.version !== row.versions[0].id || plan.after !== after) {
          if (plan?.delayed !== undefined) this.#reportIfPassedOver(state, row, plan.delayed);
          plan = budget-- > 0 ? this.#plan(name, row, after, wall) : undefined;
        }
        if (plan?.pending !== undefined) plan = this.#propose(row, plan, plan.pending, wall);
        else if (
          plan !== undefined &&
          plan.next <= wall &&
          !this.#proposed.has(row.id) &&
          budget-- > 0
        )
          plan = this.#fire(name, row, plan, wall);
        if (plan !== undefined) plans.set(row.id, plan);
        this.#earliest = Math.min(this.#earliest, plan?.next ?? 0);
      }
    this.#plans = plans;
  }

  #reportIfPassedOver(state: CellState, { id, versions }: Row, command: ScheduledFire): void {
    if (!isPassedOver(state, id, Number(command.occasion))) return;
    const detail = 'the trigger was edited before the files of this run were ready';
    this.#init.propose(
      { ...command, version: versions[0].id, withheld: { reason: 'failed', detail } },
      () => undefined,
    );
  }

  #plan(name: string, { versions }: Row, after: number | undefined, wall: number): Plan {
    const { schedule } = triggerValueOf(versions[0]).on;
    const next =
      this.#computed(name, () => this.#init.nextTime(schedule, after ?? wall)) ?? Infinity;
    return { version: versions[0].id, after, next };
  }

  #fire(name: string, row: Row, plan: Plan, wall: number): Plan {
    const { id, versions } = row;
    const { schedule } = triggerValueOf(versions[0]).on;
    const next = (after: number): number | undefined => this.#init.nextTime(schedule, after);
    const due = this.#computed(name, () => dueAt(next, plan.next, wall));
    if (due === undefined) return { ...plan, next: Infinity };
    const { time, missed } = due;
    const trigger = { name, row: id, version: plan.version, spec: '' };
    const occasion = {
      kind: 'schedule',
      occasion: String(time),
      ...(missed && { missed }),
    } as const;
    // The wait after a restart must not use up the catch-up window.
    const { ms, until } = this.#restartWait;
    const foundAt = time <= until ? Math.max(time, wall - ms) : wall;
    const proposed = this.#propose(
      row,
      plan,
      { type: 'fire', wall: foundAt, ...trigger, ...occasion },
      wall,
    );
    if (proposed.pending === undefined) return proposed;
    return { ...proposed, following: this.#computed(name, () => next(time)) };
  }

  #propose(row: Row, plan: Plan, command: ScheduledFire, wall: number): Plan {
    const { compilations, context } = this.#init;
    const state = this.#init.state();
    const mayRetry = wall < (plan.following ?? Infinity);
    const compiled = wantsCompiling(state, row, { ...command, now: state.now })
      ? compilations.poll(
          command.name,
          row,
          `${command.occasion} ${command.wall}`,
          state.level,
          mayRetry,
        )
      : {};
    if (compiled === undefined) return { ...plan, pending: command, delayed: command };
    this.#proposed.set(row.id, Infinity);
    this.#init.propose({ ...command, ...compiled }, () =>
      this.#proposed.set(row.id, context.now() + RETRY_MS),
    );
    return { ...plan, pending: undefined };
  }

  /** Reports a schedule that this node cannot compute, such as one in a zone that it lacks. */
  #computed<T>(name: string, compute: () => T): T | undefined {
    try {
      return compute();
    } catch (error) {
      this.#init.context.note(
        'error',
        'schedule-invalid',
        `trigger ${name} does not fire while this node leads: ${(error as Error).message}`,
      );
      return undefined;
    }
  }
}
