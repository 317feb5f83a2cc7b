/**
 * Fault settings for `--parting` seeds, in which partitions last long enough for each side to
 * continue on its own (see src/core/cell/merge/DESIGN.md). These seeds add some faults and disable
 * others.
 */
import type { Takeover } from '../../src/runtime/init.ts';
import type { FaultMix } from './faults.ts';
import type { Prng } from '../kernel/prng.ts';
import type { PartitionedClientMix } from '../workload/workload.ts';
import type { LaptopMix } from './laptop.ts';
import type { LossMix } from './node-losses.ts';
import type { RestoreMix } from './restores.ts';
import type { RemovalMix } from './run-removals.ts';

/**
 * The value of `--parting`. With `basic`, a seed has no `PartingExtras`, upgrades or late joins. With
 * `restores`, every seed restores disks.
 */
export type PartingMode = boolean | 'basic' | 'restores';

/** The share of `--parting` seeds that restore disks. */
const RESTORE_SHARE = 0.15;

/** What happens to a cluster besides partitions and outages. */
export interface PartingExtras extends LaptopMix, LossMix, RemovalMix, RestoreMix {
  readonly clients: PartitionedClientMix;
}

export interface PartingMix {
  readonly takeover: Takeover;
  /**
   * Number of nodes (the last ones) that start as a separate cluster. The two clusters meet during
   * the fault phase.
   */
  readonly strangers: number;
  /**
   * Each `…EveryMs` field is the mean interval between two faults of that kind; 0 disables the
   * fault.
   */
  readonly longCutEveryMs: number;
  readonly offEveryMs: number;
  /** An operator confirms that a stopped node is off. */
  readonly vouchEveryMs: number;
  /** An operator runs `skein cluster recover`, whether or not the other nodes are really lost. */
  readonly recoverEveryMs: number;
  /** Fraction of merges that are interrupted by a partition or a crash. */
  readonly breakRate: number;
  readonly extras?: PartingExtras;
}

export function drawParting(
  random: Prng,
  nodes: number,
  mode: PartingMode,
): PartingMix | undefined {
  if (mode === false) return undefined;
  const basic = drawBasic(random, nodes);
  if (mode === 'basic') return basic;
  const extras = drawExtras(random.fork('extras'), nodes, basic.takeover, mode === 'restores');
  // Nights replace the random long partitions, whose ends would cut them short.
  return { ...basic, ...(extras.nightMs > 0 && { longCutEveryMs: 0 }), extras };
}

function drawBasic(random: Prng, nodes: number): PartingMix {
  const strangers = nodes > 1 && random.chance(0.3) ? random.int(1, nodes - 1) : 0;
  const offEveryMs = sometimes(random, nodes === 2 ? 0.7 : 0.4, 15_000, 50_000);
  return {
    takeover: random.pick(['two', 'two', 'two', 'always']),
    strangers,
    longCutEveryMs: sometimes(random, offEveryMs + strangers === 0 ? 1 : 0.7, 15_000, 50_000),
    offEveryMs,
    vouchEveryMs: offEveryMs === 0 ? 0 : sometimes(random, 0.5, 2000, 10_000),
    recoverEveryMs: sometimes(random, 0.3, 2000, 10_000),
    breakRate: random.pick([0, 0.3, 0.7]),
  };
}

function drawExtras(
  random: Prng,
  nodes: number,
  takeover: Takeover,
  hasRestores: boolean,
): PartingExtras {
  const losses = {
    laptop: random.int(0, nodes - 1),
    nightMs: sometimes(random, 0.35, 18_000, 30_000),
    dayMs: random.between(5000, 20_000),
    localFailureRate: random.pick([0, 0, 0.2, 0.5]),
    deleteEveryMs: sometimes(random, 0.4, 3000, 15_000),
    expireEveryMs: sometimes(random, 0.25, 10_000, 30_000),
    wipeEveryMs: sometimes(random, 0.15, 15_000, 50_000),
    departureAfterMs: sometimes(random, nodes === 2 ? 0.08 : 0.2, 30_000, 90_000),
  };
  // This draw has no use, except that it keeps the histories of the pinned seeds.
  random.int(0, 2);
  const extras = {
    ...losses,
    clients: { minorityRate: random.pick([0, 0.5, 1]), hangUpRate: random.pick([0, 0.3, 0.9]) },
    // A node refuses `--roaming` together with `--takeover always`.
    isRoaming: random.chance(0.25) && takeover !== 'always',
    restoreEveryMs: sometimes(random, hasRestores ? 1 : RESTORE_SHARE, 15_000, 40_000),
  };
  // A loss relies on another disk that has all committed entries, which a restore may take away.
  return extras.restoreEveryMs > 0 ? { ...extras, wipeEveryMs: 0, departureAfterMs: 0 } : extras;
}

/** Returns a time between the bounds in a share of the seeds, and 0 in the others. */
function sometimes(random: Prng, share: number, lowMs: number, highMs: number): number {
  return random.chance(share) ? random.between(lowMs, highMs) : 0;
}

/**
 * Disables faults that conflict with `--parting`. A side with one node cannot repair its disk, so
 * disks are lost only through `node-losses.ts`. The last nodes cannot both join late and start as a
 * separate cluster.
 */
export function withoutPartingConflicts(
  faults: FaultMix,
  { extras, strangers }: PartingMix,
): FaultMix {
  return {
    ...faults,
    flipEveryMs: 0,
    wipeEveryMs: 0,
    rollbackEveryMs: 0,
    cloneEveryMs: 0,
    // An image has the data of a node, but not its version.
    ...((extras === undefined || extras.restoreEveryMs > 0) && { upgradeEveryMs: 0 }),
    ...((extras === undefined || strangers > 0) && { lateNodes: 0, joinEveryMs: 0 }),
  };
}
