/**
 * The port that runs modules. The real executor starts processes through a supervisor, and the
 * simulated one derives outcomes from the seed.
 */
import type { LeftoverAction, SavedResult } from '../core/cell/spec/shares/result-identity.ts';
import type { NeedEnd } from '../core/cell/state/dependency-results.ts';
import type { Cid, Fence, RunId, RunNumber } from '../core/lib/ids.ts';
import type {
  BlobFile,
  BlobFolder,
  FilesRef,
  GpuDevice,
  Json,
  KeyedCache,
  ModuleSpec,
  Outcome,
} from '../core/cell/spec/types.ts';
import type { PackageEnvironment } from './packages.ts';
import type { SharePath } from '../core/cell/spec/shares/share-path.ts';
import type { OutputValues } from '../core/lib/values/output-values.ts';
import type { OutputTypes } from '../core/lib/value-types.ts';
import type { ColumnTypes } from '../core/cell/spec/lists/written-columns.ts';

/**
 * Everything that an executor needs to run a module once. All input files are already on this node.
 */
export interface Execution {
  readonly runId: RunId;
  readonly run: RunNumber;
  readonly runName: string;
  /** Identifies who started the run. Functions share a process only if this is equal. */
  readonly submitter?: string;
  /** Names the runs of a trigger that have dependency caches of their own (`trustScopeOf`). */
  readonly trustedTrigger?: string;
  /** The refs whose dependency caches it may restore, in order. It saves under the first. */
  readonly cacheRefs?: readonly string[];
  /** Set for the commit of a fork, which saves no dependency caches. */
  readonly isFork?: boolean;
  /** By name, why the module must not read one of its secrets. */
  readonly deniedSecrets?: Readonly<Record<string, string>>;
  /** Position of the module in its run. */
  readonly module: number;
  readonly spec: ModuleSpec;
  readonly fence: Fence;
  /**
   * The module's generation. It starts at 1 and increases each time the module has to run again
   * because its artifacts were lost.
   */
  readonly generation: number;
  /** The attempt number, starting at 1. Executions lost to a node failure are not counted. */
  readonly attempt: number;
  /**
   * Memory reserved for the execution, in bytes.
   * @default none requested
   */
  readonly memory?: number;
  /**
   * The CPU slots reserved for the execution, which may differ between the items of a module.
   * @default those of `spec`
   */
  readonly cpu?: number;
  /**
   * The devices that only this execution may use. An empty list hides all devices.
   * @default the execution sees the same devices as the node
   */
  readonly gpus?: readonly GpuDevice[];
  readonly params: Readonly<Record<string, Json>>;
  readonly env: Readonly<Record<string, string>>;
  /** The outputs whose files become items. */
  readonly itemOutputs?: readonly string[];
  /** Whether to keep the working directory if the module fails. */
  readonly keepFailed?: boolean;
  /** Whether the run streams, so that the node's disk is expected to be nearly full. */
  readonly streams?: boolean;
  /**
   * Called before the outcome is reported, if the working disk was full while the module ran. The
   * new files of such a success cannot be trusted.
   */
  readonly onFullDisk?: (report: FullDiskReport) => void;
  /** Says how the node's disk was full while the module ran, or returns ''. The worker sets it. */
  readonly whyDiskFull?: (outcome: Outcome) => string;
  /** Whether the run replaces cached results, so that no process of an earlier run may serve it. */
  readonly replacesResults?: boolean;
  /** For an item of `skein exec` on a share: whether it is certain that no node has run it yet. */
  readonly isStillFirst?: () => boolean;
  /** For `cache: strict`: the parameters that `params` omits, and whether to hide `item.index`. */
  readonly withheld?: { readonly params: readonly string[]; readonly index: boolean };
  /** The parameters of a cached function whose reads its runner reports. */
  readonly watchedParams?: readonly string[];
  /** If the installed packages have one of these digests, a cached result is reused instead. */
  readonly reusablePackages?: readonly string[];
  /** The trigger that started the run, and the nominal time in Unix milliseconds. */
  readonly trigger?: { readonly name: string; readonly kind: string; readonly time: number };
  /**
   * The secrets that the module names. All values are masked in what it reports. If a name occurs
   * twice, the first entry is the current value and the other is a conflicting version.
   */
  readonly secrets?: readonly SecretValue[];
  /**
   * The local reference of each image of the module and its services, by the name that results from
   * evaluating `image`.
   * @default the names themselves
   */
  readonly images?: Readonly<Record<string, string>>;
  /** The installed environment of the module's `packages`. */
  readonly environment?: PackageEnvironment;
  /** The module's timeout, for messages, if `spec` has only what fetching has left of it. */
  readonly wholeTimeoutMs?: number;
  /** The output values of each dependency, by module name. */
  readonly needs: Readonly<Record<string, OutputValues>>;
  /** The dependencies with `foreach`. Without items, they have no outputs although they succeed. */
  readonly listNeeds?: readonly string[];
  /** The declared columns, if the item is a row of a table that a module wrote. */
  readonly writtenColumns?: ColumnTypes;
  /**
   * The result of each dependency, by module name.
   * @default all succeeded
   */
  readonly needEnds?: Readonly<Record<string, NeedEnd>>;
  /**
   * Set for a Python function that gets and returns values with their types
   * (`core/lib/value-types.ts`). `needs` has those of each dependency's outputs.
   */
  readonly types?: {
    readonly params: Json;
    readonly item: Json;
    readonly needs: Readonly<Record<string, OutputTypes>>;
  };
  /** Names a whole float that a Python function gets as an integer, because it has no `types`. */
  readonly untyped?: string;
  /** If the module has `foreach`, the item that this execution processes. */
  readonly item?: ExecutionItem;
  /** The input files, each with the environment variable that gives the command their path. */
  readonly inputs: readonly ExecutionInput[];
  /** Set for a publisher. */
  readonly publication?: Publication;
  /** Set if some of the files are on shares. */
  readonly shares?: {
    /** The directories at which this node has those shares. */
    readonly roots: readonly string[];
    /** Identifies the state of those files, apart from the item's. */
    readonly version: string;
  };
  /**
   * The parts of the working directory to restore from and save to caches.
   * @default none
   */
  readonly caches?: readonly ExecutionCache[];
  /** Files of the checkpoint saved by an earlier execution, or empty if there is none. */
  readonly checkpoint: readonly BlobFile[];
  /**
   * Directories of the checkpoint.
   * @default the parent directories of its files
   */
  readonly checkpointFolders?: readonly BlobFolder[];
  /**
   * A key that is the same for every execution of this module with these inputs. Use it to
   * deduplicate external side effects.
   */
  readonly idempotencyKey: string;
  /**
   * Looks up bundled code by name. Returns the source text or the blob that contains it, or
   * undefined if the run has no such bundle.
   */
  readonly bundle: (name: string) => string | FilesRef | undefined;
}

