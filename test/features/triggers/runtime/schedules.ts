/** A cell and its scheduler, driven by a clock that the test sets. */
import assert from 'node:assert/strict';
import type { Reply, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { nextTime } from '../../../../src/core/schedule/cron.ts';
import type {
  PushedRef,
  TriggerSettings,
  Withheld,
} from '../../../../src/records/automation/trigger.ts';
import type { TriggerView } from '../../../../src/runtime/api.ts';
import { AbandonedDeliveries } from '../../../../src/features/triggers/runtime/abandoned-deliveries.ts';
import { Compilations } from '../../../../src/features/triggers/runtime/compilations.ts';
import {
  Scheduler,
  type SchedulerInit,
} from '../../../../src/features/triggers/runtime/scheduler.ts';
import { encodeDefinition } from '../../../../src/features/triggers/runtime/trigger-api.ts';
import { findTriggers } from '../../../../src/features/triggers/runtime/views.ts';
import { module, spec, TestCell } from '../../../core/cell/support/cells.ts';
import { runnerOf, type Runner } from '../../../runtime/leader/duties/running.ts';
import { decodeCommand, encodeCommand } from '../../../../src/protocol/command-codec.ts';

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

export function cron(text: string, timezone = 'UTC'): Partial<TriggerSettings> {
  return { schedule: [{ cron: text, timezone }] };
}

export function iso(time: number): string {
  return new Date(time).toISOString().slice(0, 16);
}

export class Schedules {
  readonly cell: TestCell;
  wall: number;
  /** The nominal times of the runs that the scheduler has started. */
  readonly fired: number[] = [];
  readonly notes: string[] = [];
  /** How often the scheduler has computed a time. */
  computed = 0;
  /** Whether a run ends as soon as it has started. */
  endsRuns = true;
  /** Whether the leader waits after a restart. */
  isRestarting = false;
  nextTime = nextTime;
  /** The callbacks of the runs that are being compiled. */
  readonly compiling = new Set<(result: RunSpec | Error) => void>();
  compilations!: Compilations;
  #monotonic = 0;
  #writes = 0;
  #runner!: Runner;

  constructor(at: string, cell = new TestCell()) {
    this.cell = cell;
    this.wall = Date.parse(`${at}Z`);
    this.elect();
  }

  /** Replaces the scheduler, as a change of leader does. */
  elect(): void {
    const context = {
      now: () => this.#monotonic,
      note: (_level: string, _code: string, message: string) => void this.notes.push(message),
      timing: { keepaliveMs: 1000 },
    } as unknown as SchedulerInit['context'];
    this.compilations = new Compilations(context, (_trigger, done) => {
      this.compiling.add(done);
      return () => void this.compiling.delete(done);
    });
    const scheduler = new Scheduler({
      holdOf: (duty) => this.#runner.holdOf(duty),
      tickNow: (duty) => this.#runner.tickNow(duty),
      compilations: this.compilations,
      context,
      nextTime: (schedules, after) => {
        this.computed++;
        return this.nextTime(schedules, after);
      },
      state: () => this.cell.state,
      wall: () => this.wall,
      propose: (command, done) => {
        // A leader applies its own object, but followers and restarts must be able to decode it.
        decodeCommand(encodeCommand({ ...command, now: this.cell.now }));
        const reply = this.cell.apply(command);
        done();
        if (reply.type !== 'run' || reply.duplicate) return;
        this.fired.push(this.cell.state.runs.get(reply.run)!.spec.trigger!.time);
        if (!this.endsRuns) return;
        this.cell.apply({ type: 'cancel', run: reply.run, reason: '' });
        this.cell.apply({ type: 'retire', runs: [reply.run] });
      },
    });
    const state = () => this.cell.state;
    const wall = () => this.wall;
    const abandoned = new AbandonedDeliveries({
      state,
      wall,
      isClockSettled: () => scheduler.isClockSettled,
      propose: (command) => void this.cell.apply(command),
    });
    const duties = { compilations: this.compilations, scheduler, abandoned };
    this.#runner = runnerOf(
      state,
      () => this.#monotonic,
      duties,
      () => this.isRestarting,
    );
  }

  /** Lets time pass, with a tick after every `stepMs`. */
  pass(ms: number, stepMs = ms): void {
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.wall += stepMs;
      this.#monotonic += stepMs;
      this.#runner.tick();
    }
  }

  /** Does what the leader does before it proposes a client's request about a trigger. */
  expectRequest(type: 'trigger' | 'fire', name = 't'): void {
    this.#runner.beforeRequest({ type, name } as never);
  }

  /** Moves only the monotonic clock, which unlike the wall clock has fractions of milliseconds. */
  drift(ms: number): void {
    this.#monotonic += ms;
  }

  /** Moves only the wall clock, as sleep or an administrator does. */
  jump(ms: number): void {
    this.wall += ms;
    this.#runner.tickNow(this.#runner.named['scheduler']!);
  }

  /** Whether an admin writes the triggers. */
  isAdmin = false;

  put(on: Partial<TriggerSettings>, run: RunSpec = spec([module('a')]), name = 't'): Reply {
    const settings = { schedule: [], overlap: 'default', catchUpMs: 0, ...on } as const;
    const value = encodeDefinition(name, { on: settings, spec: run, by: 'ada' }, this.isAdmin);
    return this.#write('put', name, '', value);
  }

  change(action: 'pause' | 'resume' | 'remove'): void {
    const value = encodeValue('triggerPauses', { reason: '', by: '' });
    assert.deepEqual(this.#write(action, 't', this.view().id, value), { type: 'ok' });
  }

  #write(action: 'put' | 'pause' | 'resume' | 'remove', name: string, row: string, value: string) {
    const { cell, wall } = this;
    const write = `${cell.state.cellId} ${++this.#writes}`;
    return cell.apply({ type: 'trigger', wall, action, name, row, value, write });
  }

  fire(
    occasion: string,
    more: {
      name?: string;
      kind?: 'manual' | 'files';
      spec?: string;
      push?: PushedRef;
      version?: string;
      legacyKeys?: true;
      withheld?: Withheld;
    } = {},
  ): Reply {
    const { name, id: row, version } = this.view(more.name);
    const command = { wall: this.wall, name, row, version, occasion, spec: '' };
    return this.cell.apply({ type: 'fire', kind: 'webhook', ...command, ...more });
  }

  rerun(run: number): Reply {
    const { cell } = this;
    const requestKey = `rerun ${cell.index}`;
    return cell.apply({ type: 'rerun', requestKey, run, failedOnly: false, modules: [] });
  }

  view(name = 't'): TriggerView {
    return findTriggers(this.cell.state, name)[0]!;
  }

  /** Returns the history, oldest first. */
  history(): string[] {
    return this.view()
      .history.toReversed()
      .map(
        ({ since, time, outcome }) =>
          `${since === time ? '' : `${iso(since)} to `}${iso(time)} ${outcome}`,
      );
  }
}
