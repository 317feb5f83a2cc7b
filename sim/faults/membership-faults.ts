/** Membership changes: graceful leaves and returns, upgrades, and new nodes joining. */
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';

/** Fraction of leaving nodes that stop immediately, without finishing their executions. */
const HURRIED = 0.3;

export class MembershipFaults {
  readonly #bench: FaultContext;

  constructor(bench: FaultContext) {
    this.#bench = bench;
  }

  kinds(): FaultKind[] {
    const { mix, cluster } = this.#bench;
    return [
      { name: 'leaves', everyMs: mix.leaveEveryMs, inject: () => this.#leave() },
      {
        name: 'joins',
        everyMs: cluster.nodes.some(({ boot }) => boot === 0) ? mix.joinEveryMs : 0,
        inject: () => this.#join(),
      },
      { name: 'upgrades', everyMs: mix.upgradeEveryMs, inject: () => this.#upgrade() },
    ];
  }

  #leave(): Injection {
    const { cluster, mix, random } = this.#bench;
    const staying = cluster.up().filter(({ leaving }) => !leaving);
    if (staying.length === 0) return 'nothing';
    const node = random.pick(staying);
    cluster.leaveNode(node, random.chance(HURRIED), () => {
      this.#bench.count('left');
      this.#bench.after(random.exponential(mix.downMeanMs), () => {
        if (node.state === 'down') cluster.bootNode(node);
      });
    });
    return true;
  }

  /** Upgrades one node. Once all nodes are upgraded, it reports success without doing anything. */
  #upgrade(): Injection {
    const { cluster, mix, random } = this.#bench;
    const old = cluster.nodes.filter(({ level, boot }) => level < LEVEL && boot > 0);
    if (old.length === 0) return true;
    const ready = old.filter(({ state, leaving }) => state === 'up' && !leaving);
    if (ready.length === 0) return 'nothing';
    const node = random.pick(ready);
    const install = (): void => {
      cluster.line(node.name, 'is upgraded to the current version');
      node.level = LEVEL;
      this.#bench.after(random.exponential(mix.downMeanMs), () => {
        if (node.state === 'down') cluster.bootNode(node);
      });
    };
    if (random.chance(HURRIED)) {
      cluster.crashNode(node, 'process');
      install();
    } else cluster.leaveNode(node, random.chance(HURRIED), install);
    return true;
  }

  /**
   * Starts one new node with an empty disk. Once all have joined, it reports success without doing
   * anything.
   */
  #join(): boolean {
    const { cluster } = this.#bench;
    const node = cluster.nodes.find(({ boot }) => boot === 0);
    if (node === undefined) return true;
    cluster.line(node.name, 'joins as a new node');
    cluster.bootNode(node);
    return true;
  }
}
