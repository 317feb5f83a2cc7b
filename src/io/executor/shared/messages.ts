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
  /** Belongs to one data directory: processes that carry it are this node's, also those of an earlier process. */
  readonly scope: string;
  /** Belongs to this start of the supervisor. */
  readonly boot: string;
  readonly workDir: string;
  /** Environment of modules before their own is added. */
  readonly env: Readonly<Record<string, string>>;
  readonly pooledMax: number;
  readonly launchersMax: number;
  /** Of modules that say none. */
  readonly graceMs: number;
  /** Soft limit of open files for commands; 0 = as it is. */
  readonly openFiles: number;
}

/** Tells where the file is that an item of a `foreach` is. */
export const ITEM_PATH_VARIABLE = 'SKEIN_ITEM_PATH';

/** The environment variable that holds the path of the checkpoint directory. */
export const CHECKPOINT_VARIABLE = 'SKEIN_CHECKPOINT_DIR';

/** The fields of a `start` message that all drivers share. Each driver adds its own, and defines the body. */
export interface JobHead {
  readonly driver: ModuleAction['type'];
  readonly timeoutMs: number;
  /** @default that of `init` */
  readonly graceMs?: number;
  readonly exclusive: boolean;
  readonly effectful: boolean;
  readonly inputs: readonly PlacedInput[];
  readonly outputs: readonly OutputSpec[];
  /** Also of a failure. */
  readonly outputsOnFailure?: boolean;
  readonly checkpoint?: CheckpointHead;
  readonly caches?: readonly CacheHead[];
}

/** The checkpoint folder of an execution, and what is put there first. */
export interface CheckpointHead {
  /** Below the work folder, with `/`. */
  readonly folder: string;
  readonly everyMs: number;
  readonly files: PlacedInput['files'];
}

/** Files of the work folder that earlier executions have left, and that later ones are to find. */
export interface CacheHead {
  readonly paths: readonly string[];
  /** What is unpacked first, absolute; '' = nothing. */
  readonly archive: string;
  readonly hit: boolean;
  readonly keep?: KeyedCache['when'];
}

/** `cached`, before `end`: files that were packed and belong to whoever reads this, or why not. */
export interface CachedHead {
  /** Position in `caches`. */
  readonly cache: number;
  /** '' = there is none. */
  readonly archive: string;
  readonly problem: string;
}

/** `checkpoint`: copies that belong to whoever reads this; none when they could not be made, and why. */
export interface CheckpointTaken {
  readonly files: readonly TakenFile[];
  readonly problem?: string;
}

/** A file that is put into place, a folder, or a link to one of both. */
export interface PlacedFile {
  readonly path: string;
  /** The blob on this disk, absolute; '' for a folder. */
  readonly source: string;
  readonly executable: boolean;
  readonly marks?: FileMarks;
  /** Path of what a symbolic link leads to, in the same place. */
  readonly link?: string;
}

/** Where the files of an input come from. */
export interface PlacedInput {
  readonly variable: string;
  readonly single: boolean;
  readonly files: readonly PlacedFile[];
}

/** `files`, before `run` or `call` of the same id when there are many: they go to the end of one of its lists. */
export interface FilesHead {
  /** An input by its position, or the checkpoint behind the last of them. */
  readonly list: number;
  readonly files: PlacedInput['files'];
}

/** A file that a module left, moved to where nobody changes it any more. */
export interface TakenFile {
  readonly output: string;
  /** As the tree names it: relative to the work folder, with `/`. */
  readonly path: string;
  /** Where it is now, absolute; '' for a folder. */
  readonly taken: string;
  readonly executable: boolean;
  readonly marks: FileMarks;
  /** It is a symbolic link to this path, which is in the same output. */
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
  /** From `sentAtMs`. */
  readonly remainingMs: number;
  /** The system's monotonic clock in this process: subtracts the time that the message lay unread. */
  readonly sentAtMs: number;
}

/** `end`: body = output values. From a host it is data of code that is not ours: the node checks every field. */
export interface EndHead {
  /** '' = succeeded. */
  readonly code: ErrorCode | '';
  readonly message: string;
  readonly exitCode: number | null;
  readonly durationMs: number;
  /** Not from a host: what it printed came before. */
  readonly tail?: string;
  /** Most memory that its processes had at one time, bytes; absent when that is not known. */
  readonly memory?: number;
}

/** `taken`, before `end`, as often as it takes: files of its outputs. One message with 100,000 would hold the node up while it is read. */
export interface TakenHead {
  readonly files: readonly TakenFile[];
}

export interface NoteHead {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly event: string;
  readonly message: string;
}

/** Milliseconds of the system's monotonic clock, which all processes of one boot of the machine share. */
export function systemMonotonicMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}

/** Environment variable that marks every process of a module: `scope/boot-id`. */
export const MARKER_VARIABLE = 'SKEIN_EXECUTION';
