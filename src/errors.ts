/**
 * All operating errors that Skein reports. A code is never reused with another meaning.
 * docs/reference/errors.md is generated from this table. Bugs are not listed here: they fail an
 * `assert` and end the process.
 */
export const errorCodes = {
  // Pipeline files, parameters, options
  PIPELINE_INVALID: 'The pipeline file is invalid; `problems` lists each error.',
  PARAM_INVALID: 'A parameter is unknown, missing or has the wrong type.',
  OPTION_INVALID: 'An option or environment variable has an invalid value.',
  SOURCE_FETCH_FAILED: 'The git repository that `source` names could not be fetched.',
  BUNDLE_FAILED:
    'A TypeScript or Python module could not be bundled, or its bundle could not be stored.',
  FILES_NEEDED: 'A submission with `local` lacks files that its pipeline needs.',
  // Requests
  RUN_NOT_FOUND: 'No run has this ID or name, or it matches more than one run.',
  NODE_NOT_FOUND: 'No node has this name or peer ID.',
  HAND_OVER_FAILED: 'A temporary node left with artifacts that no other node has.',
  NODE_ONLINE: 'The node is online; only offline nodes can be removed.',
  MODULE_NOT_FOUND:
    'The run has no module with this name, or the prefix matches more than one module.',
  RUN_FINAL: 'The run has already finished, so the request has no effect.',
  RUN_LIVE: 'The run is still in progress; only finished runs can be rerun, kept or removed.',
  RUN_KEPT: 'The run is kept, so it cannot be removed.',
  RUN_SUCCEEDED: 'The run has no failed modules to rerun.',
  RUN_REPAIRED:
    'The run needs no rerun, because it or another rerun has succeeded, or one is unfinished.',
  RUN_OUTDATED:
    'Continuing from this run could repeat a side effect that has succeeded in it, or in another rerun or resume.',
  RUN_SPEC_GONE: 'The specification of the run is no longer stored, so it cannot be rerun.',
  WAIT_NOT_FOUND: 'The run has no approval or event with this name.',
  WAIT_NOT_OPEN:
    'The module cannot be answered now: its wait has not begun or has ended, or the cluster is partitioned.',
  WAIT_ANSWERED: 'The wait already has a different answer, and the first answer counts.',
  TRIGGER_CHANGED: 'The trigger was added, updated or removed since the client read it.',
  WORKER_NOT_FOUND: 'No HTTP worker is registered with this ID.',
  WORKER_FORBIDDEN: 'The HTTP worker was registered with another token.',
  CLAIM_NOT_FOUND: 'The text is not the ID of a claim.',
  CLAIM_STALE: 'The claim has ended, so no further result counts.',
  REQUEST_INVALID: 'The request body or a query parameter is invalid.',
  REQUEST_TOO_LARGE: 'The request, a module or a value exceeds a size limit.',
  KEY_EXPIRED: 'The request key is too old for the cluster to detect a duplicate request.',
  REQUEST_KEY_USED: 'The request key was already used for a different run.',
  LIMIT_EXCEEDED: 'The request would exceed a limit of the cluster.',
  SECRET_UNAVAILABLE:
    'A secret does not exist, shares its name with another one, or cannot be decrypted.',
  UNAUTHORISED:
    'The request has no valid token (401), or its role, Host or Origin is not allowed (403).',
  // Cluster
  NO_LEADER:
    'There is no known leader, or it did not respond in time. The outcome of a write is unknown until it is retried with the same key.',
  NO_QUORUM: 'The cluster has lost its quorum (a majority of the voters) and cannot accept writes.',
  CELL_CLOSED: 'The cell (Raft group) was closed, because its nodes have joined another cell.',
  KEY_MISMATCH: 'A peer most likely has a different cluster key.',
  KEY_ROTATION_FAILED:
    'The cluster key was not changed, because a node is unreachable or in another rotation.',
  VERSION_MISMATCH:
    'A peer uses an incompatible protocol version, or some nodes are too old to support the request.',
  API_UNREACHABLE: 'No node responds at the API address or Unix socket.',
  // Storage
  DISK_FAILED: 'A disk write or sync failed. The node exits, because the state on disk is unknown.',
  LOG_DAMAGED:
    'The Raft log of the node is damaged. The node stops voting, and the log is kept for recovery.',
  LOG_NEWER:
    'The Raft log was written by a newer version of Skein and cannot be read by this version.',
  DATA_DIR_LOCKED: 'Another process is using the data directory.',
  NODE_CLONED: 'Another running node has the same node key, because a data directory was copied.',
  BACKUP_INVALID: 'The backup is truncated, corrupt, or not a backup that this version can read.',
  SERVICE_FAILED: 'The service manager (systemd or launchd) is unavailable or refused the request.',
  // Blobs
  BLOB_INVALID: 'The CID is malformed, or the content does not match its CID.',
  BLOB_NOT_FOUND: 'No reachable node has this blob.',
  BLOB_TOO_LARGE: 'The file exceeds the maximum size of a blob.',
  BLOB_DISK_FULL: 'The node does not have enough disk space for the blob.',
  BLOB_STORE_FAILED: 'The node could not read or write its blob directory.',
  SHARE_UNAVAILABLE: 'No reachable node can read the share.',
  // Wire
  FRAME_INVALID: 'A frame from a peer could not be decoded.',
  FRAME_TOO_LARGE: 'A frame from a peer exceeds the size limit.',
  // Modules (stored with the result)
  MODULE_EXIT: 'The command exited with a non-zero code.',
  MODULE_SIGNAL: 'The command was terminated by a signal.',
  MODULE_MEMORY:
    'The module exceeded its memory limit, or the system ran out of memory and killed one of its processes. `retry` can request more memory.',
  MODULE_THREW: 'The function threw an exception.',
  MODULE_TIMEOUT: 'The module exceeded its timeout.',
  MODULE_CANCELLED: 'The run was cancelled while the module was running.',
  MODULE_OUTPUT: 'An output of the module is malformed or larger than 1 MiB.',
  MODULE_CONDITION:
    'The `if` condition of a module cannot be evaluated with the outputs of its dependencies.',
  MODULE_REJECTED: 'The approval was rejected.',
  MODULE_NODE_UNAVAILABLE:
    'A module with `foreach: nodes` could not run on one of its nodes, or found no node to run on.',
  MODULE_FOREACH: 'The `foreach` list is invalid, or one of its items failed.',
  MODULE_DISK_FULL:
    'A disk or share was full while the module wrote files, so they may be incomplete. It is not retried.',
  MODULE_INPUT:
    'An input file of the module could not be fetched, or its name cannot be used on the node.',
  INPUT_MISSING:
    'No reachable node has an input file of the module. The module is requeued, and the module that produced the file may run again.',
  OUTPUT_LOST:
    'An output that the run needs is lost, such as every copy of an artifact, and the module that produced it will not run again.',
  RESULT_SUPERSEDED:
    'The execution succeeded during a partition, but the run uses the result of another execution.',
  IMAGE_NOT_FOUND:
    'No node and no registry provides a container image, or the one that the run has pinned.',
  IMAGE_UNAVAILABLE:
    'A container image repeatedly could not be made ready, usually for lack of disk space.',
  IMAGE_CONFLICT:
    'The two sides of a partition ran modules of one run in different images of the same name.',
  PACKAGES_FAILED: "The module's `packages` could not be resolved or installed.",
  PACKAGES_UNAVAILABLE: "The module's `packages` repeatedly could not be downloaded or made ready.",
  PACKAGES_CONFLICT:
    'The two sides of a partition ran modules of one run with different versions of the same `packages`.',
  RUN_DEADLINE: 'The run did not finish within its `deadline`.',
  MODULE_SERVICE: 'A service of the module failed before it was ready, or was not ready in time.',
  MODULE_SPAWN: 'The module could not be started.',
  MODULE_FENCED:
    'An effectful module was killed, because its node lost contact with the cluster for too long.',
  POISON: 'Three nodes failed while running this module, so it is not retried.',
  NODE_EXHAUSTED:
    'The node ran out of resources (disk, memory, processes or open files), its container engine stopped, or it needs a restart after an update; the module was requeued.',
  SUPERVISOR_LOST:
    'The supervisor process of the node was killed. Its modules run again, as they do after a node failure.',
  NODE_STOPPING: 'The node is stopping, and its modules are requeued.',
} as const;

