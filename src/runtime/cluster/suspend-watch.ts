/**
 * Notices that this process did not run for a while. If the machine slept, the monotonic clock stood still, and leases
 * judged by it mean nothing. If the process was stopped, blocked or got no processor, its clock went on: what lives by a
 * deadline has been judged rightly. Only a leader has to know then, since its followers' answers wait unread and would
 * look like silence. A wall clock that is set, by hand or by NTP after the start, is neither: everything goes on.
 */
import { mutant } from '../../core/lib/mutants.ts';
import { span } from '../../core/plan/explain/format.ts';
import { wallText } from '../../core/lib/wall-text.ts';
import type { NodeContext } from '../context.ts';
import { LoopLag } from './loop-lag.ts';

const INTERVAL_MS = 100;
/** Shorter sleep is within the margins of all leases. Clocks that tell sleep may be exact to no more than a second. */
const SLEEP_MS_MIN = 1000;
/** Less is drift, which time services mend all the time. */
const STEP_MS_MIN = 1000;

export interface SuspendHooks {
  /** The machine slept: what was promised by time is void. */
  suspended(sleptMs: number): void;
  /** The wall clock shows something else than a moment ago. */
  clockSet(byMs: number): void;
  /** Nothing ran for as long as it takes others to elect a new leader. */
  blocked(): void;
  /** The loop is late again and again, never long enough to count as blocked. */
  lagging(): void;
}

export class SuspendWatch {
  readonly #context: NodeContext;
  readonly #hooks: SuspendHooks;
  readonly #lag: LoopLag;
  #lastNow = 0;
  #lastWall = 0;
  #lastSlept = 0;

  constructor(context: NodeContext, hooks: SuspendHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#lag = new LoopLag(context.timing.electionMs / 3);
  }

  start(): void {
    const { clock } = this.#context.ports;
    this.#lastNow = clock.now();
    this.#lastWall = clock.wall();
    this.#lastSlept = clock.slept();
    this.#context.every(
      () => INTERVAL_MS,
      () => this.check(),
    );
  }

  /** Also for whoever is about to rely on a lease, since events that waited may come before the timer. */
  check(): void {
    const { clock } = this.#context.ports;
    const now = clock.now();
    const wall = clock.wall();
    const slept = clock.slept();
    const lateMs = now - this.#lastNow - INTERVAL_MS;
    const leaptMs = wall - this.#lastWall - (now - this.#lastNow);
    const sleptMs = mutant(this.#context.init, 'step-is-sleep') ? leaptMs : slept - this.#lastSlept;
    const setByMs = leaptMs - sleptMs;
    this.#lastNow = now;
    this.#lastWall = wall;
    this.#lastSlept = slept;
    if (Math.abs(setByMs) > STEP_MS_MIN) this.#clockSet(setByMs, wall);
    if (this.#lag.turn(now, lateMs)) this.#hooks.lagging();
    if (sleptMs > SLEEP_MS_MIN) {
      this.#context.note(
        'warn',
        'suspended',
        `this machine slept for ${Math.round(sleptMs)} ms: leases are void, this node does not lead until it is elected again`,
        { sleptMs },
      );
      this.#hooks.suspended(sleptMs);
    } else if (lateMs >= this.#context.timing.electionMs) {
      this.#context.note(
        'warn',
        'blocked',
        `nothing ran for ${Math.round(lateMs)} ms: this node does not lead until it is elected again`,
        { lateMs },
      );
      this.#hooks.blocked();
    }
  }

  #clockSet(byMs: number, wall: number): void {
    this.#context.note(
      'info',
      'clock-set',
      `the clock of this machine was set ${byMs > 0 ? 'forward' : 'back'} by ${span(Math.abs(byMs))}, to ${wallText(wall)}: nothing is stopped for that`,
      { byMs },
    );
    this.#hooks.clockSet(byMs);
  }
}
