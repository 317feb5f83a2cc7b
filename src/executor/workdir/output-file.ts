/**
 * Parses the SKEIN_OUTPUT file. Like GITHUB_OUTPUT, it holds `name=value` lines and here-documents:
 *
 *     report<<END
 *     many lines
 *     END
 *
 * All values are strings. The last value for a name wins, and empty lines between entries are
 * skipped.
 */
import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { excerpt } from '../../core/text/phrase.ts';
import { OUTPUT_FILE_BYTES_MAX } from '../shared/limits.ts';
import { checkValues, problemOfName } from '../shared/values.ts';
import type { ValuesResult } from '../shared/values.ts';
import { FOREIGN_TEXT, isForeign } from './isolation/module-user.ts';
import { decodeBytes } from '../../pipeline/text/decode-text.ts';

/**
 * Parses at most OUTPUT_FILE_BYTES_MAX bytes. Never throws; a syntax error is returned with its
 * line number.
 * @param values Receives the entries as they are read, so it keeps those before an error.
 * @param check Validates the entries. By default, they must fit into a module's result.
 */
export function parseOutput(
  bytes: Uint8Array,
  values = new Map<string, string>(),
  check: (all: Record<string, string>) => ValuesResult = checkValues,
): ValuesResult {
  const decoded = decodeBytes(bytes);
  if ('fault' in decoded) return { ok: false, message: `SKEIN_OUTPUT ${decoded.fault}` };
  const lines = decoded.text
    .split('\n')
    .map((line) => (line.endsWith('\r') ? line.slice(0, -1) : line));
  let at = 0;
  while (at < lines.length) {
    const line = lines[at] ?? '';
    at++;
    if (line === '') continue;
    const equals = line.indexOf('=');
    const heredoc = line.indexOf('<<');
    if (equals >= 0 && (heredoc < 0 || equals < heredoc)) {
      const problem = problemOfName(line.slice(0, equals));
      if (problem !== '') return refuse(at, problem);
      values.set(line.slice(0, equals), line.slice(equals + 1));
    } else if (heredoc >= 0) {
      const first = at;
      const name = line.slice(0, heredoc);
      const delimiter = line.slice(heredoc + 2);
      const problem =
        delimiter === '' ? `"${excerpt(name, 60)}<<" has no delimiter` : problemOfName(name);
      if (problem !== '') return refuse(first, problem);
      const end = lines.indexOf(delimiter, at);
      if (end < 0)
        return refuse(
          first,
          `"${name}<<${excerpt(delimiter, 60)}" is not closed by a line "${excerpt(delimiter, 60)}"`,
        );
      values.set(name, lines.slice(at, end).join('\n'));
      at = end + 1;
    } else {
      return refuse(at, `"${excerpt(line, 60)}" is neither name=value nor name<<DELIMITER`);
    }
  }
  return check(Object.fromEntries(values));
}

/** Reads and parses a module's SKEIN_OUTPUT file. A missing file has no values. */
export function readOutput(path: string, values?: Map<string, string>): ValuesResult {
  const read = readModuleFile(path, 'SKEIN_OUTPUT');
  if (!read.ok) return read;
  return read.bytes.length === 0 ? { ok: true, values: {} } : parseOutput(read.bytes, values);
}

/**
 * Reads a file that a module has written. A missing file is empty. The module may have replaced the
 * file with anything, so this neither blocks on a pipe nor follows a symlink, and accepts only a
 * regular file.
 * @param name The file's name in error messages.
 */
export function readModuleFile(
  path: string,
  name: string,
  bytesMax = OUTPUT_FILE_BYTES_MAX,
):
  | { readonly ok: true; readonly bytes: Buffer }
  | { readonly ok: false; readonly message: string } {
  let fd: number;
  try {
    fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT')
      return { ok: true, bytes: Buffer.alloc(0) };
    return { ok: false, message: `${name} cannot be read: ${(error as Error).message}` };
  }
  try {
    const info = fstatSync(fd);
    if (!info.isFile()) return { ok: false, message: `${name} is no longer a regular file` };
    if (isForeign(info)) return { ok: false, message: `${name} ${FOREIGN_TEXT}` };
    if (info.size === 0) return { ok: true, bytes: Buffer.alloc(0) };
    if (info.size > bytesMax)
      return {
        ok: false,
        message: `${name} holds ${info.size} bytes; the limit is ${bytesMax}`,
      };
    const bytes = Buffer.alloc(info.size);
    return { ok: true, bytes: bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, 0)) };
  } catch (error) {
    return { ok: false, message: `${name} cannot be read: ${(error as Error).message}` };
  } finally {
    closeSync(fd);
  }
}

/**
 * Returns the values of a command that failed, as JSON text. The command may have ended in the
 * middle of an entry, so this keeps the valid entries before the first syntax error.
 */
export function valuesAfterFailure(path: string): string {
  const entries = new Map<string, string>();
  const read = readOutput(path, entries);
  return JSON.stringify(read.ok ? read.values : validValuesOf(entries));
}

/** Returns the entries that are valid output values, or none if they exceed a limit together. */
export function validValuesOf(
  entries: Iterable<readonly [string, string]>,
): Record<string, string> {
  const valid = Object.fromEntries(
    [...entries].filter(([name, value]) => checkValues({ [name]: value }).ok),
  );
  return checkValues(valid).ok ? valid : {};
}

function refuse(line: number, message: string): ValuesResult {
  return { ok: false, message: `SKEIN_OUTPUT line ${line}: ${message}` };
}
