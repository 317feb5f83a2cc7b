/** The cgroup of one execution, with all its steps and services, or of one pooled process. */
import { mkdirSync } from 'node:fs';
import { assert } from '../../../core/lib/assert.ts';
import { sizeText } from '../../../core/text/size.ts';
import type { EndHead } from '../../shared/messages.ts';
import { fieldOf, killGroup, readControl, removeGroup, writeControl } from './files.ts';
import type { Limits } from './limits.ts';

/** The kernel's peak counts as exact if the page cache in it is at most this share or this size. */
const CACHE_SHARE_MAX = 0.1;
export const CACHE_BYTES_MAX = 4 * 2 ** 20;

export type Usage = Pick<EndHead, 'memory' | 'memoryExact' | 'cpuMs'>;

/** A group's peak memory in bytes and its CPU time in microseconds. Neither can be reset. */
export interface Readings {
  readonly peak: number;
  readonly cpuUs: number;
}

interface Counters extends Readings {
  readonly oomKills: number;
  readonly refusedForks: number;
}

/** A group in which a launcher has created its next child, and which has no other process. */
export interface PreparedCgroup {
  readonly directory: string;
  /** What earlier commands have used in it. */
  readonly readings?: Readings;
}

export interface CgroupInit {
  /** The directory to create, unless a prepared group is taken. */
  readonly directory: string;
  readonly limits: Limits | undefined;
  /** Whether the first process may bring its group along, which is faster than moving the process. */
  readonly takesPrepared: boolean;
  /** The set in which the group lists its directory while it owns it. */
  readonly used: Set<string>;
}

export class Cgroup {
  /** The limits, if they are enforced. */
  readonly limits: Limits | undefined;
  readonly #init: CgroupInit;
  /** The group's directory, while it owns one. */
  #directory: string | undefined;
  #state: 'new' | 'entered' | 'ended' = 'new';
  #wasKilled = false;
  /** The last readings of a group that was given back. */
  #last: Readings | undefined;
  /** The counters at the start of the current execution. */
  #base: Counters = { peak: 0, cpuUs: 0, oomKills: 0, refusedForks: 0 };
  /** The largest page cache that was ever seen in the group. */
  #cacheMax = 0;
  /** The most memory without page cache that was seen during the current execution. */
  #heldMax = 0;

  constructor(init: CgroupInit) {
    this.#init = init;
    this.limits = init.limits;
  }

