/**
 * The simulated supervisor's streams of calls. Like the real ones, they continue while the node is
 * paused, and a call may still begin just after the node has closed its stream.
 */
import type { Fence } from '../../src/core/lib/ids.ts';
import type { Timer } from '../../src/ports/clock.ts';
import type { CallStream, Execution, StreamedCallbacks } from '../../src/ports/executor.ts';
import type { Process } from '../kernel/kernel.ts';

/** A stream is closed if no call begins for this long. */
const STALL_MS = 50;
/** The time that the node's request to close a stream takes. */
const CLOSE_MS = 2;

export interface StreamedCall {
  readonly execution: Execution;
  readonly callbacks: StreamedCallbacks;
  /** The error code, if the node has cancelled the call before it began. */
  cancelled?: string;
}

interface Stream {
  /** The execution that has the slot. */
  current: Fence | undefined;
  readonly queued: StreamedCall[];
  isClosed: boolean;
  stallTimer: Timer | undefined;
}

export interface SimCallStreamsInit {
  readonly modules: Process;
  readonly begin: (call: StreamedCall) => void;
  /** Calls back in the node's process, in order. */
  readonly toNode: (callback: () => void) => void;
}

export class SimCallStreams {
  readonly #init: SimCallStreamsInit;
  /** The stream of each execution that is in progress or queued in one. */
  readonly #streams = new Map<Fence, Stream>();
  /** The number of calls that have begun in streams, and that were returned. */
  begun = 0;
  returned = 0;

  constructor(init: SimCallStreamsInit) {
    this.#init = init;
  }

  open(first: Fence): CallStream {
    const stream: Stream = { current: first, queued: [], isClosed: false, stallTimer: undefined };
    this.#streams.set(first, stream);
    return {
      add: (execution, callbacks) => {
        this.#streams.set(execution.fence, stream);
        stream.queued.push({ execution, callbacks });
        this.#init.modules.setTimer(0, () => this.#advance(stream));
      },
      close: () => this.#closeSoon(stream),
    };
  }

  /** Closes the stream of an execution that the node has cancelled. */
  cancel(fence: Fence, code: string): void {
    const stream = this.#streams.get(fence);
    if (stream === undefined) return;
    const call = stream.queued.find(({ execution }) => execution.fence === fence);
    if (call !== undefined) call.cancelled ??= code;
    this.#closeSoon(stream);
  }

  ended(fence: Fence, ok: boolean): void {
    const stream = this.#streams.get(fence);
    if (stream === undefined) return;
    this.#streams.delete(fence);
    stream.current = undefined;
    stream.isClosed ||= !ok;
    this.#init.modules.setTimer(0, () => this.#advance(stream));
  }

  /** Ends all streams, because the supervisor has. Returns the calls that had not begun. */
  abandon(): StreamedCall[] {
    const streams = [...new Set(this.#streams.values())];
    this.#streams.clear();
    for (const stream of streams) stream.isClosed = true;
    return streams.flatMap(({ queued }) => queued.splice(0));
  }

  #closeSoon(stream: Stream): void {
    this.#init.modules.setTimer(CLOSE_MS, () => this.#close(stream));
  }

  #close(stream: Stream): void {
    stream.isClosed = true;
    for (const { execution, callbacks } of stream.queued.splice(0)) {
      this.#streams.delete(execution.fence);
      this.returned++;
      this.#init.toNode(callbacks.returned);
    }
  }

  #advance(stream: Stream): void {
    if (stream.isClosed) return this.#close(stream);
    const next = stream.current === undefined ? stream.queued.shift() : undefined;
    if (next !== undefined) {
      stream.current = next.execution.fence;
      stream.stallTimer?.cancel();
      stream.stallTimer = undefined;
      this.begun++;
      this.#init.toNode(next.callbacks.begun);
      this.#init.begin(next);
    }
    if (stream.queued.length > 0)
      stream.stallTimer ??= this.#init.modules.setTimer(STALL_MS, () => this.#close(stream));
  }
}
