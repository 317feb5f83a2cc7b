/**
 * How long finished runs have been kept, in time that this node has seen pass (PROTOCOL §4). The log's time may leap: a
 * leader whose clock is days ahead, a clock that is mended, a cluster that was switched off. None of that makes a run old.
 * So each member marks now and then what the log's time is after how much running time: a run that ended after a mark is
 * no older than what has passed since. Marks outlive restarts; who has none yet takes all runs for new.
 */
import type { CellId } from '../../core/lib/ids.ts';
import { FINISHED_AGE_MAX_MS } from '../../core/cell/spec/limits.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';
import { readAges, writeAges, type AgeMark } from '../storage/ages-file.ts';

/** A restart costs a run at most so much of its age, and a leap adds no more to it. */
const MARK_EVERY_MS = 30 * 60_000;
/** A log that is new here shows no time before its first entries have come. */
const FIRST_MARK_MS = 1000;
/** Less is a restart, or a clock that was a little late. */
const LEAP_MS_MIN = 60 * 60_000;

export class RunAges {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #logNow: () => number;
  /** By rising running time, the first one older than any run is kept, if there is one. */
  #marks: AgeMark[];
  readonly #ranBefore: number;
  readonly #startedAt: number;
  readonly #timer: { cancel(): void };
  #writing = false;

  /** @param logNow the newest stamp that was applied, or later. */
  constructor(context: NodeContext, cell: CellId, logNow: () => number) {
    this.#context = context;
    this.#cell = cell;
    this.#logNow = logNow;
    this.#marks = readAges(context.ports.disk, cell);
    this.#ranBefore = this.#marks.at(-1)?.ranMs ?? 0;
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

  get #ranMs(): number {
    return this.#ranBefore + (this.#context.now() - this.#startedAt);
  }

  /** @param stamp when it ended, by the log's time. @returns ms; of one older than runs are kept, no less than that. */
  of(stamp: number): number {
    if (mutant(this.#context.init, 'ages-by-log-time')) return this.#logNow() - stamp;
    const since = this.#marks.findLast((mark) => mark.stamp < stamp) ?? this.#marks[0]!;
    return Math.max(0, Math.min(this.#logNow() - stamp, this.#ranMs - since.ranMs));
  }

  /** By how much the log's time went further lately than this node ran: for whoever knows only when something was used. */
  get leaptMs(): number {
    if (this.#isBlank) return 0;
    const first = this.#marks[0]!;
    const leaptMs = this.#logNow() - first.stamp - (this.#ranMs - first.ranMs);
    return leaptMs < LEAP_MS_MIN ? 0 : leaptMs;
  }

  get #isBlank(): boolean {
    return this.#marks[0]!.stamp === 0;
  }

  #mark(): void {
    const ranMs = Math.floor(this.#ranMs);
    if (this.#isBlank) {
      this.#marks = [{ stamp: this.#logNow(), ranMs }];
      return;
    }
    this.#marks.push({ stamp: this.#logNow(), ranMs });
    const oldest = this.#marks.findLastIndex((mark) => ranMs - mark.ranMs > FINISHED_AGE_MAX_MS);
    if (oldest > 0) this.#marks = this.#marks.slice(oldest);
    if (this.#writing) return;
    this.#writing = true;
    writeAges(this.#context.ports.disk, this.#cell, this.#marks, () => (this.#writing = false));
  }
}
