/**
 * Converts the line endings of scripts that are submitted from Windows. Git and most editors write
 * CRLF there, but Linux and macOS take the CR as part of the interpreter's name, and their shells
 * as part of each line's last word. Only code is converted, never parameters or artifacts.
 */
import { isUtf8 } from 'node:buffer';
import { tryOr } from '../../errors.ts';
import { readFileSync, readStartSync } from '../disk.ts';
import {
  FIRST_LINE_BYTES,
  hasCrlfLines,
  isCrlfShellScript,
  SHELL_FILE,
} from '../shell/crlf-script.ts';

/** A larger script is sent unchanged, because the conversion holds it in memory. */
const SCRIPT_BYTES_MAX = 16 * 1024 * 1024;

interface Candidate {
  readonly file: string;
  readonly size: number;
  readonly executable: boolean;
}

/** Returns a script's content with LF line endings, or undefined if the file is sent unchanged. */
export function convertedScript({ file, size, executable }: Candidate): Uint8Array | undefined {
  if (process.platform !== 'win32' || size > SCRIPT_BYTES_MAX) return undefined;
  if (!executable && !SHELL_FILE.test(file)) return undefined;
  // The upload reports a file that cannot be read.
  const bytes = tryOr(() => readFileSync(file), undefined);
  // A script can end in binary data, as an installer or a Python zipapp does.
  if (bytes === undefined || bytes.includes(0) || !isUtf8(bytes)) return undefined;
  const text = bytes.toString();
  return hasCrlfLines(text) ? Buffer.from(text.replaceAll('\r\n', '\n')) : undefined;
}

/**
 * Whether a shell would misread a file that is sent unchanged. That needs a warning beforehand,
 * because such a script can exit with 0.
 */
export function isMisreadByShell({ file, executable }: Candidate): boolean {
  // Elsewhere, every file of a mounted drive may be executable, and reading them all is slow.
  const isProgram = executable && process.platform === 'win32';
  if (!isProgram && !SHELL_FILE.test(file)) return false;
  const start = tryOr(() => Buffer.from(readStartSync(file, FIRST_LINE_BYTES)).toString(), '');
  return isCrlfShellScript(file, start);
}

/** Returns that warning, which continues a sentence about the input that has these scripts. */
export function misreadScriptsNotice(names: string): string {
  return `includes shell scripts with Windows line endings (CRLF), which are sent unchanged: ${names}; to run them on Linux or macOS, save them with LF`;
}
