/**
 * Node.js raises its soft limit of open files as it starts, as far as it may, and all that it starts inherits that. Programs
 * that close each possible file at their start get very slow then, so commands get the limit back that the node was
 * started with. Whoever started the node still has it.
 */
import { limitsOf, textOf } from '../../process-limits.ts';

/** What systemd gives a service that says nothing of it; the manager's own limits are other ones. */
const SERVICE_SOFT = 1024;
const SERVICE_HARD = 524_288;
/** Wrappers around wrappers. */
const ANCESTORS_MAX = 8;

/** @returns 0 when the limit is as it was, or nobody can tell how it was. */
export function openFilesAtStart(): number {
  const own = limitsOf('self').openFiles;
  if (own === undefined) return 0;
  for (let pid = process.ppid, step = 0; pid > 0 && step < ANCESTORS_MAX; step++) {
    const name = textOf(`/proc/${pid}/comm`).trim();
    if (name === 'systemd') return own.hard === SERVICE_HARD ? SERVICE_SOFT : 0;
    const limit = limitsOf(pid).openFiles;
    if (limit === undefined || limit.hard !== own.hard) return 0;
    if (limit.soft < own.soft) return limit.soft;
    // Another Node.js, as npm or the wrapper of an old version, has raised its own.
    if (!/^(?:node|npm|npx|MainThread)/.test(name)) return 0;
    pid = Number(/^PPid:\s*(\d+)$/m.exec(textOf(`/proc/${pid}/status`))?.[1] ?? 0);
  }
  return 0;
}
