/** The executor's limits and intervals. */

export {
  /** The maximum size of one output value, encoded as JSON. */
  VALUE_BYTES_MAX,
  /** The maximum size of all output values of one execution, including their names. */
  VALUES_PER_MODULE_BYTES_MAX as VALUES_BYTES_MAX,
  /**
   * The maximum size of the log tail in a result, in bytes of UTF-8, including the truncation
   * marker.
   */
  TAIL_LENGTH_MAX as TAIL_BYTES_MAX,
  /** The maximum size of the error message in a result, in bytes of UTF-8. */
  ERROR_MESSAGE_LENGTH_MAX as ERROR_MESSAGE_BYTES_MAX,
  GRACE_MS,
} from '../../core/cell/spec/limits.ts';
/** Maximum number of output values of one module. @limit results */
export const VALUES_MAX = 256;
/** The maximum length of an output value's name, in characters. */
export const VALUE_NAME_LENGTH_MAX = 128;
/** The maximum nesting depth of an output value. */
export const VALUE_DEPTH_MAX = 30;
/** Maximum size of a module's summary, for all its steps together. @limit results */
export const SUMMARY_BYTES_MAX = 1024 * 1024;
/** Maximum size of the `SKEIN_OUTPUT` file. @limit results */
export const OUTPUT_FILE_BYTES_MAX = 4 * 1024 * 1024;
/** Maximum size of one environment variable that a step passes to later steps. @limit results */
export const STEP_VALUE_BYTES_MAX = 64 * 1024;
/** Maximum size of all outputs and environment variables that the steps of a module set. @limit results */
export const STEP_VALUES_BYTES_MAX = 4 * 1024 * 1024;
/** Maximum size of the directories that the steps of a module add to `PATH`. @limit results */
export const STEP_PATH_BYTES_MAX = 32 * 1024;
/**
 * The maximum length of a message between the node, the supervisor and pooled processes. An
 * execution's parameters and inputs must fit.
 */
export const LINE_LENGTH_MAX = 64 * 1024 * 1024;
/** The maximum length of the JSON list of one module's output or checkpoint files. */
export const FILE_LIST_LENGTH_MAX = 48 * 1024 * 1024;
/** The number of input or output files per message between the node and the supervisor. */
export const FILES_PER_LINE = 500;
/** The maximum length of a message from a pooled process, which runs user code. */
export const HOST_LINE_LENGTH_MAX = 16 * 1024 * 1024;
/** Amount of an execution's log that is kept from its beginning. @limit results */
export const LOG_HEAD_BYTES = 32 * 1024 * 1024;
/** Amount of an execution's log that is kept from its end. @limit results */
export const LOG_END_BYTES = 32 * 1024 * 1024;
/**
 * While an execution runs, log output beyond the first LOG_HEAD_BYTES is written to segment files
 * of this size. Enough full segments to cover LOG_END_BYTES are kept, plus the one being written.
 */
export const LOG_SEGMENT_BYTES = 8 * 1024 * 1024;
/**
 * Once this much of an execution's output is waiting for the disk, its process is made to block.
 */
export const LOG_PENDING_BYTES_MAX = 4 * 1024 * 1024;
/** The longest delay before output reaches the log file, where it can be followed live. */
export const LOG_FLUSH_MS = 100;
/** Only this much of the end of the SKEIN_PROGRESS file is read. */
export const PROGRESS_FILE_BYTES = 4 * 1024;
/** Maximum length of a module's progress message. @limit results */
export const PROGRESS_MESSAGE_LENGTH_MAX = 120;
/** The interval at which progress files are polled and the progress of functions is forwarded. */
export const PROGRESS_READ_MS = 1_000;
/**
 * The maximum number of concurrent executions in one executor. A node's slots keep the real number
 * far lower.
 */
export const EXECUTIONS_MAX = 20_000;
/** The maximum number of bundles that one supervisor keeps. */
export const BUNDLES_MAX = 256;
/** The number of unpacked archives of npm packages that a node keeps beside those in use. */
export const UNUSED_NPM_ARCHIVES_MAX = 16;
/** The maximum total size of a supervisor's bundles. The least recently used are evicted first. */
export const BUNDLES_BYTES_MAX = 1024 * 1024 * 1024;
/**
 * The supervisor exits when it has had no execution for this long and its pools are empty. It is
 * longer than LAUNCHER_IDLE_MS, so launchers need no separate check.
 */
export const SUPERVISOR_IDLE_MS = 30_000;
/** The default of `maxPooled`, per core. */
export const POOLED_PER_CORE = 4;
/** A pooled process is replaced after this many executions, which bounds leaks in user code. */
export const HOST_EXECUTIONS_MAX = 10_000;
/** A pooled process exits after being idle for this long. */
export const HOST_IDLE_MS = 10_000;
/** An idle JavaScript process has this long for its shutdown hooks before it is killed. */
export const HOST_SHUTDOWN_MS = 5000;
/** How long an idle Python process is kept for the next call. @limit results */
export const PYTHON_IDLE_MS = 5 * 60_000;
/** Python processes that a node keeps warm, unless it runs more at once. */
export const PYTHON_WARM_COUNT = 8;
/**
 * The maximum number of launchers. Each runs one command at a time, and the supervisor spawns
 * further commands itself.
 */
export const LAUNCHERS_MAX = 1024;
/** A launcher is dismissed after being idle, or failing to become ready, for this long. */
export const LAUNCHER_IDLE_MS = 10_000;
/** After a launcher has failed to start, no other is tried for this long. */
export const LAUNCHER_RETRY_MS = 60_000;
/**
 * How long to wait for late output after a command has exited, as with `> >(tee log)`. It is also
 * the wait for file writes that a function did not await.
 */
export const LINGER_MS = 250;
/**
 * While file I/O continues after a function has returned, its working directory is checked at this
 * interval. If nothing has changed, the execution ends.
 */
export const UNAWAITED_FILES_MS = 10_000;
/**
 * If a process survives SIGKILL for this long, as in uninterruptible I/O, the executor stops
 * waiting for it and reports that in the error.
 */
export const KILL_WAIT_MS = 5_000;
/** The delay before retrying a checkpoint whose files changed during the copy. */
export const CHECKPOINT_AGAIN_MS = 1_000;
/** The longest delay that a Node.js timer supports. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Output that follows a timestamp within this time shares that timestamp. */
export const LOG_TIME_GAP_MS = 10;
/** LOG_TIME_GAP_MS doubles each time a log has gained this many timestamps. */
export const LOG_TIMES_PER_GAP = 16_384;
/** A longer step name is truncated in logs and errors. */
export const STEP_NAME_BYTES_MAX = 200;

/** Working directories that `--keep-failed` keeps on one node; the oldest is deleted. @limit results */
export const KEPT_DIRECTORIES_MAX = 100;
/** Working directories that `--keep-failed` keeps for one run on one node. @limit results */
export const KEPT_DIRECTORIES_PER_RUN_MAX = 20;
/** How long `--keep-failed` keeps a working directory. @limit results */
export const KEPT_DIRECTORY_AGE_MS_MAX = 7 * 24 * 60 * 60 * 1000;
/** How often kept directories are checked against their limits and the free disk space. */
export const KEPT_DIRECTORIES_CHECK_MS = 10_000;
