/** Runs the leader's duties: it applies their holds, keeps their due times and stops them. */
import { leavesSchedules } from '../../../core/cell/occasions/rows.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import type { Planner } from '../../../core/plan/planner.ts';
import type { ClientRequest } from '../../../protocol/messages.ts';
import { run } from '../../flow.ts';
import type { Duty, Hold, KeepaliveFields, KeepaliveReceiver } from './duty.ts';

export interface DutyRunnerInit {
  /** Returns the monotonic time in ms. */
  readonly now: () => number;
  readonly state: () => CellState;
  readonly isRehearsal: boolean;
  /** Whether the only voter still waits, after a restart, to learn if it has been replaced. */
  readonly isRestarting: () => boolean;
}

const APPLIES: Readonly<Record<Hold, (init: DutyRunnerInit) => boolean>> = {
  rehearsal: ({ isRehearsal }) => isRehearsal,
  restart: ({ isRestarting }) => isRestarting(),
  yielding: ({ state }) => leavesSchedules(state()),
  merge: ({ state }) => state().lineage.mergingInto !== '' || state().closedFor !== '',
  closed: ({ state }) => state().closedFor !== '',
};

interface Entry {
  readonly duty: Duty;
  readonly holds: readonly Hold[];
  /** The monotonic time of the duty's next tick. */
  dueAt: number;
  hasFlow: boolean;
}

export class DutyRunner<Named extends Readonly<Record<string, Duty>>> {
  /** The duties by name, in the order of their ticks. */
  readonly named: Named;
  readonly #init: DutyRunnerInit;
  readonly #all: readonly Duty[];
  readonly #entries = new Map<Duty, Entry>();
  /** The duties that have `applied`, which is called for almost every entry of the log. */
  readonly #listeners: readonly Duty[];
  #isStopped = false;

  constructor(init: DutyRunnerInit, named: Named) {
    this.#init = init;
    this.named = named;
    this.#all = Object.values(named);
    this.#listeners = this.#all.filter((duty) => duty.applied !== undefined);
    for (const duty of this.#all) {
      const holds = Object.keys(duty.holds) as Hold[];
      this.#entries.set(duty, { duty, holds, dueAt: 0, hasFlow: false });
    }
  }

  /** Ticks the duties that are due. */
  tick(): void {
    const now = this.#init.now();
    for (const entry of this.#entries.values()) if (now >= entry.dueAt) this.#tick(entry, now);
  }

  /** Ticks a duty before it is due, unless it is held or its flow is still running. */
  tickNow(duty: Duty): void {
    this.#tick(this.#entries.get(duty)!, this.#init.now());
  }

  /** Returns the first of a duty's holds that applies. */
  holdOf(duty: Duty): Hold | undefined {
    return this.#holdOf(this.#entries.get(duty)!);
  }

  stop(): void {
    this.#isStopped = true;
    for (const duty of this.#all) duty.stop?.();
  }

  #holdOf({ holds }: Entry): Hold | undefined {
    for (const hold of holds) if (APPLIES[hold](this.#init)) return hold;
    return undefined;
  }

  #tick(entry: Entry, now: number): void {
    if (this.#isStopped || entry.hasFlow) return;
    const hold = this.#holdOf(entry);
    if (hold !== undefined) return entry.duty.held?.(hold);
    const pause = entry.duty.tick?.(now);
    if (pause === undefined) return;
    if (typeof pause === 'number') {
      entry.dueAt = now + pause;
      return;
    }
    entry.hasFlow = true;
    run(pause, {
      wanted: () => !this.#isStopped,
      done: (pauseMs) => {
        entry.hasFlow = false;
        entry.dueAt = this.#init.now() + pauseMs;
      },
    });
  }

  // ── The methods of `Duty`, for all duties ──

  applied(events: readonly CellEvent[]): void {
    for (const duty of this.#listeners) duty.applied!(events);
  }

  isDueWithin(ms: number): boolean {
    return this.#all.some((duty) => duty.isDueWithin?.(ms));
  }

  beforeRequest(request: ClientRequest): void {
    for (const duty of this.#all) duty.beforeRequest?.(request);
  }

  afterPlan(planner: Planner, stamp: number): void {
    for (const duty of this.#all) duty.afterPlan?.(planner, stamp);
  }

  isFinishing(fence: Fence): boolean {
    return this.#all.some((duty) => duty.isFinishing?.(fence));
  }

  mayRetire(record: RunRecord): boolean {
    return this.#all.every((duty) => duty.mayRetire?.(record) ?? true);
  }

  keepaliveFields(receiver: KeepaliveReceiver): KeepaliveFields {
    const fields: KeepaliveFields = {};
    for (const duty of this.#all) Object.assign(fields, duty.keepaliveFields?.(receiver));
    return fields;
  }
}
