/** One execution, as the node's side of the executor knows it. */
import type { FilesRef, Outcome } from '../../../core/cell/spec/types.ts';
import type { Execution, Progress } from '../../../ports/executor.ts';
import type { ErrorCode } from '../../../errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import { ERROR_MESSAGE_BYTES_MAX } from '../shared/limits.ts';
import type { CachedHead, CancelHead, TakenFile } from '../shared/messages.ts';
import type { KeptLog, LiveLog } from '../process/output-log.ts';
import type { Times } from './outcome.ts';
import type { Handle, JobRequest } from '../drivers/driver.ts';
import { clipText } from '../shared/tail.ts';

export interface Active {
  readonly id: number;
  readonly execution: Execution;
  readonly done: (outcome: Outcome) => void;
  /** What people should know of the values that it reads, or ''. */
  remark: string;
  readonly checkpointed: ((checkpoint: FilesRef) => void) | undefined;
  readonly startedWall: number;
  readonly startedAt: number;
  /** Controls the execution. It is set once the execution has started or has been parked. */
  handle: Handle | undefined;
  /** The driver's request, if the execution runs in the supervisor. */
  request: JobRequest | undefined;
  /** While its files are being told to the supervisor: how to stop it when that is over; '' = not at all. */
  telling: { stop: CancelHead | '' } | undefined;
  /** Where to read what it prints, when there is a file. */
  live: LiveLog | undefined;
  /** What it said last of how far it is. */
  progress: Progress | undefined;
  /** Its whole output, to be taken. */
  kept: KeptLog | undefined;
  /** Files of its outputs, as far as they were told. */
  readonly taken: TakenFile[];
  /** What later runs are to find of it. */
  readonly cached: CachedHead[];
  /** It has ended, and becomes blobs: the files that it left, or only what it printed, when it left none. '' = not yet. */
  recording: 'files' | 'output' | '';
  /** A checkpoint of it is becoming blobs. */
  checkpointing: boolean;
}

/** As the supervisor takes several words: the first code counts, and "now" whenever it comes. */
export function joinedStop(before: CancelHead | '', word: CancelHead): CancelHead {
  return before === ''
    ? word
    : { code: before.code, mode: word.mode === 'now' ? 'now' : before.mode };
}

/** When it began, and how long it has taken until now. */
export function timesOf({ startedWall, startedAt }: Active, clock: Clock): Times {
  return { startedAt: startedWall, durationMs: Math.round(clock.now() - startedAt) };
}

/** What is recorded of one that did not come to its own end. */
export function failedOutcome(
  active: Active,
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