export interface FullDiskReport {
  readonly why: string;
  /** The space that the execution had taken, including the copies of its inputs. */
  readonly usedBytes: number;
}

/** The input of a publisher. Its files are named by their position in `Publication.files`. */
export const PUBLISHED_VARIABLE = 'SKEIN_PUBLISHED';

/** Replaces that variable in a round. Its files may be hard links to the blobs, without their modes. */
export const ROUND_VARIABLE = 'SKEIN_ROUND';

/** What a publisher writes. The paths of directories and files are below `root`. */
export interface Publication {
  readonly destination: SharePath;
  /** The directory at which this node has the share. */
  readonly root: string;
  /** All directories, each after its parent. */
  readonly directories: readonly string[];
  readonly files: readonly string[];
  /** The number of other files, which the share already has. */
  readonly intact: number;
  /** The paths of those files. */
  readonly intactFiles?: readonly string[];
  /** Without it, files are replaced whichever run has published them. */
  readonly run?: PublishingRun;
  /** All files, by output and item. */
  readonly results?: readonly SavedResult[];
  /** @default 'warn' */
  readonly leftovers?: LeftoverAction;
  /** Set if the run streams, so that this may be only a part of its files. */
  readonly round?: PublicationRound;
}

export interface PublicationRound {
  /** Only the last round deals with leftovers. */
  readonly isLast: boolean;
  /** The content and the permissions of each of `files`. */
  readonly written: readonly { readonly cid: string; readonly mode: number }[];
  /** The files that were compared and found intact, each with its `publishedStamp` at that time. */
  readonly compared: readonly (readonly [path: string, stamp: string])[];
}

/** The output value with which a round reports that it has stopped, because the share is full. */
export const SHARE_FULL_OUTPUT = 'share-full';

/** The value in which an execution that was refused space for its inputs reports their size. */
export const INPUT_BYTES_OUTPUT = '#input-bytes';

/** The value in which an execution that was refused space for its outputs reports their size. */
export const OUTPUT_BYTES_OUTPUT = '#output-bytes';

/** The output value in which a publisher gives its `LeftoverReport` to the worker, as JSON. */
export const LEFTOVERS_OUTPUT = 'leftovers';

