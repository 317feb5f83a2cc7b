/**
 * Decides which queued calls go to the executor before they have a slot. A stream holds the slot of
 * its first call until all of its calls have left. See src/executor/drivers/function/DESIGN.md.
 */
import { filesOf } from '../../core/cell/spec/files/files.ts';
import { isExclusive } from '../../core/cell/spec/policy.ts';
import type { ModuleSpec, Outcome, Requires } from '../../core/cell/spec/types.ts';
import type { Fence } from '../../core/lib/ids.ts';
import type { CallStream, Executor } from '../../ports/executor.ts';

/** The most calls that wait in one stream. */
const STREAM_CALLS_MAX = 64;
/** Streams grow by one call for each success up to this length, and by SLOW_GROWTH beyond it. */
const SHORT_STREAM_CALLS = 8;
const SLOW_GROWTH = 1 / 4;
/** A stream holds at most this much measured work, so that no slot idles beside a long one. */
const STREAM_MS_MAX = 50;
/** The weight of the latest call in the average duration. On a busy host, any call may be slow. */
const LATEST_WEIGHT = 1 / 16;
/** A longer call counts as this long, so that the average soon recovers from it. */
const MEASURED_MS_MAX = 8 * STREAM_MS_MAX;

type Size = Pick<Requires, 'cpu' | 'memory'>;

export interface Stream<Call> extends Size {
  readonly first: Fence;
  /** The calls that have not exited, in order. */
  readonly calls: Set<Call>;
  /** It is opened for the second call. */
  port: CallStream | undefined;
}

/** Whether a module is a JavaScript call that needs nothing but a slot and a process. */
export function isStreamable(module: ModuleSpec): boolean {
  if (module.action.type !== 'bundle' || isExclusive(module)) return false;
  const { inputs, outputs } = filesOf(module);
  const { checkpoint, requires } = module;
  return inputs.length + outputs.length === 0 && (checkpoint ?? requires.gpu) === undefined;
}

export class CallStreams<Call> {
  readonly #executor: Executor;
  readonly #streamOf = new Map<Call, Stream<Call>>();
  /** The streams that take further calls. */
  readonly #open = new Set<Stream<Call>>();
  /**
   * How many calls may wait in a stream. It grows with each success, and is halved when calls are
   * returned, so that far fewer calls are returned than run.
   */
  #depth = 0;
  #averageMs = 0;

  constructor(executor: Executor) {
    this.#executor = executor;
  }

  /** Lets later calls follow one that has just got a slot. */
  begin(call: Call, first: Fence, { cpu, memory }: Size): void {
    const stream: Stream<Call> = { first, cpu, memory, calls: new Set(), port: undefined };
    this.#open.add(stream);
    this.join(stream, call);
  }

  /** Returns the shortest stream that can take a call of this size. Its `port` is set. */
  find({ cpu, memory }: Size): Stream<Call> | undefined {
    let best: Stream<Call> | undefined;
    for (const stream of this.#open) {
      const lengthMax = best === undefined ? this.#depth : best.calls.size - 1;
      if (stream.calls.size > lengthMax || stream.cpu !== cpu || stream.memory !== memory) continue;
      stream.port ??= this.#executor.openStream?.(stream.first);
      if (stream.port !== undefined) best = stream;
    }
    return best;
  }

  join(stream: Stream<Call>, call: Call): void {
    stream.calls.add(call);
    this.#streamOf.set(call, stream);
  }

  /** Removes a call from its stream. Returns the call that keeps the stream's slot, if one is left. */
  leave(call: Call): Call | undefined {
    const stream = this.#streamOf.get(call);
    if (stream === undefined) return undefined;
    this.#streamOf.delete(call);
    stream.calls.delete(call);
    if (stream.calls.size === 0) this.#open.delete(stream);
    return stream.calls.values().next().value;
  }

  /** Adjusts the length of streams to the outcome of a streamable call. */
  measure({ ok, durationMs }: Outcome): void {
    this.#averageMs += (Math.min(durationMs, MEASURED_MS_MAX) - this.#averageMs) * LATEST_WEIGHT;
    const fitting = Math.floor(STREAM_MS_MAX / this.#averageMs);
    const growth = this.#depth < SHORT_STREAM_CALLS ? 1 : SLOW_GROWTH;
    this.#depth = Math.min(this.#depth + (ok ? growth : 0), fitting, STREAM_CALLS_MAX);
  }

  closeAll(): void {
    for (const { port } of this.#open) port?.close();
    this.#open.clear();
  }

  /** Has the executor return the calls of this call's stream that have not begun. */
  close(call: Call): void {
    const stream = this.#streamOf.get(call);
    if (stream === undefined || !this.#open.delete(stream)) return;
    stream.port?.close();
    if (stream.calls.size > 1) this.#depth = Math.floor(this.#depth / 2);
  }
}
