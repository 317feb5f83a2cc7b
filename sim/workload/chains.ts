/**
 * A user whose effectful modules fail at random, and who keeps repeating `rerun --failed` and
 * `--resume` on any run of a chain, sometimes through two nodes at once.
 */
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { findRun } from '../../src/core/cell/state/accessors.ts';
import { producersOf } from '../../src/core/cell/state/foreach.ts';
import { isRunFinal, type RunRecord } from '../../src/core/cell/state/state.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import type { Cluster } from '../cluster.ts';
import type { KnownRun, ReplyCallback, SimClient } from '../history/sim-client.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { commandOf } from './behaviour.ts';

/** The modules whose names start with this fail at `FAILURE_RATE`. */
const UNRELIABLE = 'unreliable';
const FAILURE_RATE = 0.5;
/** The user continues this many of the most recent chains. */
const CHAINS_MAX = 2;
const NEW_CHAIN_RATE = 0.15;
const RESUME_RATE = 0.3;
const WHOLE_RATE = 0.05;
const CANCEL_RATE = 0.1;
/** Probability that a step sends two different requests at once. */
const DOUBLE_RATE = 0.3;

/** Builds something, sends a list of invoices, and then reports that. */
const INVOICES: RunSpec = {
  name: 'invoices',
  params: {},
  env: {},
  bundles: {},
  modules: [
    { name: 'build', needs: [], effectful: false },
    {
      name: `${UNRELIABLE}-send`,
      needs: [0],
      effectful: true,
      foreach: { source: { type: 'list', values: [1, 2, 3] }, failFast: false, parallelMax: 0 },
    } as const,
    { name: `${UNRELIABLE}-report`, needs: [1], effectful: true },
  ].map((module) => ({
    action: { type: 'run', command: commandOf({ kind: 'ok', durationMs: 30 }) },
    env: {},
    requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs: 30_000,
    retry: { attempts: 1, backoffMs: 200, factor: 2, jitter: true, capMs: 5000 },
    durationMs: 0,
    ...module,
  })),
};

export class ChainUser {
  readonly #cluster: Cluster;
  readonly #random: Prng;
  readonly #unwanted: Set<RunId>;
  /** The acknowledged runs of each chain. */
  readonly #chains: KnownRun[][] = [];
  #keys = 0;
  #stopped = false;
  /** Number of acknowledged reruns and resumes. */
  continued = 0;

  /** @param unwanted Receives the runs that the user tries to cancel. */
  constructor(cluster: Cluster, random: Prng, unwanted = new Set<RunId>()) {
    this.#unwanted = unwanted;
    this.#cluster = cluster;
    this.#random = random;
  }

  /** @param everyMs The mean interval between two steps. */
  start(clients: readonly SimClient[], everyMs: number): void {
    const failures = this.#random.fork('failures');
    for (const node of this.#cluster.nodes) {
      const others = node.failsModule;
      node.failsModule = (name) =>
        name.startsWith(UNRELIABLE) ? failures.chance(FAILURE_RATE) : others?.(name) === true;
    }
    const next = (): void => {
      this.#cluster.kernel.after(this.#random.exponential(everyMs), undefined, () => {
        if (this.#stopped) return;
        this.#step(this.#random.pick(clients));
        next();
      });
    };
    next();
  }

  stop(): void {
    this.#stopped = true;
  }

  #step(client: SimClient): void {
    const random = this.#random;
    if (this.#chains.length === 0 || random.chance(NEW_CHAIN_RATE)) {
      const key = this.#newKey();
      const chain: KnownRun[] = [];
      client.submit(random.pick(this.#cluster.nodes), INVOICES, key, (error, run) => {
        this.#joins(chain, key)(error, run);
        if (run !== undefined && this.#chains.push(chain) > CHAINS_MAX) this.#chains.shift();
      });
      return;
    }
    const chain = random.pick(this.#chains);
    this.#continue(client, chain);
    if (random.chance(DOUBLE_RATE)) this.#continue(client, chain);
  }

  #continue(client: SimClient, chain: KnownRun[]): void {
    const random = this.#random;
    const [node, named] = [random.pick(this.#cluster.nodes), random.pick(chain)];
    const key = this.#newKey();
    const resumed = random.chance(RESUME_RATE) ? resumeOf(node, named) : undefined;
    const isWhole = resumed === undefined && random.chance(WHOLE_RATE);
    this.#cluster.checkers.chains.requested(key, named.runId, isWhole ? 'whole' : 'rest');
    const done: ReplyCallback<KnownRun> = (error, run) => {
      this.#joins(chain, key)(error, run);
      if (run === undefined) return;
      this.continued += 1;
      if (!random.chance(CANCEL_RATE)) return;
      this.#unwanted.add(run.runId);
      client.cancel(node, run, () => undefined);
    };
    if (resumed === undefined) client.rerun(node, named, !isWhole, key, done);
    else client.submit(node, resumed, key, done);
  }

  #joins(chain: KnownRun[], key: string): ReplyCallback<KnownRun> {
    return (_error, run) => {
      if (run === undefined) return;
      this.#cluster.checkers.requests.answered(key, run.runId);
      chain.push(run);
    };
  }

  #newKey(): string {
    this.#keys += 1;
    return `chain-${this.#keys}`;
  }
}

/** Returns what `skein run --resume` would submit, if the node knows that the run has finished. */
function resumeOf({ replica }: SimNode, { runId }: KnownRun): RunSpec | undefined {
  if (replica === undefined) return undefined;
  const run = findRun(replica.state, runId);
  if (run === undefined || !isRunFinal(run.phase)) return undefined;
  return { ...INVOICES, resumes: { run: run.runId, modules: reusedModules(run) } };
}

function reusedModules(run: RunRecord): NonNullable<RunSpec['resumes']>['modules'] {
  return INVOICES.modules.flatMap(({ foreach }, module) => {
    const items = producersOf(run, module).map(({ phase }, at) =>
      phase === 'succeeded' ? at + 1 : 0,
    );
    if (items.every((item) => item === 0)) return [];
    return [{ module, earlier: module, forced: false, ...(foreach && { items }) }];
  });
}
