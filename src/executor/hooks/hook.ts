/**
 * The interface of a hook: one concern, such as inputs or caches, that is handled in the supervisor
 * before an execution starts or after it exits. The same hooks serve every driver that has files.
 */
import type { ErrorCode } from '../../errors.ts';
import type { FullDiskReport } from '../../ports/executor.ts';
import type { CacheUnpacker } from '../workdir/cache-copies/unpacker.ts';
import type { DiskPressure } from '../workdir/disk-pressure.ts';
import type { Cgroups } from '../process/cgroups/cgroups.ts';
import type { KeptDirectories } from '../workdir/kept-directories.ts';
import type {
  CachedHead,
  CheckpointTaken,
  JobHead,
  RemarkHead,
  StagedFile,
} from '../shared/messages.ts';
import type { SourcePool } from '../workdir/source-pool.ts';
import type { StablePaths } from '../workdir/stable-paths.ts';
import type { ExecutionDirectory } from '../workdir/working-directory.ts';

/** A stop is `orderly` if the module exited without an error within its grace period. */
export type StopKind = 'orderly' | 'abrupt' | 'cancelled';

/** Environment variables that a hook adds to an execution. */
export type Variables = Readonly<Record<string, string>>;

/** A hook's state for one execution. A hook defines only the steps that it needs. */
export interface Hook {
  /**
   * If this is defined, the execution's directory gets a stable path: the first of the returned
   * ones that is free, or else a new one.
   */
  preferredPaths?(): readonly string[];
  /**
   * Prepares the execution's directory. If it throws, the execution fails without starting.
   * @param over Aborted if the execution ends first.
   * @param print Adds a line to the module's log.
   */
  beforeStart?(
    folder: ExecutionDirectory,
    over: AbortSignal,
    print: (line: string) => void,
  ): Promise<Variables | undefined>;
  /** Like `beforeStart`, once all hooks have placed their files and the module user has them. */
  afterHandOver?(folder: ExecutionDirectory): Promise<Variables | undefined>;
  /**
   * Checks an execution that exited successfully. Returning an error fails the execution. It runs
   * before `afterExit`.
   */
  verify?(): { readonly code: ErrorCode; readonly message: string } | undefined;
  /**
   * Runs after the module has succeeded or failed, but not if it was cancelled, fenced or requeued.
   * If it throws, a successful execution fails; a failed one keeps its own error.
   * @returns The files to store as the module's outputs.
   */
  afterExit?(
    folder: ExecutionDirectory,
    succeeded: boolean,
  ): Promise<readonly StagedFile[] | undefined>;
  /**
   * Runs before `afterExit` if a timeout, a cancellation or the node's shutdown has stopped the
   * module. It must not reject.
   */
  afterStop?(stop: StopKind, print: (line: string) => void): Promise<void>;
  /** Abandons the optional work of `afterExit`, because the execution has been cancelled. */
  hurry?(): void;
  /** Releases timers and other resources. Runs however the execution ends, even during `beforeStart`. */
  close?(): void;
  /** Takes what can be reused out of the directory of a successful execution, before it is deleted. */
  recycle?(): void;
}

/** The services that the supervisor offers to hooks. */
export interface HookTools {
  /** Has the variables that modules inherit from the node. */
  readonly init?: { readonly env: Variables; readonly nice?: number | undefined };
  /** The working directories of failed modules. Without it, none is kept. */
  readonly kept?: KeptDirectories;
  /** The supervisor's directory, in which hooks stage files for the node. */
  readonly folder: string;
  /** Adds a remark to the module's result. */
  readonly onRemark?: (id: number, head: RemarkHead) => void;
  /** Without it, the disk is never found to be full. */
  readonly diskPressure?: DiskPressure;
  /** See `Execution.onFullDisk`. */
  readonly onFullDisk?: (id: number, report: FullDiskReport) => void;
  /** Without it, source files are always copied. */
  readonly sources?: SourcePool;
  /** Without it, dependency caches are never mounted. */
  readonly unpacker?: CacheUnpacker;
  /** Without it, every execution has a different path. */
  readonly stablePaths?: StablePaths;
  /** Without it, helper programs stay in the node's cgroup. */
  readonly cgroups?: Cgroups | undefined;
  /** Reports to the node that a cache was packed, or that packing or unpacking failed. */
  readonly onCached: (id: number, cached: CachedHead) => void;
  /** Reports to the node that a checkpoint was copied, or that copying failed. */
  readonly onCheckpoint: (id: number, taken: CheckpointTaken) => void;
}

/**
 * Creates a hook for one execution, or returns undefined if the execution does not need it. It is
 * called for every execution, so it must be cheap and must not touch the disk.
 */
export type HookFactory = (head: JobHead, id: number, tools: HookTools) => Hook | undefined;