/** Counts the files of earlier results in a destination. */
export interface LeftoverReport {
  readonly removed: number;
  /** How many were moved to the hidden directory. */
  readonly moved: number;
  /** The number of replaced files of which a copy was kept. */
  readonly backups: number;
  readonly remaining: number;
  /** The first of the remaining files, below the destination. */
  readonly paths: readonly string[];
  /** Whether `leftovers: remove` would apply to any remaining file. */
  readonly canRemove: boolean;
}

/** What orders the runs that publish the same file. */
export interface PublishingRun {
  readonly id: string;
  /** The run's number in the current log. */
  readonly number: number;
  /** When the run was accepted, in the log's time, which never decreases. */
  readonly submittedAt: number;
}

export interface ExecutionItem {
  /** The zero-based position of the item in its list. */
  readonly index: number;
  /** The value of the item; null when the item is a file. */
  readonly value: Json;
  /**
   * A copy of `value` that keeps numbers as the user wrote them, such as 3.10 instead of 3.1.
   * Present only if there is a difference. Use it when converting the item to text
   * (`core/lib/spelled-numbers.ts`).
   */
  readonly written?: Json;
  /** The file that this item refers to, or null if the item is a value. */
  readonly file: InputFile | null;
  /** If the item is a row of a table, the input that has the file of each of its file columns. */
  readonly rowFiles?: readonly {
    readonly column: string;
    /** The position of the file's cell, if the column is a list in a group of rows. */
    readonly position?: number;
    readonly variable: string;
  }[];
}

export interface InputFile extends BlobFile {
  /** The absolute path of a file that stays on a share. It has no blob. */
  readonly realPath?: string;
}

/**
 * A dependency cache: files in the working directory that are saved under a key and restored in
 * later runs.
 */
export interface ExecutionCache {
  readonly paths: readonly string[];
  /**
   * The archive to unpack into the working directory before the module starts, or undefined on a
   * cache miss.
   */
  readonly archive: Cid | undefined;
  /** Other archives of the same cache on this node, which were built at other paths. */
  readonly alternatives?: readonly Cid[];
  /**
   * Whether the archive matched the exact key. If so, the cache is not saved again unless unpacking
   * fails.
   */
  readonly hit: boolean;
  /** When to save the cache: on success, on failure or always. Undefined if it is never saved. */
  readonly keep: KeyedCache['when'] | undefined;
  /**
   * Called once the cache has been archived and stored as a blob on this node, before the execution
   * completes.
   * @param isSubstitute Whether it stands in for `archive`, which the execution could not use.
   * @param isBound Whether it works only at the path of this execution.
   */
  readonly kept: (
    archive: { readonly cid: Cid; readonly size: number },
    isSubstitute?: boolean,
    isBound?: boolean,
  ) => void;
  /** Called if the cache could not be restored or saved. The execution continues regardless. */
  readonly failed: (why: string) => void;
}

/** The unpacked copies that an executor keeps of caches, which count towards their quota. */
export interface CacheCopies {
  /** The bytes of each copy, by the CID of its archive. */
  readonly sizes: ReadonlyMap<Cid, number>;
  /** Unlists a copy at once, and deletes its files when they are no longer in use. */
  remove(archive: Cid): void;
  /** Called when a copy has been added. */
  onChange: () => void;
}

/** One named input of a command: files that are placed together at one path. */
export interface ExecutionInput {
  /** Name of the environment variable that holds the path. */
  readonly variable: string;
  /**
   * Whether the variable holds the path of a single file instead of a directory containing all the
   * files.
   */
  readonly single: boolean;
  /** The file or directory on a share that the variable holds. `files` is then empty. */
  readonly realPath?: string;
  readonly files: readonly InputFile[];
  /**
   * Directories of the input.
   * @default the parent directories of the files
   */
  readonly folders?: readonly BlobFolder[];
}

/** The progress that an execution has reported. */
export interface Progress {
  /** The completed fraction from 0 to 1, or null if the module does not report one. */
  readonly fraction: number | null;
  readonly message: string;
  /** The name of the service that the execution is waiting for, if any. */
  readonly awaitedService?: string;
  /** Set if the message is the node's, which is still preparing the execution. */
  readonly isPreparing?: boolean;
}

export interface SecretValue {
  readonly name: string;
  readonly value: string;
}

/** A range of an execution's log output. */
export interface LogPiece {
  /**
   * The offset of this piece in the full output. It is greater than the requested offset if the
   * output in between was discarded.
   */
  readonly offset: number;
  /** The output at that offset, or empty if there is no new output yet. */
  readonly bytes: Uint8Array;
  /** The next part of the log's index, if it was requested. It covers all of `bytes`. */
  readonly index?: string;
}

