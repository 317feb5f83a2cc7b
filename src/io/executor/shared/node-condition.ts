/**
 * Whose fault it is that an execution went wrong: the node lacks something (NODE_EXHAUSTED: handed back, no attempt, and the
 * node takes nothing for a while), or the module failed. All that carries out executions asks here.
 */
import { isSkeinError, type ErrorCode } from '../../../errors.ts';

/** What a node runs out of, whatever the module: another node may have it, and this one later. */
const lacks: Readonly<Record<string, string>> = {
  EMFILE: 'too many open files (EMFILE): raise the limit (ulimit -n) or lower --slots',
  ENFILE: 'too many open files (ENFILE): raise the limit (ulimit -n) or lower --slots',
  EAGAIN:
    'the system has no room for another process (EAGAIN): raise the limit (ulimit -u) or lower --slots',
  ENOMEM: 'the system has no memory for another process (ENOMEM)',
  ENOSPC: 'no space is left for the work folder (ENOSPC)',
  EDQUOT: 'no space is left for the work folder (EDQUOT)',
  EROFS: 'the disk of the work folder is read-only (EROFS)',
  EIO: 'the disk of the work folder cannot be read or written (EIO)',
  ESTALE: 'the disk of the work folder is gone (ESTALE)',
};

/** As a user reads it; undefined when it is no lack of the node. */
function lackOf(error: unknown): string | undefined {
  const { code } = error as NodeJS.ErrnoException;
  return code !== undefined && Object.hasOwn(lacks, code) ? lacks[code] : undefined;
}

/** @param error with which an execution could not be started, or its files not be moved. */
export function codeOfError(error: unknown): ErrorCode {
  if (isSkeinError(error)) return error.code;
  return lackOf(error) === undefined ? 'MODULE_SPAWN' : 'NODE_EXHAUSTED';
}

/** The same for people. */
export function messageOfError(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'E2BIG')
    return 'the command with its environment is larger than the system allows (E2BIG): hand big values over as files';
  return lackOf(error) ?? (error instanceof Error ? message : String(error));
}

/**
 * The end of what an execution printed. One that had begun on a node which lacked something says at least that: how often this
 * happened to a module is counted by what it left.
 */
export function tailAtEnd(printed: string, code: string, message: string, began: boolean): string {
  return printed === '' && began && code === 'NODE_EXHAUSTED' ? `${message}\n` : printed;
}
