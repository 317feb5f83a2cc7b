/**
 * Converts the line endings of scripts that are submitted from Windows. Git and most editors write
 * CRLF there, but Linux and macOS take the CR as part of the interpreter's name, and their shells
 * as part of each line's last word. Only code is converted, never parameters or artifacts.
 */
import { isUtf8 } from 'node:buffer';
import { tryOr } from '../../errors.ts';
import { readFileSync } from '../disk.ts';

/** A larger script is sent unchanged, because the conversion holds it in memory. */
const SCRIPT_BYTES_MAX = 16 * 1024 * 1024;

/** Files that a shell reads need no `#!` line. */
const SHELL_FILE = /\.(?:sh|bash)$/;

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
  // After a first line that ends in LF, the script works as it is, and any CR is intended.
  return /^[^\n]*\r\n/.test(text) ? Buffer.from(text.replaceAll('\r\n', '\n')) : undefined;
}
