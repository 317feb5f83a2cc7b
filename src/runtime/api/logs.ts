/** The options and events of reading a log. */
import type { Fence, NodeId } from '../../core/lib/ids.ts';
import type { StepEnd } from '../../core/lib/log-index.ts';
import type { ModulePhaseShown } from './runs.ts';

/** A position in a module's log: an execution and the offset of the next byte to read. */
export interface LogPosition {
  readonly fence: Fence;
  readonly offset: number;
}

/** An event in a module's log stream: output, or information about the stream. */
export type LogEvent =
  /** Marks the start of an execution. The output that follows belongs to it. */
  | {
      readonly type: 'execution';
      readonly fence: Fence;
      readonly attempt: number;
      readonly node: string;
      readonly nodeId: NodeId;
      readonly running: boolean;
      /**
       * The offset at which the following output starts, if `tail` was requested.
       * @default 0
       */
      readonly from?: number;
      /** The error code, if the execution is known to have failed. */
      readonly code?: string;
      /** The services that have their own logs; see `LogOptions.service`. */
      readonly services?: readonly string[];
      /** Set if the execution is one of the rounds in which a streaming run publishes. */
      readonly isRound?: boolean;
    }
  /** A piece of output. `next` is the offset of the next piece. Pieces never split a character. */
  | {
      readonly type: 'output';
      readonly fence: Fence;
      readonly attempt: number;
      readonly offset: number;
      readonly next: number;
      readonly bytes: Uint8Array;
      /**
       * With `timestamps`: when the output from each offset on was printed, by the clock of its
       * node. The first entry is for `offset`. Absent if the log has no timestamps.
       */
      readonly times?: readonly { readonly offset: number; readonly at: number }[];
    }
  /**
   * With `steps`: a step begins at `offset`, or ends there if `result` is set. `number` counts the
   * boundaries of an execution, so that a resuming reader can drop those that it has seen.
   */
  | ({
      readonly type: 'step';
      readonly fence: Fence;
      readonly attempt: number;
      readonly number: number;
      readonly offset: number;
      readonly at: number;
      readonly name: string;
    } & Partial<StepEnd>)
  /**
   * The rest of an execution's output is unavailable. `node`: it was lost with its node. `dropped`:
   * the execution was stopped or requeued. `silent`: the node is not responding.
   */
  | {
      readonly type: 'lost';
      readonly fence: Fence;
      readonly attempt: number;
      readonly node: string;
      readonly why: 'node' | 'dropped' | 'silent';
    }
  /**
   * Marks that the stream has caught up with the output produced so far. Sent once per execution.
   */
  | { readonly type: 'idle' }
  /** The stream has ended. `final` is true if the module has finished. */
  | { readonly type: 'end'; readonly phase: ModulePhaseShown; readonly final: boolean };

/** Options for reading a module's log. */
export interface LogOptions {
  /**
   * Whether `output` events have `times`.
   * @default false
   */
  readonly timestamps?: boolean;
  /**
   * Whether to emit `step` events.
   * @default false
   */
  readonly steps?: boolean;
  /**
   * Reads the log of this service of the module.
   * @default the module's own log
   */
  readonly service?: string;
  /**
   * Whether to keep streaming output until the module finishes.
   * @default false
   */
  readonly follow?: boolean;
  /**
   * Returns only the output of this attempt.
   * @default all retained attempts
   */
  readonly attempt?: number;
  /**
   * The position to resume from.
   * @default the beginning
   */
  readonly after?: LogPosition;
  /**
   * The position to stop at, exclusive. Cannot be combined with `follow`.
   * @default the end
   */
  readonly before?: LogPosition;
  /**
   * Returns only this many lines from the end of the existing output, up to 1 MiB.
   * @default all
   */
  readonly tail?: number;
  /**
   * Whether `tail` returns all its lines, even if they exceed 1 MiB.
   * @default false
   */
  readonly wholeTail?: boolean;
  readonly signal?: AbortSignal;
}