export interface Executor {
  /**
   * Starts one execution. It never throws and calls `done` exactly once, even after `cancel`.
   * @param done Receives the outcome. The small artifacts of a success may not be synced yet.
   * @param kept Receives each checkpoint once it is stored on this node, before `done` is called.
   * @param exited Called before `done` if the module's processes have ended, but its files or its log
   * are still being stored. The execution then uses no more CPU slots, memory or GPUs. It is also
   * called, with `waiting`, when a result begins to wait for a stop signal that would undo it. The
   * GPUs are then still in use.
   */
  start(
    execution: Execution,
    done: (outcome: Outcome) => void,
    kept?: (checkpoint: FilesRef) => void,
    exited?: (waiting?: WaitingResult) => void,
  ): void;
  /**
   * Returns a stream that begins with this execution, a call of a JavaScript function. Returns
   * undefined if the execution is not in progress.
   */
  openStream?(fence: Fence): CallStream | undefined;
  /**
   * Announces an execution whose inputs are being fetched, so that the executor can get ready
   * meanwhile. `start` need not follow.
   */
  prepare?(execution: Execution): void;
  /**
   * Stops an execution and all its processes. Unknown fences are ignored.
   * @param mode `grace` sends SIGTERM, then SIGKILL after the grace period. `now` sends SIGKILL
   * immediately, and is used when the deadline from `setFenceDeadline` has passed.
   * @param code The error code for the outcome.
   */
  cancel(
    fence: Fence,
    mode: 'grace' | 'now',
    code:
      | 'MODULE_CANCELLED'
      | 'MODULE_TIMEOUT'
      | 'MODULE_FENCED'
      | 'NODE_STOPPING'
      | 'NODE_EXHAUSTED',
  ): void;
  /** Measures the bytes that each execution has written. Never calls back synchronously. */
  diskUse(done: (bytes: ReadonlyMap<Fence, number>) => void): void;
  /**
   * Inputs of at least this size get no working copy.
   * @default all are copied
   */
  readonly linkedBytesMin?: number;
  readonly cacheCopies?: CacheCopies;
  /** Measures the working directories that `keepFailed` has preserved. */
  keptDirectories?(done: (directories: readonly KeptDirectory[]) => void): void;
  /**
   * Sets the time (monotonic ms) until which exclusive modules may run. These are modules that are
   * `effectful` or hold limits. Unless the deadline is extended, the supervisor kills them at that
   * time, even if this process hangs.
   */
  setFenceDeadline(monotonicMs: number): void;
  /** Returns the fences of the executions that have not finished. */
  running(): Fence[];
  /**
   * Returns an execution's latest progress report, or undefined if there is none. The same object
   * is returned until a new report arrives.
   */
  progress(fence: Fence): Progress | undefined;
  /**
   * Reads the output of a running execution. Never calls back synchronously.
   * @param done Receives undefined if the execution is not on this node or has finished.
   * @param indexFrom Also reads the log's index (`core/lib/log-index.ts`), from this character on.
   * @param service Selects the log of one of the execution's services instead.
   */
  readLog(
    fence: Fence,
    offset: number,
    length: number,
    done: (piece: LogPiece | undefined) => void,
    indexFrom?: number,
    service?: string,
  ): void;
  /** Kills all remaining executions and stops the supervisor. */
  stop(done: () => void): void;
}

/**
 * Calls of JavaScript functions that use one slot in turn. The executor closes the stream itself when
 * one of them fails, is slow or is cancelled.
 */
export interface CallStream {
  /** Adds a call that begins once the earlier ones have exited. It never calls back synchronously. */
  add(execution: Execution, callbacks: StreamedCallbacks): void;
  /** Returns the calls that have not begun, and any that are added later. */
  close(): void;
}

/** Exactly one of `returned` and `done` is called. */
export interface StreamedCallbacks {
  /** Called when the call has begun, and its timeout with it. */
  readonly begun: () => void;
  /** Called if the call has not begun, and never will. Its fence may be used again. */
  readonly returned: () => void;
  /** See `Executor.start`. A call that is refused or lost may end without `begun`. */
  readonly done: (outcome: Outcome) => void;
  readonly exited?: ((waiting?: WaitingResult) => void) | undefined;
}

export interface KeptDirectory {
  /** The absolute path of the directory that contains all kept directories of the node. */
  readonly parent: string;
  readonly runId: string;
  readonly bytes: number;
  /** The time until the directory is deleted because of its age. */
  readonly leftMs: number;
}

/** How a module has ended, while its result waits for a stop signal. */
export type WaitingResult = 'success' | 'failure';
