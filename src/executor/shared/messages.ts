/**
 * The header types of the messages between the node and its supervisor. lines.ts describes the
 * framing.
 *
 *     node → supervisor   init, files, start, driver, cancel, deadline, prune, free-gpus,
 *                         await-idle, retire, stop, reply, close-stream
 *     supervisor → node   ready, note, log, kept, index, taken, cached, progress, checkpoint,
 *                         service, summary, absent, exited, end, gpus-freed, idle, request,
 *                         begun, returned
 */
import type { PackageEnvironment } from '../../ports/packages.ts';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import type { ErrorCode } from '../../errors.ts';
import type { SecretValue } from '../../ports/executor.ts';
import type { GpuDevice } from '../../records/gpus.ts';
import type { InvocationSpec } from '../../records/invocation.ts';
import type { KeyedCache } from '../../records/module.ts';
import type { Confinement, ModuleUser } from './confinement.ts';
import type { ResolvedOutput } from './computed-outputs.ts';
import type { FixedPathSupport } from './fixed-path.ts';
import type { NodeAction } from '../../records/actions.ts';

export type CancelMode = 'grace' | 'now';

export interface InitHead {
  /**
   * Identifies the node's data directory. A process whose SKEIN_EXECUTION value starts with this
   * string belongs to this node, even if it was started before the node restarted.
   */
  readonly scope: string;
  /** Identifies this start of the supervisor. */
  readonly boot: string;
  readonly workDir: string;
  /** The base environment of modules, to which their own variables are added. */
  readonly env: Readonly<Record<string, string>>;
  readonly pooledMax: number;
  /** See `ExecutorInit.maxPooledWithFreeMemory`. */
  readonly pooledWithFreeMemoryMax?: number | undefined;
  readonly launchersMax: number;
  /** The grace period of modules that do not set one. */
  readonly graceMs: number;
  /** The soft limit on open files for commands, or 0 to leave it unchanged. */
  readonly openFiles: number;
  /** The value of `--module-nice`. Without it, modules have the node's priority. */
  readonly nice?: number | undefined;
  readonly cgroups?: CgroupTree | undefined;
  /** See `Confinement`. */
  readonly enforcesLimits?: boolean | undefined;
  readonly user?: ModuleUser | undefined;
  readonly consent?: Pick<Confinement, 'allowedOptions' | 'allowedVolumes'> | undefined;
}

/** The cgroup that holds the groups of a node's executions. */
export interface CgroupTree {
  readonly directory: string;
  /** Those of `memory`, `cpu` and `pids` that were delegated. */
  readonly controllers: readonly string[];
  /** Whether the kernel counts peak memory. */
  readonly hasPeak: boolean;
  /** The bytes and the processes that all modules may use together, if limits are enforced. */
  readonly total: { readonly memory: number; readonly processes: number };
}

/** The environment variable that holds the path of a `foreach` item that is a file. */
export const ITEM_PATH_VARIABLE = 'SKEIN_ITEM_PATH';

/** The environment variable that holds the path of the checkpoint directory. */
export const CHECKPOINT_VARIABLE = 'SKEIN_CHECKPOINT_DIR';

/** The fields of a `start` message that all drivers share. Each driver adds its own, and defines the body. */
export interface JobHead {
  readonly driver: NodeAction['type'];
  readonly timeoutMs: number;
  /** See `Execution.wholeTimeoutMs`. */
  readonly wholeTimeoutMs?: number | undefined;
  /**
   * The module's grace period.
   * @default `InitHead.graceMs`
   */
  readonly graceMs?: number;
  readonly exclusive: boolean;
  readonly effectful: boolean;
  /** See `Execution.streams`. */
  readonly streams?: boolean;
  /** The reserved CPU slots. It is set only if limits are enforced. */
  readonly cpu?: number;
  /** The reserved bytes, or 0 for none. It is set only if limits are enforced. */
  readonly memory?: number;
  readonly inputs: readonly PlacedInput[];
  /** The roots of the shares that have some of the inputs. */
  readonly shareRoots?: readonly string[];
  readonly outputs: readonly ResolvedOutput[];
  /** Whether outputs are also collected when the module fails. */
  readonly outputsOnFailure?: boolean;
  /** The name under which the working directory is kept if the module fails. */
  readonly keepAs?: string;
  readonly environment?: PackageEnvironment;
  readonly secrets?: readonly SecretValue[];
  /** Whether the module's expressions read `paths`, so that its directories must exist. */
  readonly readsPaths?: boolean;
  /**
   * See `Execution.gpus`; `gpus.ts` turns it into variables and container options. A process keeps
   * its devices until it exits, so one that was given any must not outlive the job, except with
   * `CallHead.keepsGpus`.
   */
  readonly gpus?: readonly GpuDevice[];
  readonly checkpoint?: CheckpointHead;
  readonly caches?: readonly CacheHead[];
  readonly program?: ProgramHead;
  /** It is set if the module has `fixed-path`. */
  readonly fixedPath?: FixedPathSupport;
  /**
   * Set for a call that was added to a `CallStream`. It is the job ID of the stream's first call. The
   * supervisor sends `begun` or `returned` for such a job.
   */
  readonly stream?: number;
}

/** Whether the execution's directory appears at the fixed path. */
export function hasFixedPath({ fixedPath }: Pick<JobHead, 'fixedPath'>): boolean {
  return fixedPath !== undefined && 'kind' in fixedPath;
}

