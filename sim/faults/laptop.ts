/** One node that differs from the others: it leaves every night, or some modules fail only there. */
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { ownName } from '../workload/behaviour.ts';
import type { FaultContext } from './fault-kind.ts';
import { bothWays } from './partitions.ts';

export interface LaptopMix {
  /** The index of the node. */
  readonly laptop: number;
  /** Whether it runs with `--roaming`. */
  readonly isRoaming: boolean;
  /** How long the node is away each time; 0 if it stays. */
  readonly nightMs: number;
  /** The longest time for which the node is back. */
  readonly dayMs: number;
  /** The fraction of module names that always fail on this node. */
  readonly localFailureRate: number;
}

/** The fraction of nights that begin with the lid closed. */
const SUSPENDED_RATE = 0.3;

export function startLaptop(bench: FaultContext, mix: LaptopMix): void {
  const node = bench.cluster.nodes[mix.laptop]!;
  const random = bench.random.fork('laptop');
  if (mix.nightMs > 0) commute(bench, mix, node, random);
  if (mix.localFailureRate === 0) return;
  node.failsModule = (name) => {
    const fails = random.fork(ownName(name)).chance(mix.localFailureRate);
    if (fails) bench.count('localFailures');
    return fails;
  };
}

function commute(bench: FaultContext, mix: LaptopMix, node: SimNode, random: Prng): void {
  const { cluster } = bench;
  const others = cluster.nodes.filter((other) => other !== node).map(({ id }) => id);
  const paths = bothWays([node.id], others);
  bench.after(random.between(0.3, 1) * mix.dayMs, () => {
    if (node.isGone) return;
    bench.count('nights');
    cluster.line('world', `cut: ${node.name} leaves for the night`);
    for (const [from, to] of paths) cluster.network.cut(from, to);
    if (random.chance(SUSPENDED_RATE) && node.state === 'up') {
      const { boot } = node;
      cluster.suspendNode(node);
      bench.after(random.between(0, mix.nightMs), () => {
        if (node.boot === boot) cluster.resumeNode(node);
      });
    }
    bench.after(mix.nightMs, () => {
      cluster.line('world', `healed: ${node.name} returns`);
      for (const [from, to] of paths) cluster.network.heal(from, to);
      commute(bench, mix, node, random);
    });
  });
}
