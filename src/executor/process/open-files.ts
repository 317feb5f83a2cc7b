/**
 * Finds the soft limit on open files that the node was started with, so that it can be restored for
 * commands. Node.js raises the limit to the maximum at startup, and child processes inherit the
 * raised limit. That makes programs that close every possible descriptor very slow. The node's
 * parent process still has the original limit.
 */
import { limitsOf, textOf } from '../../io/process-limits.ts';

/**
 * The default open-file limits of a systemd service. They cannot be read from the parent process,
 * because systemd itself runs with different limits.
 */
const SERVICE_SOFT = 1024;
const SERVICE_HARD = 524_288;
/**
 * How many ancestor processes are inspected at most. The node may run under wrappers such as npm.
 */
const ANCESTORS_MAX = 8;

/** Returns the original soft limit, or 0 if it is unchanged or cannot be determined. */
export function openFilesAtStart(): number {
  const own = limitsOf('self').openFiles;
  if (own === undefined) return 0;
  for (let pid = process.ppid, step = 0; pid > 0 && step < ANCESTORS_MAX; step++) {
    const name = textOf(`/proc/${pid}/comm`).trim();
    if (name === 'systemd') return own.hard === SERVICE_HARD ? SERVICE_SOFT : 0;
    const limit = limitsOf(pid).openFiles;
    if (limit === undefined || limit.hard !== own.hard) return 0;
    if (limit.soft < own.soft) return limit.soft;
    // Continue with the next ancestor only if this one is a Node.js process too, such as npm.
    // Such a process has also raised its limit.
    if (!/^(?:node|npm|npx|MainThread)/.test(name)) return 0;
    pid = Number(/^PPid:\s*(\d+)$/m.exec(textOf(`/proc/${pid}/status`))?.[1] ?? 0);
  }
  return 0;
}
