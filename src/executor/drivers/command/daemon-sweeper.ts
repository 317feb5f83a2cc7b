/** Kills daemons that left the process group and session of a command that has since ended. */
import { performance } from 'node:perf_hooks';
import { ProcessTable, readNewerProcesses } from '../../process/process-table.ts';
import { processGroupsOf, type JobTools } from '../job.ts';
import type { Launchers } from './launchers.ts';

/**
 * The shortest delay between the end of a command and the scan (sweep) for processes that it left
 * behind.
 */
const SWEEP_MS = 500;
/**
 * The delay before a sweep is at least 20 times the duration of the previous sweep, so sweeping
 * takes at most 5 % of the time.
 */
const SWEEP_SHARE = 20;

export class DaemonSweeper {
  readonly #tools: JobTools;
  readonly #launchers: Launchers;
  #scheduled = false;
  #waitMs = SWEEP_MS;

  constructor(tools: JobTools, launchers: Launchers) {
    this.#tools = tools;
    this.#launchers = launchers;
  }

  /** Schedules one sweep; further calls are coalesced. */
  schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setTimeout(() => this.#sweep(), this.#waitMs);
  }

  #sweep(): void {
    this.#scheduled = false;
    const { init, jobs, killer } = this.#tools;
    const startedAt = performance.now();
    const own = `${init.scope}/${init.boot}-`;
    const owns = (mark: string): boolean => {
      // A job's SKEIN_EXECUTION value ends in the numeric job ID. The values of launchers and
      // pooled processes end in a name, so they never match.
      const id = mark.startsWith(own) ? Number(mark.slice(own.length)) : Number.NaN;
      return !Number.isNaN(id) && !jobs.has(id);
    };
    const running = processGroupsOf(jobs);
    const groups = new Set(this.#launchers.dismissHolding((pid) => running.has(pid)));
    const query = { groups, owns, known: new Map<number, string>() };
    try {
      if (groups.size > 0 || new ProcessTable(readNewerProcesses()).findTree(query).length > 0)
        void killer.kill(query);
    } catch {
      // The process table cannot be read at the moment, so try again later.
      this.schedule();
    }
    this.#waitMs = Math.max(SWEEP_MS, (performance.now() - startedAt) * SWEEP_SHARE);
  }
}
