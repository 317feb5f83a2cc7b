/**
 * Detects that this process did not run for a while. There are three cases:
 * - The machine slept. The monotonic clock stood still, so leases measured by it are too long.
 * - The process was stopped, blocked or starved of CPU. The clock kept running, so deadlines hold.
 *   Only a leader must react, because its followers' unread responses would look like silence.
 * - The wall clock was set, manually or by NTP. Nothing is interrupted.
 */
import { mutant } from '../../core/lib/mutants.ts';
import { wallText } from '../../core/lib/wall-text.ts';
import { formatSpan } from '../../core/text/duration.ts';
import type { NodeContext } from '../context.ts';
import { LoopLag } from './loop-lag.ts';

const INTERVAL_MS = 100;
/**
 * System sleeps shorter than this are ignored, because the clocks that measure sleep may be accurate
 * only to a second.
 */
const SLEEP_MS_MIN = 1000;
/**
 * Wall clock changes smaller than this are ignored as drift, which time services correct
 * continuously.
 */
const STEP_MS_MIN = 1000;

export interface SuspendHooks {
  /** Called when the machine has slept, which leases must count. */
  suspended(sleptMs: number): void;
  /** Called when the wall clock has been set. */
  clockSet(byMs: number): void;
  /**
   * Called when the event loop was blocked for long enough that another leader may have been
   * elected.
   */
  blocked(): void;
  /** Called when the event loop is persistently late, but never by enough to count as blocked. */
  lagging(): void;
  /** Called after each check with the election timeout that suits this node's CPU. */
  patience(electionMs: number): void;
}

export class SuspendWatch {
  readonly #context: NodeContext;
  readonly #hooks: SuspendHooks;
  readonly #lag: LoopLag;
  #intervalMs = INTERVAL_MS;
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
    const context = this.#context;
    const waitMs = (): number =>
      (this.#intervalMs = context.alignedMs(context.checkIntervalMs(INTERVAL_MS)));
    const routine = context.routine(waitMs, () => {
      this.check();
      return true;
    });
    routine.wake();
  }

  /** Whether the machine has slept since the last check, which will then report it. */
  get hasJustWoken(): boolean {
    return this.#context.ports.clock.slept() - this.#lastSlept > SLEEP_MS_MIN;
  }

  /**
   * Checks the clocks. Also call this before relying on a lease, because queued events may run
   * before the timer does.
   */
  check(): void {
    const { clock } = this.#context.ports;
    const now = clock.now();
    const wall = clock.wall();
    const slept = clock.slept();
    const lateMs = now - this.#lastNow - this.#intervalMs;
    const jumpMs = wall - this.#lastWall - (now - this.#lastNow);
    const sleptMs = mutant(this.#context.init, 'step-is-sleep') ? jumpMs : slept - this.#lastSlept;
    const setByMs = jumpMs - sleptMs;
    this.#lastNow = now;
    this.#lastWall = wall;
    this.#lastSlept = slept;
    if (Math.abs(setByMs) > STEP_MS_MIN) this.#clockSet(setByMs, wall);
    const { patience } = this.#context;
    if (!mutant(this.#context.init, 'impatient')) patience.turn(now, lateMs);
    this.#hooks.patience(patience.electionMs);
    if (this.#lag.turn(now, lateMs)) this.#hooks.lagging();
    if (sleptMs > SLEEP_MS_MIN) {
      this.#context.note(
        'warn',
        'suspended',
        `this node was suspended for ${Math.round(sleptMs)} ms; it steps down if it was the leader`,
        { sleptMs },
      );
      this.#hooks.suspended(sleptMs);
    } else if (lateMs >= patience.electionMs) {
      this.#context.note(
        'warn',
        'blocked',
        `this node's process was blocked for ${Math.round(lateMs)} ms; it steps down if it was leading other nodes`,
        { lateMs: Math.round(lateMs) },
      );
      this.#hooks.blocked();
    }
  }

  #clockSet(byMs: number, wall: number): void {
    this.#context.note(
      'info',
      'clock-set',
      `the system clock was set ${byMs > 0 ? 'forward' : 'back'} by ${formatSpan(Math.abs(byMs))}, to ${wallText(wall)}; running modules are not affected`,
      { byMs },
    );
    this.#hooks.clockSet(byMs);
  }
}
