/**
 * Faults that split and merge cells: long partitions, long outages, operator commands and
 * interrupted merges.
 */
import { absentNodes } from '../../src/core/cell/rules/partitions/diverged-cells.ts';
import type { Cluster } from '../cluster.ts';
import type { FaultContext, FaultKind } from './fault-kind.ts';
import { confirmOff, recoverCluster } from './operator.ts';
import type { PartingMix } from './split-brain.ts';
import { bothWays, type Path } from './partitions.ts';
import type { SimNode } from '../sim-node.ts';

/**
 * Minimum and maximum duration of an outage. Some outages are shorter and some longer than the 15 s
 * after which one side of a partition takes over.
 */
const APART_MS = [12_000, 40_000] as const;
/** Longest time from the first message of a merge to its end. */
const MERGE_MS_MAX = 300;
/** Longest time from the end of a merge until the joining node has the new log. */
const JOIN_MS_MAX = 100;
/**
 * Fraction of joins that are interrupted. Joins are rare during the fault phase, so this rate
 * applies to every seed.
 */
const JOIN_BREAK_RATE = 0.6;
const BROKEN_OFF_MEAN_MS = 5000;

/** Returns the paths between the two groups of nodes that start as separate clusters. */
export function separateClusterPaths({ nodes }: Cluster, { strangers }: PartingMix): Path[] {
  const ids = nodes.map(({ id }) => id);
  return bothWays(ids.slice(0, ids.length - strangers), ids.slice(ids.length - strangers));
}

export class CellFaults {
  readonly #bench: FaultContext;
  readonly #mix: PartingMix;

  constructor(bench: FaultContext, mix: PartingMix) {
    this.#bench = bench;
    this.#mix = mix;
  }

  kinds(): FaultKind[] {
    const mix = this.#mix;
    return [
      { name: 'longCuts', everyMs: mix.longCutEveryMs, inject: () => this.#cutLong() },
      { name: 'switchedOff', everyMs: mix.offEveryMs, inject: () => this.#switchOff() },
      { name: 'vouched', everyMs: mix.vouchEveryMs, inject: () => this.#vouch() },
      { name: 'recovered', everyMs: mix.recoverEveryMs, inject: () => this.#recover() },
    ];
  }

  /** Sets up the faults that happen once or are triggered by a node's events. */
  start(): void {
    const { cluster, random } = this.#bench;
    if (this.#mix.strangers > 0)
      this.#healAfter(
        random.between(0, this.#bench.remainingMs()),
        separateClusterPaths(cluster, this.#mix),
      );
    cluster.onNote = (node, { event }) => {
      if (event === 'cell-succeeded') this.#bench.count('parted');
      const isJoining = event === 'cell-joining' && node.runtime?.host.previous !== undefined;
      if (isJoining && random.chance(JOIN_BREAK_RATE))
        this.#bench.after(random.scale(1, JOIN_MS_MAX), () => this.#breakOffJoin(node));
      if (event !== 'cell-moving') return;
      this.#bench.count('merges');
      if (random.chance(this.#mix.breakRate))
        this.#bench.after(random.scale(1, MERGE_MS_MAX), () => this.#breakOff(node));
    };
  }

  #cutLong(): boolean {
    const { cluster, random } = this.#bench;
    const ids = random.shuffle(cluster.nodes).map(({ id }) => id);
    if (ids.length < 2) return true;
    const size = random.int(1, ids.length - 1);
    this.#cut(bothWays(ids.slice(0, size), ids.slice(size)), random.between(...APART_MS));
    return true;
  }

  #cut(paths: readonly Path[], ms: number): void {
    const { cluster } = this.#bench;
    cluster.line('world', `cut: ${textOf(paths)}`);
    for (const [from, to] of paths) cluster.network.cut(from, to);
    this.#healAfter(ms, paths);
  }

  #healAfter(ms: number, paths: readonly Path[]): void {
    const { cluster } = this.#bench;
    this.#bench.after(ms, () => {
      cluster.line('world', `healed: ${textOf(paths)}`);
      for (const [from, to] of paths) cluster.network.heal(from, to);
    });
  }

  /**
   * Switches off a random number of nodes, leaving at least one up. The remaining nodes often lack
   * a quorum.
   */
  #switchOff(): boolean | 'nothing' {
    const { cluster, random } = this.#bench;
    const up = random.shuffle(cluster.up());
    if (up.length < 2) return 'nothing';
    for (const node of up.slice(0, random.int(1, up.length - 1)))
      this.#kill(node, random.between(...APART_MS));
    return true;
  }

  #kill(node: SimNode, ms: number): void {
    const { cluster, random } = this.#bench;
    cluster.crashNode(node, random.pick(['power', 'process']));
    this.#bench.after(ms, () => {
      if (node.state === 'down') cluster.bootNode(node);
    });
  }

  /**
   * Interrupts a merge by killing the leader of either side or by partitioning off the merge
   * source.
   */
  #breakOff(mover: SimNode): void {
    const { cluster, random } = this.#bench;
    const others = cluster.nodes.filter(({ runtime }) => runtime?.cell !== mover.runtime?.cell);
    const senior = cluster.leader(others);
    const ms = random.exponential(BROKEN_OFF_MEAN_MS);
    const victim = random.pick([mover, senior, undefined]);
    this.#bench.count('mergesBrokenOff');
    if (victim !== undefined) return this.#kill(victim, ms);
    const ids = (nodes: readonly SimNode[]) => nodes.map(({ id }) => id);
    this.#cut(bothWays(ids(cluster.nodes.filter((n) => !others.includes(n))), ids(others)), ms);
  }

  /**
   * Interrupts a node that is joining the merge target, by partitioning it off or killing its new
   * leader. The outage lasts long enough that the node has to continue alone. Sometimes the node
   * also crashes.
   */
  #breakOffJoin(joiner: SimNode): void {
    const { cluster, random } = this.#bench;
    if (this.#bench.remainingMs() <= 0) return;
    const others = cluster.nodes.filter((node) => node !== joiner);
    const senior = cluster.leader(others.filter((n) => n.runtime?.cell === joiner.runtime?.cell));
    const ms = random.between(...APART_MS);
    this.#bench.count('joinsBrokenOff');
    if (senior !== undefined && random.chance(0.5)) this.#kill(senior, ms);
    else
      this.#cut(
        bothWays(
          [joiner.id],
          others.map(({ id }) => id),
        ),
        ms,
      );
    if (random.chance(0.3)) this.#kill(joiner, random.exponential(BROKEN_OFF_MEAN_MS));
  }

  #vouch(): boolean | 'nothing' {
    const { cluster, random } = this.#bench;
    const words = cluster.up().flatMap((asked) => {
      const absent = asked.replica === undefined ? [] : absentNodes(asked.replica.state);
      const off = cluster.nodes.filter(({ id, state }) => state === 'down' && absent.includes(id));
      return off.map((node) => ({ asked, node }));
    });
    if (words.length === 0) return 'nothing';
    const { asked, node } = random.pick(words);
    confirmOff(cluster, asked, node);
    return true;
  }

  #recover(): boolean | 'nothing' {
    const { cluster, random } = this.#bench;
    const waiting = cluster
      .up()
      .filter(
        ({ runtime, replica }) =>
          runtime?.phase === 'stalled' ||
          [...(replica?.state.lineage.divergedCells.values() ?? [])].some(({ yields }) => yields),
      );
    if (waiting.length === 0) return 'nothing';
    recoverCluster(cluster, random.pick(waiting));
    return true;
  }
}

function textOf(paths: readonly Path[]): string {
  return paths.map(([from, to]) => `${from}→${to}`).join(' ');
}
