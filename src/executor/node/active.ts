/** The node's record of one execution in progress. */
import type { FilesRef, Outcome } from '../../core/cell/spec/types.ts';
import type {
  Execution,
  Progress,
  StreamedCallbacks,
  WaitingResult,
} from '../../ports/executor.ts';
import type { ErrorCode } from '../../errors.ts';
import type { Clock } from '../../ports/clock.ts';
import { ERROR_MESSAGE_BYTES_MAX } from '../shared/limits.ts';
import type { CachedHead, CancelHead, StagedFile } from '../shared/messages.ts';
import type { KeptLog, LiveLog } from '../process/output-log.ts';
import type { Times } from './outcome.ts';
import type { ServiceLogs } from './service-logs.ts';
import type { Handle, JobRequest } from '../drivers/driver.ts';
import type { SecretMask } from '../shared/secret-mask.ts';
import { clipText } from '../shared/tail.ts';
import type { ResolvedOutput } from '../shared/computed-outputs.ts';

/** The place of an execution that was added to a `CallStream`. */
export interface Streamed extends Pick<StreamedCallbacks, 'begun' | 'returned'> {
  /** See `JobHead.stream`. */
  readonly stream: number;
}

export interface ActiveExecution {
  readonly id: number;
  readonly execution: Execution;
  /** The outputs with their expressions evaluated, once the execution has begun. */
  outputs?: readonly ResolvedOutput[];
  readonly mask: () => SecretMask | undefined;
  readonly done: (outcome: Outcome) => void;
  /**
   * A note for the user about the values or files that the module reads, such as a dependency's
   * lost artifacts. It is '' if there is none.
   */
  remark: string;
  /** The index of the finished log, if it is short enough to be part of the result. */
  logIndex?: string;
  readonly checkpointed: ((checkpoint: FilesRef) => void) | undefined;
  /** See `Executor.start`. */
  readonly exited: ((waiting?: WaitingResult) => void) | undefined;
  readonly streamed: Streamed | undefined;
  /** When the result began to wait for a stop signal, if it does. */
  waitingSince?: number;
  readonly startedWall: number;
  readonly startedAt: number;
  /**
   * Controls the execution. It is set once the execution has started, or has been postponed until a
   * dead supervisor's processes are killed.
   */
  handle: Handle | undefined;
  /** The driver's request, if the execution runs in the supervisor. */
  request: JobRequest | undefined;
  /**
   * Set while the execution's file lists are being sent to the supervisor. If the execution is
   * cancelled meanwhile, `stop` holds the cancellation until the `start` message has been sent.
   */
  sendingFiles: { stop: CancelHead | '' } | undefined;
  /** The location of the running execution's log. It is undefined until the log has a file. */
  live: LiveLog | undefined;
  /** The progress that the execution last reported. */
  progress: Progress | undefined;
  /** The finished log file, which still has to be stored as a blob. */
  kept: KeptLog | undefined;
  /** The logs of the execution's services, once the supervisor has reported one. */
  services?: ServiceLogs;
  /** The module's summary, which still has to be stored as a blob. */
  summary?: string;
  /** The output files that the supervisor has reported so far. */
  readonly taken: StagedFile[];
  /** The cache archives and cache errors that the supervisor has reported. */
  readonly cached: CachedHead[];
  /**
   * What the node is storing as blobs after the execution has exited: 'files' for its artifacts, or
   * 'output' for only its log. The value is '' until storing begins.
   */
  recording: 'files' | 'output' | '';
  /** Resolves when the checkpoints that have arrived so far are stored. */
  checkpointing: Promise<void> | undefined;
}

/**
 * Merges two cancellations as the supervisor does: the first code is kept, and `now` overrides
 * `grace`.
 */
export function mergeCancels(before: CancelHead | '', word: CancelHead): CancelHead {
  return before === ''
    ? word
    : { code: before.code, mode: word.mode === 'now' ? 'now' : before.mode };
}

/** Returns the execution's start time and its duration so far, without `waitedMs`. */
export function timesOf(
  { startedWall, startedAt }: ActiveExecution,
  clock: Clock,
  waitedMs = 0,
): Times {
  return { startedAt: startedWall, durationMs: Math.round(clock.now() - startedAt - waitedMs) };
}

/** Returns the outcome of an execution that was refused or stopped without a result of its own. */
export function failedOutcome(
  active: ActiveExecution,
  code: ErrorCode,
  message: string,
  clock: Clock,
): Outcome {
  return {
    ok: false,
    values: {},
    error: { code, message: clipText(message, ERROR_MESSAGE_BYTES_MAX) },
    exitCode: null,
    tail: '',
    ...timesOf(active, clock),
  };
}
