/**
 * HTTP workers in the random mix: the workers, the modules for them, and an operator who registers
 * and removes workers.
 */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { WORKER_SILENCE_MS_MIN } from '../../src/records/http-workers.ts';
import type { WorkerRegistration } from '../../src/features/http-workers/runtime/api.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import { MEMORY_VARIABLE } from '../workload/behaviour.ts';
import { WorkerClient } from './client.ts';
import { UnreliableWorker } from './unreliable-worker.ts';

export interface HttpWorkerMix {
  readonly workers: number;
  /** Probability that a command becomes a module for HTTP workers. */
  readonly moduleRate: number;
  /** Probability of each mishap of a worker at each opportunity. */
  readonly mishapRate: number;
}

/** Probability that a simulation has HTTP workers. */
const SEED_RATE = 0.25;
const TYPES = ['a', 'b'];
const LABEL = 'fast';
const GIB = 1024 ** 3;
const OPERATOR_EVERY_MS = 3000;
/** A claim that a live worker has forgotten ends only at its timeout, well before L2 gives up. */
const TIMEOUT_MS_MAX = 12_000;

/** @param isForced Whether the simulation must have HTTP workers, and many modules for them. */
export function drawHttpWorkers(random: Prng, isForced: boolean): HttpWorkerMix | undefined {
  if (!random.chance(SEED_RATE) && !isForced) return undefined;
  return {
    workers: random.int(1, 3),
    moduleRate: random.pick(isForced ? [0.5, 0.9] : [0.2, 0.6]),
    mishapRate: random.pick([0.03, 0.1, 0.2]),
  };
}

/** Turns a simulated command into a module for HTTP workers, without the keys that they refuse. */
export function forWorkers(module: ModuleSpec, workerType: string): ModuleSpec {
  if (module.action.type !== 'run' || module.wait !== undefined) return module;
  const { name, needs, requires, retry, durationMs, timeoutMs, policy } = module;
  const { [MEMORY_VARIABLE]: _used, ...env } = module.env;
  const kept = Object.entries(module).filter(([key]) => KEPT_KEYS.has(key));
  return {
    ...Object.fromEntries(kept),
    name,
    needs,
    action: { type: 'worker', workerType, with: JSON.stringify(module.action.command) },
    env,
    requires: {
      cpu: Math.min(requires.cpu, 2),
      memory: requires.memory,
      labels: [],
      tools: {},
      os: [],
      arch: [],
    },
    retry,
    durationMs,
    timeoutMs,
    effectful: false,
    ...(policy && { policy: { priority: policy.priority, limits: [], hedgeFactor: 0 } }),
  };
}

const KEPT_KEYS: ReadonlySet<string> = new Set<keyof ModuleSpec>([
  'after',
  'condition',
  'continueOnError',
  'excusedItems',
  'files',
  'foreach',
  'together',
]);

export class Fleet {
  readonly #cluster: Cluster;
  readonly #mix: HttpWorkerMix;
  readonly #random: Prng;
  readonly #workers: UnreliableWorker[] = [];
  #spares = 0;
  #stopped = false;

  constructor(cluster: Cluster, mix: HttpWorkerMix, random: Prng) {
    this.#cluster = cluster;
    this.#mix = mix;
    this.#random = random;
  }

  /** Gives some modules to HTTP workers, which start with the first such run. */
  assign(spec: RunSpec): RunSpec {
    if (this.#workers.length === 0) this.#start();
    const random = this.#random;
    const modules = spec.modules.map((module) => {
      if (!random.chance(this.#mix.moduleRate)) return module;
      const changed = forWorkers(module, random.pick(TYPES));
      if (changed === module) return module;
      const requires = { ...changed.requires, labels: random.chance(0.2) ? [LABEL] : [] };
      return { ...changed, requires, timeoutMs: Math.min(changed.timeoutMs, TIMEOUT_MS_MAX) };
    });
    return { ...spec, modules };
  }

  /** Ends the mishaps. The workers continue, so that all runs can finish. */
  stop(): void {
    this.#stopped = true;
    for (const worker of this.#workers) worker.mishapRate = 0;
  }

  #start(): void {
    for (let at = 0; at < this.#mix.workers; at++) {
      const client = new WorkerClient(this.#cluster, this.#drawRegistration(at));
      const random = this.#random.fork(client.id);
      const worker = new UnreliableWorker(this.#cluster, client, random, this.#mix.mishapRate);
      this.#workers.push(worker);
      worker.start();
    }
    this.#operate();
  }

  /** The first worker can run every module, so that all runs can finish. */
  #drawRegistration(at: number): WorkerRegistration {
    const random = this.#random;
    const common = {
      id: `w${at + 1}`,
      slots: random.int(1, 3),
      silenceMs: WORKER_SILENCE_MS_MIN + random.pick([0, 3000]),
    };
    if (at === 0) return { ...common, labels: { [LABEL]: '' }, cpu: 4, memory: 64 * GIB };
    return {
      ...common,
      types: random.pick([[], ['a'], ['b']]),
      labels: random.chance(0.5) ? { [LABEL]: '' } : {},
      memory: random.pick([0, GIB]),
      sendsNoFence: random.chance(0.6),
    };
  }

  #operate(): void {
    const { kernel, nodes } = this.#cluster;
    kernel.after(this.#random.exponential(OPERATOR_EVERY_MS), undefined, () => {
      if (this.#stopped) return;
      if (this.#random.chance(this.#mix.mishapRate))
        this.#random.pick(this.#workers).client.remove(this.#random.pick(nodes), () => undefined);
      else this.#addSpare();
      this.#operate();
    });
  }

  /** Registers a worker that never polls, and perhaps removes it later (S95). */
  #addSpare(): void {
    const { kernel, nodes, checkers } = this.#cluster;
    const id = `spare${++this.#spares}`;
    const client = new WorkerClient(this.#cluster, { id, silenceMs: WORKER_SILENCE_MS_MIN });
    const expected = checkers.httpWorkers.expectRegistered;
    client.register(this.#random.pick(nodes), (error) => {
      if (error !== undefined) return;
      expected.set(id, true);
      if (this.#random.chance(0.5)) return;
      kernel.after(this.#random.exponential(10_000), undefined, () => {
        if (this.#stopped) return;
        expected.delete(id);
        client.remove(this.#random.pick(nodes), (failure) => {
          if (failure === undefined) expected.set(id, false);
        });
      });
    });
  }
}
