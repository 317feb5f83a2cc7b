/** Simulates one run of a pipeline on a formed cluster, with only the faults from a script. */
import { countOf, isRunFinal, type RunRecord } from '../../src/core/cell/state/state.ts';
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { uuidV7 } from '../../src/core/lib/uuid-v7.ts';
import { Cluster } from '../cluster.ts';
import { FORMATION_MS, isFormed } from '../runner/formation.ts';
import { WALL_EPOCH_MS } from '../kernel/kernel.ts';
import { DEFAULT_SETTINGS } from './default-settings.ts';
import type { ScriptLine } from './script.ts';
import { ScriptPlayer } from './script-player.ts';
import { Submission } from './submission.ts';
import { TakeoverWatcher, type TakeoverEvent } from './takeovers.ts';

/** Time for the nodes to settle before the run is submitted. */
const SETTLE_MS = 2000;
/** Time simulated after the run ends, so that all nodes learn of it. */
const AFTER_MS = 1000;
/** Time after the last fault in which the sides of a partition may merge. */
const MERGE_MS = 30_000;

export interface OwnRunInit {
  readonly seed: string;
  readonly nodes: number;
  readonly slots: number;
  readonly spec: RunSpec;
  readonly script: readonly ScriptLine[];
  /** Time limit in virtual ms, measured from the submission. */
  readonly limitMs: number;
  readonly mutants: readonly string[];
}

export class OwnRun {
  readonly cluster: Cluster;
  readonly #init: OwnRunInit;
  #player: ScriptPlayer | undefined;
  /** Virtual time of the submission. */
  originMs = 0;
  /** Time from the submission to the end of the run; undefined until it has ended. */
  durationMs: number | undefined;
  /** The last known state of the run; undefined until a node has accepted it. */
  record: RunRecord | undefined;
  /** The leader under which the run ended, if there was another leader at that time; otherwise ''. */
  endedOn = '';
  #endedAs: RunRecord['phase'] | undefined;
  /** Takeovers, merges and the waits for them, with their times since the submission. */
  readonly events: (TakeoverEvent & { readonly atMs: number })[] = [];

  constructor(init: OwnRunInit) {
    const { seed, nodes, slots, mutants } = init;
    this.#init = init;
    this.cluster = new Cluster({
      ...DEFAULT_SETTINGS,
      seed,
      nodes,
      slots,
      ...(mutants.length === 0 ? {} : { mutants: new Set(mutants) }),
    });
  }

  /** Number of script lines performed before the run ended. */
  get performed(): number {
    return this.#player?.performed ?? 0;
  }

  /** Boots all nodes and waits until they form one cell with all its voters. */
  form(): void {
    const { cluster } = this;
    for (const node of cluster.nodes) cluster.bootNode(node);
    if (!cluster.runUntil(() => isFormed(cluster, cluster.nodes), FORMATION_MS, 50))
      throw new Error(
        `the simulated nodes did not form a cluster within ${FORMATION_MS / 1000} s${cluster.violation === undefined ? '' : `: ${cluster.violation.message}`}`,
      );
    cluster.run(SETTLE_MS);
    this.originMs = cluster.kernel.now;
  }

  /** Submits the run, performs the script and waits for the run to end. */
  play(): void {
    const { cluster, originMs } = this;
    const { script, spec, limitMs } = this.#init;
    const player = new ScriptPlayer(cluster, originMs);
    this.#player = player;
    player.schedule(script);
    new TakeoverWatcher(cluster, (event) =>
      this.events.push({ ...event, atMs: cluster.kernel.now - originMs }),
    ).start();
    new Submission(cluster, spec, uuidV7(WALL_EPOCH_MS + originMs, new Uint8Array(16))).ask();
    if (cluster.runUntil(() => this.#observe(), limitMs)) {
      // Another side may still continue the run. The remaining faults decide whether the two merge.
      if (this.events.length > 0 || cluster.network.cuts > 0) this.#awaitMerge(player);
      cluster.run(AFTER_MS);
      this.#observe();
    }
    player.stop();
  }

  #awaitMerge(player: ScriptPlayer): void {
    const { cluster, originMs } = this;
    const leftMs = originMs + this.#init.limitMs - cluster.kernel.now;
    const watching = (isDone: () => boolean) => (): boolean => {
      this.#observe();
      return isDone();
    };
    cluster.runUntil(
      watching(() => player.isOver),
      leftMs,
    );
    const isOneCell = (): boolean =>
      cluster.network.cuts === 0 &&
      new Set(cluster.up().map(({ runtime }) => runtime?.cell)).size <= 1;
    cluster.runUntil(watching(isOneCell), MERGE_MS);
  }

  /**
   * Updates `record` and `durationMs`. Of the two sides of a partition, the one that is further along
   * counts.
   * @returns Whether the run has ended.
   */
  #observe(): boolean {
    const copies = this.cluster.nodes.flatMap(({ replica }) =>
      // The cluster has no other run, and the sides of a partition may give this one different IDs.
      replica === undefined ? [] : [...replica.state.runs.values()],
    );
    const [best] = copies.toSorted((a, b) => progressOf(b) - progressOf(a));
    if (best === undefined) return this.durationMs !== undefined;
    if (!isRunFinal(best.phase)) {
      if (this.durationMs === undefined) this.record = best;
      return this.durationMs !== undefined;
    }
    if (best.phase !== this.#endedAs) this.#ended(best);
    this.record = best;
    return true;
  }

  #ended(run: RunRecord): void {
    const { cluster } = this;
    this.#endedAs = run.phase;
    this.durationMs = cluster.kernel.now - this.originMs;
    const leaders = cluster.up().filter(({ replica }) => replica?.raft.role === 'leader');
    const own = leaders.find(({ replica }) => replica?.state.runs.get(run.number) === run);
    this.endedOn = leaders.length > 1 ? (own?.name ?? '') : '';
  }
}

/** Orders the copies of a run. A merge prefers a success to any other end. */
function progressOf(run: RunRecord): number {
  const succeeded = countOf(run, 'succeeded') / (run.modules.length + 1);
  return succeeded + Number(isRunFinal(run.phase)) + Number(run.phase === 'succeeded');
}
