/**
 * Why a program that is there was not executed. Shells say no more than 126 or 127, and print words that few understand
 * ("required file not found"), so this looks at the file that they name.
 */
import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';

/** Shells print `NAME: line 3: FILE: why`, in the language of the node; dash leaves out the word. */
const COMPLAINT = /: (?:\S+ )?\d+ ?: (.+?) ?: /;
/** What `env` prints when its line ends as on Windows: env: ‘python3\r’: … */
const ENV_COMPLAINT = /\benv: .*\\r\W/;
/** The complaint comes last, but for what was in the background. */
const LINES_MAX = 10;
/** Linux reads no more of the first line. */
const FIRST_LINE_BYTES = 256;

const windowsLines = 'has the line ends of Windows: save it with those of Unix (LF)';

/** @param printed its end is enough. @param script the command itself, when another program reads it. @returns undefined when nothing is known. */
export function whyNotExecuted(
  printed: string,
  { work, script }: { readonly work: string; readonly script: string },
): string | undefined {
  for (const line of printed.trimEnd().split('\n').slice(-LINES_MAX).toReversed()) {
    if (ENV_COMPLAINT.test(line)) return `a script ${windowsLines}`;
    const name = COMPLAINT.exec(line)?.[1];
    if (name === undefined) continue;
    const file = isAbsolute(name) ? name : resolve(work, name);
    const why = troubleWith(file);
    if (why !== undefined) return `${file === script ? 'the command' : name} ${why}`;
  }
  return undefined;
}

/**
 * Some editors put an invisible mark (U+FEFF) in front of a script. The system does not see its `#!` then, and the shell
 * reads it as its own language, which may end in any way.
 */
export function hasMarkBeforeProgram(printed: string): boolean {
  return printed.includes(': \ufeff#!');
}

function troubleWith(file: string): string | undefined {
  try {
    const stats = statSync(file);
    if (!stats.isFile()) return undefined;
    if ((stats.mode & 0o111) === 0) return 'is not executable: `chmod +x` makes it so';
    const program = /^#![ \t]*([^ \t\n]+)/.exec(firstBytes(file))?.[1];
    if (program === undefined || existsSync(program)) return undefined;
    return program.endsWith('\r')
      ? windowsLines
      : `is to be read by ${program}, which this node does not have`;
  } catch {
    // The module may have removed it, or may not read it.
    return undefined;
  }
}

function firstBytes(file: string): string {
  const handle = openSync(file, 'r');
  try {
    const bytes = Buffer.alloc(FIRST_LINE_BYTES);
    return bytes.toString('utf8', 0, readSync(handle, bytes));
  } finally {
    closeSync(handle);
  }
}
