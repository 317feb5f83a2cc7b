/**
 * Measures the calls of one pooled process. Its cgroup counts for the life of the process, so a call
 * is measured against a reading at its start. Quick calls skip the readings, which would slow them.
 */
import { performance } from 'node:perf_hooks';
import type { Usage, Cgroup } from '../../process/cgroups/cgroup.ts';
import { memoryOf, type MemoryUse, type MemoryWatch } from '../../process/memory-watch.ts';
import { outOfMemoryMessage } from '../job.ts';

/** The counters are read at most this often, and only a call that lasts this long is measured. */
const READING_MS = 10;

/** What one call has used. The explanations are valid until the process starts another call. */
export class CallUse {
  readonly memory: MemoryUse;
  /** The figures of the cgroup, once the call has ended. */
  counted: Usage | undefined;

  constructor(memory: MemoryUse) {
    this.memory = memory;
  }

  get usage(): Usage {
    return this.counted ?? memoryOf(this.memory);
  }

  /** Returns undefined unless the OOM killer has killed one of the call's processes. */
  outOfMemoryMessage(): string | undefined {
    const { cgroup, oomKilled } = this.memory;
    const kills = cgroup?.oomKills() ?? Number(oomKilled);
    return kills > 0 ? outOfMemoryMessage(this.usage.memory ?? 0, cgroup) : undefined;
  }

  withProcessLimit(message: string): string {
    return this.memory.cgroup?.withProcessLimit(message) ?? message;
  }
}

export class CallMeter {
  readonly #watch: MemoryWatch;
  readonly #pid: number;
  readonly #cgroup: Cgroup | undefined;
  #current: { readonly use: CallUse; readonly hasReading: boolean } | undefined;
  /** When the latest reading was taken. The first call needs none, and pays for the start. */
  #readAt: number | undefined;

  constructor(watch: MemoryWatch, pid: number, cgroup: Cgroup | undefined) {
    this.#watch = watch;
    this.#pid = pid;
    this.#cgroup = cgroup;
  }

  begin(): CallUse {
    const isFirst = this.#readAt === undefined;
    const use = new CallUse(this.#watch.begin(this.#pid, isFirst, this.#cgroup));
    const { since } = use.memory;
    const hasReading = since - (this.#readAt ?? -Infinity) >= READING_MS;
    if (hasReading && !isFirst) this.#cgroup?.restart();
    if (hasReading) this.#readAt = since;
    this.#current = { use, hasReading };
    return use;
  }

  /** @param isKilled Whether the process died of SIGKILL. */
  end(isKilled: boolean): void {
    if (this.#current === undefined) return;
    const { use, hasReading } = this.#current;
    this.#current = undefined;
    this.#watch.end(use.memory, isKilled);
    if (hasReading && performance.now() - use.memory.since >= READING_MS)
      use.counted = this.#cgroup?.usage(use.memory.peak);
  }
}