export type ErrorCode = keyof typeof errorCodes;

/** An operating error, with a code for programs and a message and details for people. */
export class SkeinError extends Error {
  readonly code: ErrorCode;
  readonly data: Readonly<Record<string, unknown>>;

  constructor(
    code: ErrorCode,
    message: string,
    data: Record<string, unknown> = {},
    options?: { cause?: unknown },
  ) {
    super(message, options);
    this.message = withSystemErrorNames(this.message);
    this.name = 'SkeinError';
    this.code = code;
    this.data = data;
  }
}

/** Rejects the value of an option or an environment variable, which `option` names. */
export function optionError(option: string, message: string): SkeinError {
  return new SkeinError('OPTION_INVALID', message, { option });
}

/** Rejects a command line. `hint` replaces the general hint, and '' shows none. */
export function usageError(message: string, hint = ''): SkeinError {
  return new SkeinError('OPTION_INVALID', message, { hint });
}

export function isSkeinError(error: unknown, code?: ErrorCode): error is SkeinError {
  return error instanceof SkeinError && (code === undefined || error.code === code);
}

/** Returns the message of a thrown value, which need not be an `Error`. */
export function errorMessage(error: unknown): string {
  const message = withSystemErrorNames(String(error instanceof Error ? error.message : error));
  const unnamed = unnamedSystemError(error);
  if (unnamed === undefined) return message;
  return message.replace('UNKNOWN: unknown error', `${unnamed.name}: ${unnamed.meaning}`);
}

