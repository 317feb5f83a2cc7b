/**
 * The messages of the function driver. The supervisor and a pooled process (host) exchange lines in
 * the format of ../../shared/lines.ts:
 *
 *     supervisor → host   call, abort, proceed, halt, reply, stream, ahead
 *     host → supervisor   end, fatal, output, progress, written, spent, touched, group, next, unhandled,
 *                         interruptible, children, unwatched, request, loaded
 *
 * `spent` precedes `end` if the process must not run another function. For a call with
 * `reusesDirectory`, `touched` precedes `end` if the working directory has files, or if a child
 * process may be in it. `group` begins a `CallGroup`. Each `next` then carries a result, and is
 * answered with `proceed` or `halt`. `unhandled` carries a warning for the node's log, and may
 * arrive between calls. `interruptible` precedes `end` if user code has handled a stop signal, and
 * `children` if the call has had a child process. Either may have made the function return early.
 * `unwatched` precedes `end` too, and names a stop signal that native code may have handled unnoticed.
 * The supervisor forwards a `request` to the node, whose `reply` repeats its head.
 * `loaded` has the digests of those of `ProcessVariables.perCall` that loading has read so far.
 * `ahead` is a `call` that may begin only with a permit, and `stream` precedes the first one.
 */
import type { JobHead } from '../../shared/messages.ts';

/** Head of the `start` and `call` messages. The body is the function's context. */
export interface CallHead extends JobHead {
  readonly bundle: string;
  readonly export: string;
  readonly sourceName: string;
  readonly npm?: NpmArchive;
  /** Identifies the run's submitter and, except for tasks, its pipeline. A process has one owner. */
  readonly owner?: string;
  /** Set if the function is a task. */
  readonly task?: CalledTask;
  readonly processVariables?: ProcessVariables;
  /** Whether the process may stay warm on its GPUs until another module needs them. */
  readonly keepsGpus?: boolean;
  /**
   * Whether an unused working directory may be renamed for a later call with the same pool key. The
   * function's outputs must all be optional.
   */
  readonly reusesDirectory?: boolean;
  /**
   * Whether to report MODULE_MEMORY instead of MODULE_THREW when the function throws after the OOM
   * killer has killed one of its processes.
   */
  readonly tellsMemory?: boolean;
  /**
   * The paths of the function's files, if it has any. The supervisor sets this field in the `call`
   * message and empties `inputs` and `outputs`.
   */
  readonly place?: CallPlace;
  readonly cached?: CachedCall;
  /** Whether the outputs may include their types. See `Execution.types`. */
  readonly keepsTypes?: boolean;
  /**
   * Set if the context lacks `needs`, because all items share them. The supervisor adds them to the
   * context as `sharedNeeds`, unless they are the last ones that it has given to the process.
   */
  readonly needsKey?: string;
}

/** Head of the `stream` message. See "Call streams" in DESIGN.md. */
export interface StreamHead {
  /** The path of the named pipe with one byte for each call that may begin. */
  readonly permits: string;
  /** The path of the named pipe that is the process's stdout and stderr. */
  readonly output: string;
  /** The text to write there before each call. */
  readonly separator: string;
}

export interface CalledTask {
  readonly name: string;
  /** Whether an earlier attempt has failed, on any node. */
  readonly isRetry: boolean;
}

/** The variables of the context's `env` that are set for the life of a JavaScript process. */
export interface ProcessVariables {
  readonly names: readonly string[];
  /** Only calls with an equal digest share a process. */
  readonly digest: string;
  /** By name, the digests of the values that must be equal only if loading has read them. */
  readonly perCall?: Readonly<Record<string, string>>;
}

/** The npm packages that a bundle loads from their files. */
export interface NpmArchive {
  /** A digest of the parts, which names the unpacked directory. */
  readonly id: string;
  /** The paths of the blobs. */
  readonly parts: readonly string[];
}

/** What the process of a cached function needs to know. It reports what the function reads. */
export interface CachedCall {
  /** The digest of the values that the function is given, apart from its item. */
  readonly given: string;
  /** The parameters that `CONTEXT_BITS.params` stands for. */
  readonly watched: readonly string[];
  /** The parameters that `cache: strict` withholds. Reading one is an error. */
  readonly withheld: readonly string[];
  /**
   * Set if the process must report its packages. If their digest is in this list, it ends the call
   * with MODULE_CANCELLED instead of starting it.
   */
  readonly packages?: readonly string[];
}

/** The paths at which a function reads its inputs and writes its outputs. */
export interface CallPlace {
  readonly workDir: string;
  /** The variables that the hooks returned, such as the path of each input. */
  readonly inputs: Readonly<Record<string, string>>;
  /** The checkpoint directory, or '' if the module has none. */
  readonly checkpointDir: string;
  /** Whether the working directory holds the pipeline's source files. */
  readonly hasSource: boolean;
  /** Whether the process may run other calls after this one. */
  readonly isPooled: boolean;
}

/**
 * Head of the `written` message, which precedes `end` if files in the process's own directory were
 * created, changed or deleted. That directory has the bundle in `code`, and may have a copy of the
 * source files in `source`. Paths are relative to it, with `/` as separator.
 */
export interface WrittenHead {
  /** The directory of the function's file, if it was loaded from `code`. */
  readonly entryDirectory: string;
  readonly byImports: readonly string[];
  readonly byCall: readonly string[];
}

/** A message from the node that stores the `needs` in its body in the supervisor, or deletes them. */
export interface NeedsHead {
  readonly needsKey: string;
  readonly drop?: boolean;
}

/** A message from the node that stores a bundle in the supervisor, or deletes it. */
export interface BundleHead {
  readonly hash: string;
  /** Absolute path of the file to copy. If it is absent, the body is the source as a JSON string. */
  readonly file?: string;
  /** Whether to delete the bundle. */
  readonly drop?: boolean;
}