  /**
   * Admits a process that has not run user code yet. Throws if the group or a limit cannot be set up.
   * @param prepared The group that the process is in.
   * @returns The directory of the group that the process must join, or '' if it is there already.
   */
  enter(prepared?: PreparedCgroup): string {
    assert(this.#state !== 'ended', 'a process cannot enter a cgroup that has ended');
    if (this.#state === 'entered') return this.#directory!;
    const taken = this.#init.takesPrepared ? prepared : undefined;
    const { directory } = taken ?? this.#init;
    if (taken === undefined) mkdirSync(directory);
    try {
      if (this.limits !== undefined) setLimits(directory, this.limits);
    } catch (error) {
      void removeGroup(directory);
      throw error;
    }
    this.#state = 'entered';
    this.#directory = directory;
    this.#base = { ...this.#base, ...taken?.readings };
    this.#init.used.add(directory);
    return taken === undefined ? directory : '';
  }

  /**
   * Returns a prepared group to its launcher, after its only command has exited. Returns false, and
   * keeps the group, if it has been killed or removed.
   */
  giveBack(readings: Readings): boolean {
    if (this.#wasKilled || this.#state === 'ended') return false;
    this.#last = readings;
    this.#end();
    return true;
  }

  #end(): void {
    if (this.#directory !== undefined) this.#init.used.delete(this.#directory);
    this.#directory = undefined;
    this.#state = 'ended';
  }

  /** Starts counting for the next execution of a pooled process. */
  restart(): void {
    this.#heldMax = 0;
    this.#base = {
      peak: Number(this.#read('memory.peak')),
      cpuUs: this.#field('cpu.stat', 'usage_usec') ?? 0,
      oomKills: this.#field('memory.events', 'oom_kill') ?? 0,
      refusedForks: this.limits === undefined ? 0 : (this.#field('pids.events', 'max') ?? 0),
    };
  }

  /** Notes how the group's memory is divided, and returns the size of its page cache. */
  sample(): number {
    const text = this.#read('memory.stat');
    const bytes = (name: string): number => fieldOf(text, name) ?? 0;
    // Shared memory and tmpfs count as files, but the kernel cannot drop them.
    const cache = bytes('file') - bytes('shmem') + bytes('slab_reclaimable');
    this.#cacheMax = Math.max(this.#cacheMax, cache);
    this.#heldMax = Math.max(this.#heldMax, bytes('anon') + bytes('shmem'));
    return cache;
  }

  /**
   * Returns what the current execution has used. The kernel's peak includes page cache, and in a
   * reused group it may be that of an earlier execution. In both cases, `memory` is a lower bound.
   * @param sampled The peak that sampling the processes has found.
   */
  usage(sampled: number): Usage {
    const cpuUs = this.#last?.cpuUs ?? this.#field('cpu.stat', 'usage_usec');
    const cpu = cpuUs === undefined ? {} : { cpuMs: Math.round((cpuUs - this.#base.cpuUs) / 1000) };
    const peak = this.#last?.peak ?? Number(this.#read('memory.peak'));
    const isOwn = peak > this.#base.peak;
    const cache = peak > CACHE_BYTES_MAX ? this.sample() : 0;
    const negligible = Math.max(peak * CACHE_SHARE_MAX, CACHE_BYTES_MAX);
    if (isOwn && this.#cacheMax <= negligible) return { memory: peak, memoryExact: true, ...cpu };
    // A cache that has shrunk may have been larger between two samples, so it cannot be deducted.
    const deduced = isOwn && this.#cacheMax - cache <= CACHE_BYTES_MAX ? peak - this.#cacheMax : 0;
    const memory = Math.max(sampled, this.#heldMax, deduced);
    return memory === 0 ? cpu : { memory, ...cpu };
  }

  /** Returns the number of OOM kills in the current execution, or undefined if they are not counted. */
  oomKills(): number | undefined {
    const kills = this.#field('memory.events', 'oom_kill');
    return kills === undefined ? undefined : kills - this.#base.oomKills;
  }

  /** Explains an OOM kill, unless its cause was outside the group. */
  memoryLimitMessage(): string | undefined {
    const { limits } = this;
    if (limits === undefined || !this.#field('memory.events', 'oom')) return undefined;
    const exceeded = `the module exceeded its memory limit of ${sizeText(limits.memory)}`;
    return limits.isDeclared
      ? `${exceeded}; raise \`requires.memory\`, or set \`retry.memory\``
      : `${exceeded}, which this node sets for modules without \`requires.memory\``;
  }

  /** Adds the process limit to the message of a failure, if the execution has reached it. */
  withProcessLimit(message: string): string {
    const { limits } = this;
    if (limits === undefined) return message;
    if ((this.#field('pids.events', 'max') ?? 0) <= this.#base.refusedForks) return message;
    // Before Linux 6.12, the count includes refusals by the limit of all modules together.
    const peak = Number(this.#read('pids.peak')) || Infinity;
    return peak < limits.processes
      ? `${message}; the node's modules together reached their limit of processes and threads`
      : `${message}; the module reached its limit of ${limits.processes} processes and threads`;
  }

  /** Kills all processes in the group. Resolves to whether they are gone. */
  async kill(): Promise<boolean> {
    this.#wasKilled = true;
    return this.#directory === undefined || (await killGroup(this.#directory));
  }

  /** Kills all processes and removes the group, in the background unless it is empty. */
  remove(): void {
    if (this.#directory !== undefined) void removeGroup(this.#directory);
    this.#end();
  }

  #read(name: string): string {
    return this.#directory === undefined ? '' : readControl(this.#directory, name);
  }

  #field(file: string, name: string): number | undefined {
    return fieldOf(this.#read(file), name);
  }
}

function setLimits(directory: string, { memory, cpuWeight, processes }: Limits): void {
  writeControl(directory, 'memory.oom.group', 1);
  writeControl(directory, 'memory.max', memory);
  writeControl(directory, 'cpu.weight', cpuWeight);
  writeControl(directory, 'pids.max', processes);
}
