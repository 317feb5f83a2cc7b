/**
 * Measures the age of finished runs using this node's uptime. Log time alone is unreliable: it
 * jumps if a leader's clock is days ahead, a clock is corrected or the cluster was powered off.
 * Such jumps must not age a run.
 *
 * Each member therefore periodically records a mark, which pairs log time with its own uptime. A
 * run that finished after a mark is no older than the uptime since that mark. Marks survive
 * restarts, and a member without any treats all runs as new. See src/runtime/member/DESIGN.md.
 */
import type { CellId } from '../../core/lib/ids.ts';
import { FINISHED_AGE_MAX_MS, RUN_AGE_MAX_MS } from '../../core/cell/spec/limits.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';
import { readAges, writeAges, type AgeMark } from '../storage/ages-file.ts';

/**
 * The interval between marks (`AgeMark`). It bounds how much a restart or a time jump can distort a
 * run's age.
 */
const MARK_EVERY_MS = 30 * 60_000;
/** Marks are recent for this long. Of the older ones, one per `OLD_MARK_EVERY_MS` is kept. */
const RECENT_MS = FINISHED_AGE_MAX_MS;
const OLD_MARK_EVERY_MS = 24 * 3_600_000;
/**
 * The retry interval for recording the first `AgeMark`. It is short because a new log has no
 * timestamp until its first entries arrive.
 */
const FIRST_MARK_MS = 1000;
/**
 * Jumps of log time below this size are ignored, because a restart or a slightly slow clock
 * explains them.
 */
const JUMP_MS_MIN = 60 * 60_000;

export class RunAges {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #logNow: () => number;
  /**
   * The recorded pairs of log time and uptime, oldest first. Only the first can be older than the
   * longest retention period for runs.
   */
  #marks: AgeMark[];
  readonly #earlierUptimeMs: number;
  readonly #startedAt: number;
  readonly #timer: { cancel(): void };
  #writing = false;

  /** @param logNow Returns the current log time, which is at least the newest applied timestamp. */
  constructor(context: NodeContext, cell: CellId, logNow: () => number) {
    this.#context = context;
    this.#cell = cell;
    this.#logNow = logNow;
    this.#marks = readAges(context.ports.disk, cell);
    this.#earlierUptimeMs = this.#marks.at(-1)?.ranMs ?? 0;
    this.#startedAt = context.now();
    if (this.#marks.length === 0) this.#marks.push({ stamp: logNow(), ranMs: 0 });
    this.#timer = context.every(
      () => (this.#isBlank ? FIRST_MARK_MS : MARK_EVERY_MS),
      () => this.#mark(),
    );
  }

  stop(): void {
    this.#timer.cancel();
  }

  get #uptimeMs(): number {
    return this.#earlierUptimeMs + (this.#context.now() - this.#startedAt);
  }

  /**
   * Returns a finished run's age in milliseconds. For a run older than the longest retention period,
   * the result may be too low, but is at least that period.
   * @param stamp The log time at which the run finished.
   */
  of(stamp: number): number {
    if (mutant(this.#context.init, 'ages-by-log-time')) return this.#logNow() - stamp;
    const since = this.#marks.findLast((mark) => mark.stamp < stamp) ?? this.#marks[0]!;
    return Math.max(0, Math.min(this.#logNow() - stamp, this.#uptimeMs - since.ranMs));
  }

  /**
   * How far log time has recently jumped ahead, compared with this node's uptime. Callers use it to
   * correct ages computed from timestamps, such as the time since a blob's last use.
   */
  get leaptMs(): number {
    if (this.#isBlank) return 0;
    const first = this.#marks[this.#lastOlderThan(RECENT_MS)]!;
    const leaptMs = this.#logNow() - first.stamp - (this.#uptimeMs - first.ranMs);
    return leaptMs < JUMP_MS_MIN ? 0 : leaptMs;
  }

  get #isBlank(): boolean {
    return this.#marks[0]!.stamp === 0;
  }

  /** Returns the position of the last mark that is this much older than the newest one, or 0. */
  #lastOlderThan(ms: number): number {
    const { ranMs } = this.#marks.at(-1)!;
    return Math.max(
      0,
      this.#marks.findLastIndex((mark) => ranMs - mark.ranMs > ms),
    );
  }

  #mark(): void {
    const ranMs = Math.floor(this.#uptimeMs);
    if (this.#isBlank) {
      this.#marks = [{ stamp: this.#logNow(), ranMs }];
      return;
    }
    this.#marks.push({ stamp: this.#logNow(), ranMs });
    const [oldest, recent] = [this.#lastOlderThan(RUN_AGE_MAX_MS), this.#lastOlderThan(RECENT_MS)];
    const dayOf = (mark: AgeMark): number => Math.floor(mark.ranMs / OLD_MARK_EVERY_MS);
    this.#marks = this.#marks.filter(
      (mark, at, all) =>
        at === oldest || at >= recent || (at > oldest && dayOf(mark) !== dayOf(all[at - 1]!)),
    );
    if (this.#writing) return;
    this.#writing = true;
    writeAges(this.#context.ports.disk, this.#cell, this.#marks, () => (this.#writing = false));
  }
}
