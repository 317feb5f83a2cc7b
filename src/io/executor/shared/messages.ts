/**
 * The heads of the messages between the node and its supervisor. lines.ts describes the framing.
 *
 *     node → supervisor   init, files, start, driver, cancel, deadline, stop
 *     supervisor → node   ready, note, log, kept, taken, cached, progress, checkpoint, absent, end
 */
import type { FileMarks, ModuleAction, OutputSpec } from '../../../core/cell/spec/types.ts';
import type { ErrorCode } from '../../../errors.ts';
import type { KeyedCache } from '../../../records/module.ts';

export type CancelMode = 'grace' | 'now';

export interface InitHead {
  /**
   * Identifies the data directory. Processes whose mark starts with it belong to this node, even if
   * an earlier start created them.
   */
  readonly scope: string;
  /** Identifies this start of the supervisor. */
  readonly boot: string;
  readonly workDir: string;
  /** The base environment of modules, to which their own variables are added. */
  readonly env: Readonly<Record<string, string>>;
  readonly pooledMax: number;
  readonly launchersMax: number;
  /** The grace period of modules that do not set one. */
  readonly graceMs: number;
  /** The soft limit on open files for commands, or 0 to leave it unchanged. */
  readonly openFiles: number;
}

/** The environment variable that holds the path of a `foreach` item that is a file. */
export const ITEM_PATH_VARIABLE = 'SKEIN_ITEM_PATH';

/** The environment variable that holds the path of the checkpoint directory. */
export const CHECKPOINT_VARIABLE = 'SKEIN_CHECKPOINT_DIR';

/** The fields of a `start` message that all drivers share. Each driver adds its own, and defines the body. */
export interface JobHead {
  readonly driver: ModuleAction['type'];
  readonly timeoutMs: number;
  /**
   * The module's grace period.
   * @default `InitHead.graceMs`
   */
  readonly graceMs?: number;
  readonly exclusive: boolean;
  readonly effectful: boolean;
  readonly inputs: readonly PlacedInput[];
  readonly outputs: readonly OutputSpec[];
  /** Whether outputs are also collected when the module fails. */
  readonly outputsOnFailure?: boolean;
  readonly checkpoint?: CheckpointHead;
  readonly caches?: readonly CacheHead[];
}

/** An execution's checkpoint directory, and the files to restore into it. */
export interface CheckpointHead {
  /** The path relative to the working directory, with `/` as separator. */
  readonly folder: string;
  readonly everyMs: number;
  readonly files: PlacedInput['files'];
}

/**
 * A dependency cache: files in the working directory that are restored from earlier runs and saved
 * for later ones.
 */
export interface CacheHead {
  readonly paths: readonly string[];
  /** The absolute path of the archive to unpack first, or '' if none was found. */
  readonly archive: string;
  readonly hit: boolean;
  readonly keep?: KeyedCache['when'];
}

/**
 * Head of `cached`, which precedes `end`. It carries a packed cache, which the node then owns, or
 * an error.
 */
export interface CachedHead {
  /** The cache's index in `JobHead.caches`. */
  readonly cache: number;
  /** The absolute path of the archive, or '' if there is a `problem`. */
  readonly archive: string;
  readonly problem: string;
}

/**
 * Head of `checkpoint`. It carries the copied files, which the node then owns, or the reason
 * copying failed.
 */
export interface CheckpointTaken {
  readonly files: readonly StagedFile[];
  readonly problem?: string;
}

/** A file, directory or symlink to create for an execution. */
export interface PlacedFile {
  readonly path: string;
  /** The absolute path of the local blob, or '' for a directory. */
  readonly source: string;
  readonly executable: boolean;
  readonly marks?: FileMarks;
  /** If the entry is a symlink, the path of its target within the same input. */
  readonly link?: string;
}

/** One input of an execution, with the local blobs of its files. */
export interface PlacedInput {
  readonly variable: string;
  readonly single: boolean;
  readonly files: readonly PlacedFile[];
}

/**
 * Head of `files`, which precedes `start` if an execution has many files. It appends to one of the
 * execution's file lists.
 */
export interface FilesHead {
  /** The index of an input. The index after the last input means the checkpoint. */
  readonly list: number;
  readonly files: PlacedInput['files'];
}

/** An output file that has been moved to a staging directory, where nothing changes it any more. */
export interface StagedFile {
  readonly output: string;
  /** The path in the artifact: relative to the working directory, with `/` as separator. */
  readonly path: string;
  /** The absolute path of the staged file, or '' for a directory. */
  readonly taken: string;
  readonly executable: boolean;
  readonly marks: FileMarks;
  /** If the entry is a symlink, the path of its target within the same output. */
  readonly link?: string;
}

/** Head of `driver`: a message from a driver's runner to its job factory. */
export interface DriverHead {
  readonly driver: ModuleAction['type'];
  readonly message: object;
}

export interface CancelHead {
  readonly mode: CancelMode;
  readonly code: ErrorCode;
}

export interface DeadlineHead {
  /** The time from `sentAtMs` to the fence deadline. */
  readonly remainingMs: number;
  /**
   * The send time on the system's monotonic clock, so that the receiver can subtract the time that
   * the message was unread.
   */
  readonly sentAtMs: number;
}

/**
 * Head of `end`, whose body holds the output values. User code in a pooled process can write it, so
 * the node checks every field.
 */
export interface EndHead {
  /** The error code, or '' on success. */
  readonly code: ErrorCode | '';
  readonly message: string;
  readonly exitCode: number | null;
  readonly durationMs: number;
  /** The end of the log. A pooled process omits it, because it has already sent its output. */
  readonly tail?: string;
  /** The peak memory use of the execution's processes in bytes, if known. */
  readonly memory?: number;
}

/**
 * Head of `taken`, which precedes `end` and lists output files. Long lists are split, because
 * parsing 100,000 files at once would stall the node.
 */
export interface TakenHead {
  readonly files: readonly StagedFile[];
}

export interface NoteHead {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly event: string;
  readonly message: string;
}

/**
 * Returns the system's monotonic clock in milliseconds. All processes share it until the next
 * reboot.
 */
export function systemMonotonicMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}

/** The environment variable that marks every process of a module. Its value is `scope/boot-id`. */
export const MARKER_VARIABLE = 'SKEIN_EXECUTION';
