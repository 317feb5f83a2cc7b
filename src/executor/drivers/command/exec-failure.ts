/**
 * Explains why an existing program could not be executed. Shells only return 126 or 127 and print
 * obscure messages such as "required file not found", so this inspects the file that the message
 * names.
 */
import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs';
import { dirname, isAbsolute, resolve } from 'node:path';
import { tryOr } from '../../../errors.ts';
import { FIRST_LINE_BYTES, isCrlfShellScript } from '../../../pipeline/shell/crlf-script.ts';
import { withPinned } from '../../workdir/isolation/pinned-files.ts';

/** Matches a shell's `NAME: line 3: FILE: reason` in any locale. dash omits the word "line". */
const COMPLAINT = /: (?:\S+ )?\d+ ?: (.+?) ?: /;
/** Matches the messages of BusyBox and bash 3.2 that have no line number. */
const UNNUMBERED_COMPLAINT =
  /^\S*sh: (.+?): (?:not found|Permission denied|.*: bad interpreter: .*)$/s;
/** Matches the error of `env` for a `#!` line with a Windows line ending: env: ‘python3\r’: … */
const ENV_COMPLAINT = /\benv: .*(?:\\r|\r)\W/;
/** Matches the NAME in a shell's `NAME: line 3: reason`, which is the script that it is reading. */
const CURRENT_SCRIPT = /^([^:]+): (?:\S+ )?\d+ ?: /;
/** Matches a shell's error for a `#!` line whose options end in a carriage return. */
const OPTION_COMPLAINT = /^\S*sh: (?:-\r: |(?:0: )?[Ii]llegal option -\r)/m;
/** Matches bash's message at the end of the output. After `exec`, bash adds one more line. */
const BAD_INTERPRETER = /: bad interpreter: .*\n(?:\S*sh: .*\n)?$/;
/**
 * How many lines at the end of the output are searched for the shell's error. Only output from
 * background processes can follow that error.
 */
const LINES_MAX = 10;

const windowsLines = 'has Windows line endings (CRLF): save it with Unix line endings (LF)';

/**
 * Returns the reason a program could not be executed, or undefined if no reason is found.
 * @param printed The tail of the command's output.
 * @param script The file that holds the command, if it has a `#!` line.
 * @param image The image in which the command ran. It shares only the module's files with the node.
 */
export function whyNotExecuted(
  printed: string,
  { work, script }: { readonly work: string; readonly script: string },
  image?: string,
): string | undefined {
  for (const line of lastLinesFirst(printed)) {
    if (ENV_COMPLAINT.test(line)) return `a script ${windowsLines}`;
    const name = (COMPLAINT.exec(line) ?? UNNUMBERED_COMPLAINT.exec(line))?.[1];
    if (name === undefined) continue;
    const file = isAbsolute(name) ? name : resolve(work, name);
    if (image !== undefined && file !== script && !file.startsWith(`${work}/`)) continue;
    const diagnose = (pinned: string): string | undefined => diagnoseFile(pinned, image);
    const why = tryOr(() => withPinned(dirname(work), file, diagnose), undefined);
    if (why !== undefined) return `${file === script ? 'the command' : name} ${why}`;
  }
  return undefined;
}

/**
 * Returns the reason if a shell has reported an error in a script with Windows line endings, as
 * after `sh script.sh`. The exit code can be any. The parameters are those of `whyNotExecuted`.
 */
export function whyMisread(
  printed: string,
  { work }: { readonly work: string },
  image?: string,
): string | undefined {
  if (OPTION_COMPLAINT.test(printed)) return `a script ${windowsLines}`;
  const isMisread = (name: string): boolean => {
    const file = resolve(work, name);
    if (image !== undefined && !file.startsWith(`${dirname(work)}/`)) return false;
    const check = (pinned: string): boolean =>
      statSync(pinned).isFile() && isCrlfShellScript(name, firstBytes(pinned));
    return tryOr(() => withPinned(dirname(work), file, check), false);
  };
  // dash names a sourced script after the line number.
  const script = lastLinesFirst(printed)
    .flatMap((line) => [CURRENT_SCRIPT, COMPLAINT].flatMap((form) => form.exec(line)?.[1] ?? []))
    .find(isMisread);
  return script === undefined ? undefined : `${script} ${windowsLines}`;
}

/**
 * Whether the shell may have failed to execute a program. With `-e`, bash 3.2 exits with 1 in that
 * case, so only its message tells.
 */
export function isExecFailure(code: number, printed: string): boolean {
  return code === 126 || code === 127 || (code === 1 && BAD_INTERPRETER.test(printed));
}

/**
 * Whether the output shows a script that starts with a byte order mark (U+FEFF), which some editors
 * add. The kernel then misses the `#!` and the shell interprets the script itself, with any exit
 * code.
 */
export function hasBomBeforeShebang(printed: string): boolean {
  return printed.includes(': \ufeff#!');
}

function lastLinesFirst(printed: string): string[] {
  return printed.trimEnd().split('\n').slice(-LINES_MAX).toReversed();
}

function diagnoseFile(file: string, image: string | undefined): string | undefined {
  try {
    const stats = statSync(file);
    if (!stats.isFile()) return undefined;
    if ((stats.mode & 0o111) === 0)
      return 'is not executable: run `chmod +x` on it or, on Windows, begin it with a line such as `#!/bin/sh`';
    const program = /^#![ \t]*([^ \t\n]+)/.exec(firstBytes(file))?.[1];
    if (program === undefined) return undefined;
    if (program.endsWith('\r')) return windowsLines;
    if (image !== undefined)
      return `needs the interpreter ${program}, which cannot be started in the image ${image}`;
    return existsSync(program)
      ? undefined
      : `needs the interpreter ${program}, which is not installed on this node`;
  } catch {
    // The module may have deleted the file or made it unreadable.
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