/** The invocation of a `skein exec` module (`records/invocation.ts`), resolved for one item. */
export interface ProgramHead extends Omit<
  InvocationSpec,
  'words' | 'env' | 'isNumbered' | 'shareResults'
> {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The path of the item's file in the working directory, or '' if there is none. */
  readonly itemPath: string;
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
  /** The archive's CID, or ''. */
  readonly cid: string;
  /** Other archives of the same cache, which were built at other paths. */
  readonly alternatives?: readonly Pick<CacheHead, 'archive' | 'cid'>[];
  readonly hit: boolean;
  readonly keep?: KeyedCache['when'];
}

/**
 * The header of the `cached` message, which precedes `end`. It reports either an error or a packed
 * cache archive. The node takes ownership of the archive.
 */
export interface CachedHead {
  /** The cache's index in `JobHead.caches`. */
  readonly cache: number;
  /** The absolute path of the archive, or '' if there is a `problem`. */
  readonly archive: string;
  readonly problem: string;
  /** Whether the archive stands in for one with the same key that this execution could not use. */
  readonly isSubstitute?: boolean;
  /** Whether the archive works only at the stable path of this execution. */
  readonly isBound?: boolean;
}

/**
 * The header of the `checkpoint` message. It reports either the copied files or the reason copying
 * failed. The node takes ownership of the files.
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
  /** Set if `source` is a file on a share instead, which is linked and never opened. */
  readonly isOnShare?: true;
  readonly executable: boolean;
  readonly marks?: FileMarks;
  /** If the entry is a symlink, the path of its target within the same input. */
  readonly link?: string;
}

/** One input of an execution, with the local blobs of its files. */
export interface PlacedInput {
  readonly variable: string;
  readonly single: boolean;
  /** See `ExecutionInput.realPath`. */
  readonly realPath?: string;
  readonly files: readonly PlacedFile[];
  /** The ID of the list in `RecentSources`. If the supervisor has the list, no files are sent. */
  readonly recent?: number;
}

/**
 * The header of the `files` message. If an execution has many files, its file lists are sent in
 * several such messages before `start`.
 */
export interface FilesHead {
  /**
   * The list to append to, as an index into `JobHead.inputs`. The value `inputs.length` means the
   * checkpoint's file list.
   */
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
  /** If the file is an unchanged copy of a blob, that blob's `PlacedFile.source` and size. */
  readonly origin?: { readonly source: string; readonly size: number };
}

/**
 * The header of the `driver` message, which a driver's `Runner` in the node sends to its
 * `JobFactory` in the supervisor.
 */
export interface DriverHead {
  readonly driver: NodeAction['type'];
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
   * When the message was sent, on the system's monotonic clock. The supervisor uses it to subtract
   * the delivery delay from `remainingMs`.
   */
  readonly sentAtMs: number;
}

/**
 * The header of the `end` message, whose body holds the output values. User code in a pooled
 * process can forge this message, so the node checks every field.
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
  /** Set if `memory` is the kernel's count for all of the execution's processes, and not a sample. */
  readonly memoryExact?: true;
  /** The CPU time of the execution's processes in milliseconds, if known. */
  readonly cpuMs?: number;
  /** The name of the step that failed, if the module has steps. */
  readonly step?: string;
  /** The path to which the working directory of a failed module was moved. */
  readonly keptDirectory?: string;
  /** What the process of a function has read from watched contexts so far (`CONTEXT_BITS`). */
  readonly read?: number;
  /** The warnings for the note of a successful function. */
  readonly warning?: string;
  /** See `Outcome.isFinal`. */
  readonly isFinal?: true;
  /** Set if the error is a `RetryLater`, which says nothing against the process. */
  readonly isPostponed?: true;
  /** See `Outcome.packages`. */
  readonly packages?: string;
}

/**
 * The header of the `taken` message, which precedes `end` and lists output files. Long lists are
 * split over several messages, because parsing 100,000 files in one go would stall the node.
 */
export interface TakenHead {
  readonly files: readonly StagedFile[];
}

/** The header of the `service` message, which reports one fact about a service. It precedes `end`. */
export interface ServiceHead {
  readonly name: string;
  /** The location of its log, once the log has a file. */
  readonly live?: { readonly path: string; readonly firstSegment: number };
  /** Its finished log: a file that the node takes over, or its text if that is short. */
  readonly ended?:
    | {
        readonly path: string;
        readonly cut: number;
        readonly cutAt: number;
        readonly indexPath?: string;
      }
    | { readonly text: string };
  /** The index of the finished log, unless it is empty or has its own file. */
  readonly index?: string;
  /** A note to add to the module's result. */
  readonly remark?: string;
}

/** The header of the `remark` message. It precedes `end`. */
export interface RemarkHead {
  /** A note to add to the module's result. */
  readonly remark: string;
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

/**
 * The environment variable that marks every process of a module. Its value, called the mark, is
 * `<scope>/<boot>-<job ID>`; see `InitHead`.
 */
export const MARKER_VARIABLE = 'SKEIN_EXECUTION';

/** The header of the `summary` message, which precedes `end` if a module wrote a summary. */
export interface SummaryHead {
  /** Markdown in which secrets are masked. */
  readonly text: string;
}

/** Head of the `exited` message. */
export interface ExitedHead {
  readonly hasSucceeded: boolean;
}
