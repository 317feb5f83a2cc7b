/**
 * Finds the soft limit on open files that the node was started with, so that commands can get it
 * back. Node.js raises that limit to the maximum at startup and its children inherit it, which
 * makes programs that close every possible descriptor very slow. The node's parent process still
 * has the original limit.
 */
import { limitsOf, textOf } from '../../process-limits.ts';

/**
 * The default limits of a systemd service. They differ from the limits of systemd's own process.
 */
const SERVICE_SOFT = 1024;
const SERVICE_HARD = 524_288;
/** The number of nested wrapper processes, such as npm, to look through. */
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
    // Look further up only if the parent is also Node.js (npm, or an old version's wrapper), which
    // has raised its own limit.
    if (!/^(?:node|npm|npx|MainThread)/.test(name)) return 0;
    pid = Number(/^PPid:\s*(\d+)$/m.exec(textOf(`/proc/${pid}/status`))?.[1] ?? 0);
  }
  return 0;
}
