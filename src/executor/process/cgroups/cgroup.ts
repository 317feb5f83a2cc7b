/** The cgroup of one execution, with all its steps and services, or of one pooled process. */
import { mkdirSync } from 'node:fs';
import { assert } from '../../../core/lib/assert.ts';
import { sizeText } from '../../../core/text/size.ts';
import type { EndHead } from '../../shared/messages.ts';
import { fieldOf, killGroup, readControl, removeGroup, writeControl } from './files.ts';
import type { Limits } from './limits.ts';

/** The kernel's peak counts as exact if the page cache in it is at most this share or this size. */
const CACHE_SHARE_MAX = 0.1;
const CACHE_BYTES_MAX = 4 * 2 ** 20;

export type Usage = Pick<EndHead, 'memory' | 'memoryExact' | 'cpuMs'>;

/** The kernel's counters, which cannot be reset. */
interface Counters {
  readonly peak: number;
  readonly cpuUs: number;
  readonly oomKills: number;
  readonly refusedForks: number;
}

export class Cgroup {
  /** The limits, if they are enforced. */
  readonly limits: Limits | undefined;
  readonly #used: Set<string>;
  /** The directories to remove at the end. */
  readonly #owned: string[] = [];
  #directory: string;
  #state: 'new' | 'entered' | 'removed' = 'new';
  /** The counters at the start of the current execution. */
  #base: Counters = { peak: 0, cpuUs: 0, oomKills: 0, refusedForks: 0 };
  /** The largest page cache that was ever seen in the group. */
  #cacheMax = 0;
  /** The most memory without page cache that was seen during the current execution. */
  #heldMax = 0;

  /** @param used The set in which the group lists its directories until it is removed. */
  constructor(directory: string, limits: Limits | undefined, used = new Set<string>()) {
    this.#directory = directory;
    this.limits = limits;
    this.#used = used;
  }

  /**
   * Admits a process that has not run user code yet. Throws if the group or a limit cannot be set up.
   * @param prepared A new group that has only this process. The first process brings its group
   * along, because moving a process takes milliseconds.
   * @returns The directory of the group that the process must join, or '' if it is there already.
   */
  enter(prepared?: string): string {
    assert(this.#state !== 'removed', 'a process cannot enter a removed cgroup');
    if (prepared !== undefined) this.#own(prepared);
    if (this.#state === 'entered') return this.#directory;
    if (prepared === undefined) {
      mkdirSync(this.#directory);
      this.#own(this.#directory);
    } else this.#directory = prepared;
    if (this.limits !== undefined) this.#limit(this.limits);
    this.#state = 'entered';
    return prepared === undefined ? this.#directory : '';
  }

  #own(directory: string): void {
    this.#owned.push(directory);
    this.#used.add(directory);
  }

  #limit({ memory, cpuWeight, processes }: Limits): void {
    writeControl(this.#directory, 'memory.oom.group', 1);
    writeControl(this.#directory, 'memory.max', memory);
    writeControl(this.#directory, 'cpu.weight', cpuWeight);
    writeControl(this.#directory, 'pids.max', processes);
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
   * pooled process it may be that of an earlier execution. In both cases, `memory` is a lower bound.
   * @param sampled The peak that sampling the processes has found.
   */
  usage(sampled: number): Usage {
    const cpuUs = this.#field('cpu.stat', 'usage_usec');
    const cpu = cpuUs === undefined ? {} : { cpuMs: Math.round((cpuUs - this.#base.cpuUs) / 1000) };
    const peak = Number(this.#read('memory.peak'));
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
    return this.#state !== 'entered' || (await killGroup(this.#directory));
  }

  /** Kills all processes and removes the group, in the background unless it is empty. */
  remove(): void {
    this.#state = 'removed';
    for (const directory of this.#owned.splice(0)) {
      this.#used.delete(directory);
      void removeGroup(directory);
    }
  }

  #read(name: string): string {
    return this.#state === 'entered' ? readControl(this.#directory, name) : '';
  }

  #field(file: string, name: string): number | undefined {
    return fieldOf(this.#read(file), name);
  }
}
