/** Adds timestamps and step boundaries to the output of one execution, from its log index. */
import { LogIndexReader, type LogMark } from '../../core/lib/log-index.ts';
import type { LogEvent, LogOptions } from '../api.ts';
import type { ExecutionLog } from './view.ts';

type Output = Extract<LogEvent, { type: 'output' }>;

export interface AnnotationsInit extends Pick<LogOptions, 'timestamps' | 'steps'> {
  readonly execution: Pick<ExecutionLog, 'fence' | 'attempt'>;
  /** The offset at which reading starts. Earlier boundaries are not reported. */
  readonly from: number;
}

export class LogAnnotations {
  readonly #init: AnnotationsInit;
  readonly #index = new LogIndexReader();
  /** The position of the first mark that the output has not reached yet. */
  #next = 0;
  #boundaries = 0;

  constructor(init: AnnotationsInit) {
    this.#init = init;
  }

  /** The number of characters of the index received so far. */
  get indexLength(): number {
    return this.#index.length;
  }

  /** Adds the next piece of the index. It must cover any output that is passed in afterwards. */
  addIndex(text: string): void {
    this.#index.add(text);
  }

  /** Returns the step boundaries up to `offset` that have not been reported yet. */
  boundariesUpTo(offset: number): LogEvent[] {
    const { execution, from, steps } = this.#init;
    const events: LogEvent[] = [];
    for (let mark = this.#take(offset); mark !== undefined; mark = this.#take(offset)) {
      if (mark.step === undefined) continue;
      const number = this.#boundaries++;
      if (steps !== true || mark.offset < from) continue;
      const { fence, attempt } = execution;
      const place = { fence, attempt, number, offset: mark.offset, at: mark.at };
      events.push({ type: 'step', ...place, name: mark.step.name, ...mark.step.end });
    }
    return events;
  }

  /** Returns a piece of output with its times, split at the step boundaries within it. */
  annotate(output: Output): LogEvent[] {
    const events: LogEvent[] = [];
    // A truncation marker stands for the dropped range, so offsets within it mean nothing.
    const isMarker = output.next - output.offset !== output.bytes.byteLength;
    for (let { offset } = output; offset < output.next;) {
      events.push(...this.boundariesUpTo(offset));
      const { times, next } = this.#timesFrom(offset, isMarker ? offset : output.next);
      const piece = isMarker
        ? output
        : {
            ...output,
            offset,
            next,
            bytes: output.bytes.subarray(offset - output.offset, next - output.offset),
          };
      events.push(this.#init.timestamps === true && times.length > 0 ? { ...piece, times } : piece);
      offset = piece.next;
    }
    return events;
  }

  /** Collects the times from `offset` to the next step boundary, or to `end` if that comes first. */
  #timesFrom(
    offset: number,
    end: number,
  ): { times: Pick<LogMark, 'offset' | 'at'>[]; next: number } {
    const { marks } = this.#index;
    const current = marks[this.#next - 1];
    const times = current === undefined ? [] : [{ offset, at: current.at }];
    for (let at = this.#next; at < marks.length && marks[at]!.offset < end; at++) {
      const mark = marks[at]!;
      if (mark.step !== undefined) return { times, next: mark.offset };
      times.push({ offset: mark.offset, at: mark.at });
    }
    return { times, next: end };
  }

  #take(offset: number): LogMark | undefined {
    const mark = this.#index.marks[this.#next];
    if (mark === undefined || mark.offset > offset) return undefined;
    this.#next++;
    return mark;
  }
}
