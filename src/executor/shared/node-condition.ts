/**
 * Decides whether a system error is the node's fault or the module's. If the node lacks a resource,
 * the code is NODE_EXHAUSTED: the module is requeued without using an attempt, and the node takes
 * no work for a while.
 */
import { existsSync } from 'node:fs';
import { systemErrorName } from '../../core/lib/system-error.ts';
import { errorMessage, isSkeinError, type ErrorCode } from '../../errors.ts';

/**
 * Messages for the system errors that are the node's fault. After such an error, the module may
 * succeed on another node, or on this node later.
 */
const lacks: Readonly<Record<string, string>> = {
  EMFILE: 'too many open files (EMFILE): raise the limit (ulimit -n) or lower --slots',
  ENFILE: 'too many open files (ENFILE): raise the limit (ulimit -n) or lower --slots',
  EAGAIN:
    'the process limit has been reached (EAGAIN): raise the limit (ulimit -u) or lower --slots',
  ENOMEM: 'not enough memory to start another process (ENOMEM)',
  ENOSPC: 'no space is left on the disk of the working directory (ENOSPC)',
  EDQUOT: 'the disk quota for the working directory is exceeded (EDQUOT)',
  EROFS: 'the disk of the working directory is read-only (EROFS)',
  EIO: 'I/O error on the disk of the working directory (EIO)',
  ESTALE: 'the disk of the working directory is no longer available (ESTALE)',
};

/** Returns the message for an error that is the node's fault, or undefined for any other. */
function lackOf(error: unknown): string | undefined {
  const code = systemErrorName(error);
  const { path } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT' && path === process.execPath && !existsSync(path))
    return `${path} was removed while this node was running, probably by an upgrade: restart the node`;
  return Object.hasOwn(lacks, code) ? lacks[code] : undefined;
}

/** Returns the error code for a failure to start an execution or to move its files. */
export function codeOfError(error: unknown): ErrorCode {
  if (isSkeinError(error)) return error.code;
  return lackOf(error) === undefined ? 'MODULE_SPAWN' : 'NODE_EXHAUSTED';
}

/** Returns the message that goes with `codeOfError`. */
export function messageOfError(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'E2BIG')
    return 'the command and its environment variables exceed the system limit (E2BIG): pass large values as files';
  return lackOf(error) ?? errorMessage(error);
}

/**
 * Returns the log tail for an outcome. If an execution started, printed nothing and failed with
 * NODE_EXHAUSTED, the error message is used as the tail. A requeue after NODE_EXHAUSTED is counted
 * only if the outcome has a tail.
 */
export function tailAtEnd(printed: string, code: string, message: string, began: boolean): string {
  return printed === '' && began && code === 'NODE_EXHAUSTED' ? `${message}\n` : printed;
}

/** Whether an execution that was stopped with this code may leave a last checkpoint for the next. */
export function isResumable(code: string | undefined): boolean {
  return code === 'MODULE_TIMEOUT' || code === 'NODE_STOPPING';
}