/** Returns the result of the synchronous function `read`, or `fallback` if it throws. */
export function tryOr<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}

/** A system error for which libuv has no name. */
export interface UnnamedError {
  readonly name: string;
  readonly meaning: string;
}

const QUOTA: UnnamedError = { name: 'EDQUOT', meaning: 'disk quota exceeded' };
const STALE: UnnamedError = { name: 'ESTALE', meaning: 'stale file handle' };

/**
 * The numbers of Linux, and those of macOS and the BSDs. One table serves both, because no file
 * operation returns the other system's numbers.
 */
const UNNAMED: ReadonlyMap<number, UnnamedError> = new Map([
  [122, QUOTA],
  [116, STALE],
  [69, QUOTA],
  [70, STALE],
]);

/** Recognises an unnamed error with the code UNKNOWN, which has its number only in `errno`. */
export function unnamedSystemError(error: unknown): UnnamedError | undefined {
  const { code, errno } = (error ?? {}) as { readonly code?: unknown; readonly errno?: unknown };
  return code === 'UNKNOWN' && typeof errno === 'number' ? UNNAMED.get(-errno) : undefined;
}

/** Node.js puts this text in the code, and twice in the message: as the name and as the meaning. */
const UNKNOWN = /Unknown system error -(\d+)(: Unknown system error -\d+)?/g;

/** Rewrites the message of an unnamed error in the form that Node.js gives to all others. */
export function withSystemErrorNames(text: string): string {
  return text.replaceAll(UNKNOWN, (unknown: string, number: string, repeated?: string) => {
    const error = UNNAMED.get(Number(number));
    if (error === undefined) return unknown;
    return repeated === undefined ? error.name : `${error.name}: ${error.meaning}`;
  });
}
