/** Builds the index of a log (`core/lib/log-index.ts`) while the output arrives. */
import { LOG_INDEX_INLINE_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import { markLine, type LogMark, type StepBoundary } from '../../core/lib/log-index.ts';
import { LOG_TIME_GAP_MS, LOG_TIMES_PER_GAP, STEP_NAME_BYTES_MAX } from '../shared/limits.ts';
import { clipText } from '../shared/tail.ts';

export class LogIndexWriter {
  #short: string | undefined = '';
  #unwritten = '';
  #last: LogMark | undefined;
  #times = 0;

  /** The whole index, or undefined if it is too long to be part of a result. */
  get short(): string | undefined {
    return this.#short;
  }

  get hasUnwritten(): boolean {
    return this.#unwritten !== '';
  }

  /** Returns the text that was added since the last call. */
  takeUnwritten(): string {
    const text = this.#unwritten;
    this.#unwritten = '';
    return text;
  }

  /**
   * Records when the output at `offset` arrived, unless the previous mark is recent enough to stand
   * for it. The gap doubles as marks accumulate, so the index grows with the logarithm of the
   * running time.
   */
  output(offset: number, at: number): void {
    const gapMs = LOG_TIME_GAP_MS * 2 ** Math.floor(this.#times / LOG_TIMES_PER_GAP);
    // The wall clock may be set back, so compare the distance.
    if (this.#last !== undefined && Math.abs(at - this.#last.at) < gapMs) return;
    this.#times += 1;
    this.#add({ offset, at });
  }

  step(offset: number, at: number, step: StepBoundary): void {
    this.#add({ offset, at, step: { ...step, name: clipText(step.name, STEP_NAME_BYTES_MAX) } });
  }

  #add(mark: LogMark): void {
    const line = markLine(mark, this.#last);
    this.#unwritten += line;
    const fits = (this.#short?.length ?? Infinity) + line.length <= LOG_INDEX_INLINE_LENGTH_MAX;
    this.#short = fits ? this.#short + line : undefined;
    this.#last = mark;
  }
}
