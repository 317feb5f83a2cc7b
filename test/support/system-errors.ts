/** Errors of file operations, as Node.js really throws them. */
import { constants } from 'node:os';
import { getSystemErrorMessage, getSystemErrorName } from 'node:util';

/** Builds the error from libuv's own name and text, which it lacks for EDQUOT and ESTALE. */
export function systemError(name: keyof typeof constants.errno, syscall = 'write'): Error {
  const errno = -constants.errno[name];
  const code = getSystemErrorName(errno);
  const error = new Error(`${code}: ${getSystemErrorMessage(errno)}, ${syscall}`);
  return Object.assign(error, { errno, code, syscall });
}
