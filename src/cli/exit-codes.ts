/** The exit codes of the command line. Scripts depend on them, so they must not change. */
import { isSkeinError, type ErrorCode } from '../errors.ts';

export const exitCodes = {
  ok: 0,
  /** The run finished but did not succeed. */
  runFailed: 1,
  /** The command line, a file or a parameter is invalid, or the run or node is unknown. */
  usage: 2,
  /** No node is reachable, or the cluster has no quorum. */
  unreachable: 3,
  unauthorised: 4,
  /** The run was accepted, but no module was scheduled within `--place-timeout`. */
  unplaced: 5,
  /**
   * The current state forbids the request: the run has finished, a limit was reached, or the data
   * directory is in use.
   */
  conflict: 6,
  /** `runs wait --no-wait` found that the run has not finished. */
  pending: 8,
  /** A bug in Skein, or a disk failure (EX_SOFTWARE in sysexits.h). */
  internal: 70,
  /** The command's `--timeout` expired. */
  timeout: 124,
  interrupted: 130,
} as const;

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

const { usage, unreachable, unauthorised, conflict, internal } = exitCodes;

const codeOf: { readonly [code in ErrorCode]?: ExitCode } = {
  PIPELINE_INVALID: usage,
  PARAM_INVALID: usage,
  OPTION_INVALID: usage,
  BUNDLE_FAILED: usage,
  FILES_NEEDED: usage,
  SOURCE_FETCH_FAILED: usage,
  RUN_NOT_FOUND: usage,
  NODE_NOT_FOUND: usage,
  BLOB_INVALID: usage,
  BLOB_NOT_FOUND: usage,
  BLOB_TOO_LARGE: usage,
  BLOB_DISK_FULL: conflict,
  MODULE_NOT_FOUND: usage,
  REQUEST_INVALID: usage,
  REQUEST_TOO_LARGE: usage,
  RUN_FINAL: conflict,
  WAIT_NOT_FOUND: usage,
  WAIT_NOT_OPEN: conflict,
  WAIT_ANSWERED: conflict,
  TRIGGER_CHANGED: conflict,
  WORKER_NOT_FOUND: usage,
  WORKER_FORBIDDEN: unauthorised,
  CLAIM_NOT_FOUND: usage,
  CLAIM_STALE: conflict,
  RUN_LIVE: conflict,
  RUN_KEPT: conflict,
  RUN_SUCCEEDED: conflict,
  RUN_REPAIRED: conflict,
  RUN_OUTDATED: conflict,
  RUN_SPEC_GONE: conflict,
  KEY_EXPIRED: conflict,
  KEY_ROTATION_FAILED: conflict,
  REQUEST_KEY_USED: conflict,
  LIMIT_EXCEEDED: conflict,
  DATA_DIR_LOCKED: conflict,
  NODE_CLONED: conflict,
  HAND_OVER_FAILED: conflict,
  NODE_ONLINE: conflict,
  SECRET_UNAVAILABLE: usage,
  BACKUP_INVALID: usage,
  SERVICE_FAILED: conflict,
  LOG_DAMAGED: conflict,
  LOG_NEWER: conflict,
  UNAUTHORISED: unauthorised,
  KEY_MISMATCH: unauthorised,
  SHARE_UNAVAILABLE: unreachable,
  NO_LEADER: unreachable,
  NO_QUORUM: unreachable,
  CELL_CLOSED: unreachable,
  API_UNREACHABLE: unreachable,
  NODE_STOPPING: unreachable,
  VERSION_MISMATCH: unreachable,
};

export function exitCodeOf(error: unknown): ExitCode {
  return isSkeinError(error) ? (codeOf[error.code] ?? internal) : internal;
}

/** The exit code of `skein exec` if Skein itself failed, as with `env`, `timeout` and `docker run`. */
export const EXEC_FAILED = 125;
