/**
 * Detects whether this process was started to outlive its terminal, for example with `nohup`. The
 * process inherits an ignored SIGHUP, but Node.js resets that at startup, so this file relies on
 * indirect evidence.
 */
import { basename } from 'node:path';
import { textOf } from '../io/process-limits.ts';

const O_ACCMODE = 3;
const O_WRONLY = 1;

export function ignoresHangup(env: Readonly<Record<string, string | undefined>>): boolean {
  return (
    // After `nohup skein`, `$_` is the path of `nohup`: the shell sets it to the program that it
    // starts, and `nohup` then execs Skein.
    basename(env['_'] ?? '') === 'nohup' || hasUnreadableInput() || parentIgnoresHangup()
  );
}

/** Whether stdin is open for writing only. `nohup` sets up stdin that way if it was a terminal. */
function hasUnreadableInput(): boolean {
  const flags = /^flags:\s*([0-7]+)$/m.exec(textOf('/proc/self/fdinfo/0'))?.[1];
  return flags !== undefined && (Number.parseInt(flags, 8) & O_ACCMODE) === O_WRONLY;
}

/**
 * Whether the parent process ignores SIGHUP, as after `trap '' HUP`. Its children are then meant to
 * ignore it too.
 */
function parentIgnoresHangup(): boolean {
  const ignored = /^SigIgn:\s*[0-9a-f]*([0-9a-f])$/m.exec(textOf(`/proc/${process.ppid}/status`));
  return process.ppid > 1 && (Number.parseInt(ignored?.[1] ?? '0', 16) & 1) === 1;
}
