/** Nodes that suspend themselves when they are idle, and the Wake-on-LAN packets that wake them. */
import type { ElasticInit } from '../../src/ports/elastic.ts';
import type { BacklogFacts } from '../../src/records/automation/elastic.ts';
import { SleepChecker } from '../checkers/automation/sleep.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';

/** The share of random seeds in which nodes sleep. */
const SEED_RATE = 0.2;
/** The time from the start of the command until the machine sleeps. */
const COMMAND_MS = 3000;
/** A node is certain to notice a suspension of this length. */
const NOTICED_MS = 2000;
/** A node that has not slept after this many times `stalledMs` takes work again. */
const SETTLE = 4;

export class Sleeping {
  /** The nodes that were asked to sleep, in order. */
  readonly told: SimNode[] = [];
  readonly packets: SimNode[] = [];
  readonly backlogs: BacklogFacts[] = [];
  readonly asleep = new Set<SimNode>();
  /** Changes apply to running nodes. */
  readonly idle = { afterMs: Infinity };
  losesPackets = false;
  readonly #cluster: Cluster;
  readonly #checker: SleepChecker;
  /** For each node that was asked to sleep, whether it has neither slept for long nor restarted. */
  readonly #isStillWaiting = new Map<SimNode, () => boolean>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#checker = new SleepChecker(cluster);
    cluster.checkers.watch(this.#checker);
    cluster.onWakePacket = (from, mac) => {
      const node = cluster.nodes.find((one) => macOf(one) === mac)!;
      this.packets.push(node);
      cluster.line(from.name, `sends a Wake-on-LAN packet to ${node.name}`);
      if (!this.losesPackets) cluster.kernel.after(2000, undefined, () => this.wake(node));
    };
  }

  /** Gives a node all commands and Wake-on-LAN from its next boot on. */
  equip(node: SimNode, more: Partial<ElasticInit> = {}): void {
    const { idle } = this;
    node.elastic = {
      cooldownMs: 60_000,
      wake: { mac: macOf(node), network: '10.0.0.0/8' },
      onBacklog: {
        afterMs: 10_000,
        run: (facts, done) => {
          this.backlogs.push(facts);
          done('');
        },
      },
      onIdle: {
        get afterMs() {
          return idle.afterMs;
        },
        run: (_facts, done) => {
          this.#sleep(node);
          done('');
        },
      },
      ...more,
    };
  }

  wake(node: SimNode): void {
    if (this.asleep.delete(node)) this.#cluster.resumeNode(node);
  }

  /**
   * Suspends the machines whose sleep a fault has prevented or cut short. Their nodes would
   * otherwise refuse work and votes for another minute, so the fault would outlast the fault phase.
   */
  finishCommands(): void {
    for (const [node, isStillWaiting] of this.#isStillWaiting) {
      if (!isStillWaiting() || node.clock.asleep) continue;
      this.#cluster.resumeNode(node);
      this.asleep.add(node);
      this.#cluster.suspendNode(node);
    }
  }

  #sleep(node: SimNode): void {
    const cluster = this.#cluster;
    const { incarnation } = node;
    cluster.line(node.name, 'is asked to sleep');
    this.told.push(node);
    // A fault that suspends the machine earlier ends the command's effect.
    const sleptMs = incarnation!.process.slept();
    const isUndisturbed = (): boolean =>
      node.incarnation === incarnation && incarnation!.process.slept() === sleptMs;
    const closedUntil = incarnation!.process.now() + SETTLE * cluster.init.timing.stalledMs;
    this.#checker.told(node, () => isUndisturbed() && incarnation!.process.now() < closedUntil);
    this.#isStillWaiting.set(
      node,
      () => node.incarnation === incarnation && incarnation!.process.slept() < sleptMs + NOTICED_MS,
    );
    cluster.kernel.after(COMMAND_MS, undefined, () => {
      if (!isUndisturbed() || node.state !== 'up') return;
      this.asleep.add(node);
      cluster.suspendNode(node);
    });
  }
}

function macOf({ index }: SimNode): string {
  const hex = index.toString(16).padStart(4, '0');
  return `02:00:00:00:${hex.slice(0, 2)}:${hex.slice(2)}`;
}

/**
 * In some seeds, lets most nodes sleep during the faults. Call it before the nodes boot.
 * @returns Functions that begin and end that period.
 */
export function randomSleeping(cluster: Cluster, random: Prng): { start(): void; stop(): void } {
  if (!random.chance(SEED_RATE)) return { start: () => undefined, stop: () => undefined };
  const sleeping = new Sleeping(cluster);
  for (const node of cluster.nodes)
    if (random.chance(0.8)) sleeping.equip(node, { cooldownMs: 2000 });
  return {
    start: () => void (sleeping.idle.afterMs = random.between(100, 2000)),
    stop: () => {
      sleeping.idle.afterMs = Infinity;
      if (sleeping.told.length === 0) return;
      cluster.run(COMMAND_MS);
      sleeping.finishCommands();
      // A node reopens once it has noticed a suspension, so each one must last for a while.
      cluster.run(NOTICED_MS);
      for (const node of sleeping.asleep) sleeping.wake(node);
    },
  };
}
