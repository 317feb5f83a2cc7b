/**
 * Clients that repeat work: they resubmit earlier pipelines in which some modules are cached, and
 * rerun finished runs.
 */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import type { Cluster } from '../cluster.ts';
import type { KnownRun, SimClient } from '../history/sim-client.ts';
import type { Prng } from '../kernel/prng.ts';
import { ITEM_ONLY_VARIABLE } from './behaviour.ts';
import { ChainUser } from './chains.ts';

export interface RepeatMix {
  /** Probability that an eligible module is cached. */
  readonly cacheRate: number;
  /** Probability that a submit repeats a recent pipeline. */
  readonly againRate: number;
  /** Mean interval in ms between two reruns; 0 disables reruns. */
  readonly rerunEveryMs: number;
  readonly failedOnlyRate: number;
  /** Mean interval in ms between two steps of the user in `chains.ts`; 0 disables that user. */
  readonly chainEveryMs: number;
}

/** The pipeline or run to repeat is picked from this many most recent ones. */
const AMONG = 6;
/** Probability that a repeated pipeline has longer lists. */
const GROWN_RATE = 0.5;

/**
 * Draws the settings for repeated submits and reruns. For most seeds it returns undefined, which
 * disables them.
 */
export function drawRepeats(random: Prng): RepeatMix | undefined {
  if (random.chance(0.6)) return undefined;
  return {
    cacheRate: random.pick([0, 0.5, 1]),
    againRate: random.pick([0.2, 0.6]),
    rerunEveryMs: random.pick([0, 1000, 4000]),
    failedOnlyRate: random.pick([0, 0.5, 1]),
    chainEveryMs: random.fork('chains').pick([0, 700, 2000]),
  };
}

export class Repeating {
  readonly #cluster: Cluster;
  readonly #mix: RepeatMix;
  readonly #random: Prng;
  readonly #lists: Prng;
  readonly #recent: RunSpec[] = [];
  readonly #chains: ChainUser;
  #stopped = false;
  reruns = 0;

  /** @param unwanted Receives the runs that a client tries to cancel. */
  constructor(cluster: Cluster, mix: RepeatMix, random: Prng, unwanted: Set<RunId>) {
    this.#cluster = cluster;
    this.#mix = mix;
    this.#random = random;
    this.#lists = random.fork('lists');
    this.#chains = new ChainUser(cluster, random.fork('chains'), unwanted);
  }

  /** Returns the pipeline to submit: a recent one, perhaps with longer lists, or `drawn` with some modules cached. */
  instead(drawn: RunSpec): RunSpec {
    if (this.#recent.length > 0 && this.#random.chance(this.#mix.againRate))
      return this.#maybeGrown(this.#random.pick(this.#recent));
    const spec = { ...drawn, modules: drawn.modules.map((module) => this.#maybeCached(module)) };
    this.#recent.push(spec);
    if (this.#recent.length > AMONG) this.#recent.shift();
    return spec;
  }

  /**
   * Randomly enables caching for a module. A simulated module's output depends on its name, so the
   * name is added to its environment to make it part of the cache key. It also depends on the values
   * of its dependencies, which a real command would have to refer to, unless it uses only its item.
   */
  #maybeCached(module: ModuleSpec): ModuleSpec {
    if (module.effectful || !this.#random.chance(this.#mix.cacheRate)) return module;
    const isItemOnly = module.foreach !== undefined && this.#lists.chance(0.5);
    const reads = isItemOnly ? { [ITEM_ONLY_VARIABLE]: '1' } : { READS: '${{ toJSON(needs) }}' };
    return { ...module, cache: true, env: { ...module.env, NAME: module.name, ...reads } };
  }

  /** Randomly inserts a new value into each literal list, which moves the items after it. */
  #maybeGrown(spec: RunSpec): RunSpec {
    if (!this.#lists.chance(GROWN_RATE)) return spec;
    const modules = spec.modules.map((module): ModuleSpec => {
      const { foreach, excusedItems } = module;
      if (foreach?.source.type !== 'list' || excusedItems !== undefined) return module;
      const { values } = foreach.source;
      const grown = values.toSpliced(
        this.#lists.int(0, values.length),
        0,
        this.#lists.int(100, 102),
      );
      return { ...module, foreach: { ...foreach, source: { ...foreach.source, values: grown } } };
    });
    return { ...spec, modules };
  }

  /**
   * @param known The acknowledged runs, newest last. New reruns are appended.
   * @param newKey Returns a new request key.
   */
  start(clients: readonly SimClient[], known: KnownRun[], newKey: () => string): void {
    const { rerunEveryMs, chainEveryMs } = this.#mix;
    if (chainEveryMs > 0) this.#chains.start(clients, chainEveryMs);
    if (rerunEveryMs > 0) this.#nextRerun(clients, known, newKey);
  }

  #nextRerun(clients: readonly SimClient[], known: KnownRun[], newKey: () => string): void {
    this.#cluster.kernel.after(this.#random.exponential(this.#mix.rerunEveryMs), undefined, () => {
      if (this.#stopped) return;
      const before = known.at(-this.#random.int(1, AMONG));
      if (before !== undefined) this.#rerun(this.#random.pick(clients), before, newKey(), known);
      this.#nextRerun(clients, known, newKey);
    });
  }

  /** Sends the same rerun to two nodes with one key, which must create only one run. */
  #rerun(client: SimClient, before: KnownRun, key: string, known: KnownRun[]): void {
    const failedOnly = this.#random.chance(this.#mix.failedOnlyRate);
    this.#cluster.checkers.chains.requested(key, before.runId, failedOnly ? 'rest' : 'whole');
    for (const node of [
      this.#random.pick(this.#cluster.nodes),
      this.#random.pick(this.#cluster.nodes),
    ]) {
      client.rerun(node, before, failedOnly, key, (_error, value) => {
        if (value === undefined) return;
        this.#cluster.checkers.requests.answered(key, value.runId);
        if (known.some(({ runId }) => runId === value.runId)) return;
        known.push(value);
        this.reruns += 1;
      });
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#chains.stop();
  }
}
