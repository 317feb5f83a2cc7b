/**
 * Reads the lines that are typed in a node's terminal, without ever stopping the node.
 *
 * The kernel stops a background job that reads its terminal (SIGTTIN), and Ctrl-Z and `bg` can make
 * the node one at any time. `process.stdin` reads whenever there is input, so this file polls
 * instead, and checks before each read that the node is in the foreground.
 */
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { tryOr } from '../../errors.ts';
import { textOf } from '../../io/process-limits.ts';
import { runProgram } from '../../process/run-program.ts';

/** A terminal delivers no longer line. */
const LINE_BYTES_MAX = 4096;
/** After a slower check, the job may have been suspended and continued in the background. */
const CHECK_MS_MAX = 200;

/** Whether standard input is a terminal whose foreground job includes this process. */
export async function isInForeground(): Promise<boolean> {
  if (process.platform === 'win32' || !process.stdin.isTTY) return false;
  const [own, foreground] = await processGroups();
  return foreground !== undefined && own === foreground;
}

/** Returns the IDs of this process's group and of its terminal's foreground group. */
async function processGroups(): Promise<(string | undefined)[]> {
  if (process.platform === 'linux') {
    const stat = textOf('/proc/self/stat');
    const [, , own, , , foreground] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return [own, foreground];
  }
  const { stdout } = await runProgram({
    argv: ['ps', '-o', 'pgid=', '-o', 'tpgid=', '-p', String(process.pid)],
    timeoutMs: CHECK_MS_MAX,
  });
  return stdout.trim().split(/\s+/);
}

/** Returns the complete lines that were typed since the last call, or '' in the background. */
export async function readTypedLines(): Promise<string> {
  const startedAt = performance.now();
  if (!(await isInForeground()) || performance.now() - startedAt > CHECK_MS_MAX) return '';
  return tryOr(readAvailable, '');
}

function readAvailable(): string {
  // The shell shares standard input, so only a separate descriptor may be made non-blocking.
  const terminal = openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK);
  const buffer = Buffer.alloc(LINE_BYTES_MAX);
  let length = 0;
  // Each read returns one line, and fails with EAGAIN once there is none.
  const readLine = (): number => readSync(terminal, buffer, length, buffer.length - length, null);
  for (let count = tryOr(readLine, 0); count > 0; count = tryOr(readLine, 0)) length += count;
  closeSync(terminal);
  return buffer.toString('utf8', 0, length);
}
