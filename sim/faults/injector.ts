/** Injects the faults of a mix into a cluster, each kind on its own schedule, and counts them. */
import { BlobFaults } from './blob-faults.ts';
import { CellFaults } from './cell-faults.ts';
import type { Cluster } from '../cluster.ts';
import { DiskDamage } from './disk-damage.ts';
import { DiskFaults } from './disk-faults.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';
import { RETRY_MS_MAX, type FaultMix } from './faults.ts';
import { startLaptop } from './laptop.ts';
import { MachineFaults } from './machine-faults.ts';
import { MembershipFaults } from './membership-faults.ts';
import { lossFaults } from './node-losses.ts';
import type { Restores } from './restores.ts';
import type { PartingMix } from './split-brain.ts';
import { drawPaths } from './partitions.ts';
import type { Prng } from '../kernel/prng.ts';
import { startResending } from './resending.ts';
import { removalFaults } from './run-removals.ts';
import { slowCpuFaults } from './slow-cpu.ts';

/**
 * The first fault of each kind occurs within this fraction of the fault phase, so that every kind
 * happens.
 */
const FIRST_WITHIN = 0.6;
/** Mean delay before retrying a fault that cannot be injected now. */
const AGAIN_MS = RETRY_MS_MAX / 1.5;

export class FaultInjector implements FaultContext {
  /** Number of occurrences of each kind. Every enabled kind starts with a count of 0. */
  readonly figures: Record<string, number> = {};
  readonly cluster: Cluster;
  readonly mix: FaultMix;
  readonly random: Prng;
  readonly #machines: MachineFaults;
  /** The results of all attempts for each enabled kind, up to its first occurrence. */
  readonly #attempts = new Map<string, Set<Injection>>();
  #stopped = false;
  #endsAt = 0;

  constructor(cluster: Cluster, mix: FaultMix, random: Prng) {
    this.cluster = cluster;
    this.mix = mix;
    this.random = random;
    this.#machines = new MachineFaults(this);
  }

  /** @param windowMs Duration of the fault phase. */
  start(windowMs: number, parting?: PartingMix, restores?: Restores): void {
    this.#endsAt = this.cluster.kernel.now + windowMs;
    this.#machines.setClocks();
    const partitions: FaultKind = {
      name: 'partitions',
      everyMs: this.mix.partitionEveryMs,
      inject: () => this.#partition(),
    };
    const cells = parting === undefined ? undefined : new CellFaults(this, parting);
    cells?.start();
    startResending(this);
    const others = [
      ...new DiskFaults(this).kinds(),
      ...new DiskDamage(this).kinds(),
      ...new MembershipFaults(this).kinds(),
      ...new BlobFaults(this).kinds(),
      ...(cells?.kinds() ?? []),
    ];
    if (parting?.extras !== undefined) {
      startLaptop(this, parting.extras);
      others.push(...removalFaults(this, parting.extras), ...lossFaults(this, parting.extras));
    }
    others.push(...(restores?.kinds(this) ?? []), slowCpuFaults(this));
    for (const kind of [partitions, ...this.#machines.kinds(), ...others])
      if (kind.everyMs > 0) this.#repeat(kind, windowMs);
  }

  /**
   * Stops injecting faults. Active faults no longer end by themselves and must be healed by the
   * caller.
   */
  stop(): void {
    this.#stopped = true;
  }

  /**
   * Returns the enabled fault kinds that never happened, except those that never found a suitable
   * node, file or trigger.
   */
  neverFired(): string[] {
    const isMissed = (attempts: ReadonlySet<Injection>): boolean =>
      attempts.size === 0 ||
      [...attempts].some((one) => (typeof one === 'object' ? one.hadOccasion() : one === false));
    return [...this.#attempts]
      .filter(([kind, attempts]) => this.figures[kind] === 0 && isMissed(attempts))
      .map(([kind]) => kind);
  }

  after(delayMs: number, action: () => void): void {
    this.cluster.kernel.after(delayMs, undefined, () => {
      if (!this.#stopped) action();
    });
  }

  count(kind: string): void {
    this.figures[kind] = (this.figures[kind] ?? 0) + 1;
  }

  remainingMs(): number {
    return Math.max(0, this.#endsAt - this.cluster.kernel.now);
  }

  #repeat({ name, everyMs, inject }: FaultKind, windowMs: number): void {
    const random = this.random.fork(name);
    const attempts = new Set<Injection>();
    this.#attempts.set(name, attempts);
    this.figures[name] = 0;
    const next = (delayMs: number): void =>
      this.after(delayMs, () => {
        const done = inject();
        if (this.figures[name] === 0) attempts.add(done);
        if (done === false || done === 'nothing') return next(random.between(0.5, 1.5) * AGAIN_MS);
        if (done === true) this.count(name);
        next(random.exponential(everyMs));
      });
    next(Math.min(random.exponential(everyMs), random.between(0, FIRST_WITHIN * windowMs)));
  }

  #partition(): boolean {
    const { network, nodes } = this.cluster;
    const shape = this.random.pick(this.mix.partitionShapes);
    const ids = nodes.map(({ id }) => id);
    const paths = drawPaths(shape, ids, this.cluster.leader()?.id, this.random);
    this.count(`cut-${shape}`);
    this.cluster.line(
      'world',
      `cut (${shape}): ${paths.map(([from, to]) => `${from}→${to}`).join(' ')}`,
    );
    for (const [from, to] of paths) network.cut(from, to);
    this.after(this.random.exponential(this.mix.partitionMeanMs), () => {
      this.cluster.line('world', `healed (${shape})`);
      for (const [from, to] of paths) network.heal(from, to);
    });
    return true;
  }
}
