/**
 * Fault settings for `--parting` seeds, in which partitions last long enough for each side to
 * continue on its own (see docs/internals/merges.md). These seeds add some faults and disable
 * others.
 */
import type { Takeover } from '../../src/runtime/init.ts';
import type { FaultMix } from './faults.ts';
import type { Prng } from '../kernel/prng.ts';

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
}

export function drawParting(random: Prng, nodes: number): PartingMix {
  const sometimes = (share: number, lowMs: number, highMs: number): number =>
    random.chance(share) ? random.between(lowMs, highMs) : 0;
  const strangers = nodes > 1 && random.chance(0.3) ? random.int(1, nodes - 1) : 0;
  const offEveryMs = sometimes(nodes === 2 ? 0.7 : 0.4, 15_000, 50_000);
  return {
    takeover: random.pick(['two', 'two', 'two', 'always']),
    strangers,
    longCutEveryMs: sometimes(offEveryMs + strangers === 0 ? 1 : 0.7, 15_000, 50_000),
    offEveryMs,
    vouchEveryMs: offEveryMs === 0 ? 0 : sometimes(0.5, 2000, 10_000),
    recoverEveryMs: sometimes(0.3, 2000, 10_000),
    breakRate: random.pick([0, 0.3, 0.7]),
  };
}

/**
 * Disables faults that conflict with `--parting`: a side with one node cannot repair its disk, and
 * older versions wait for a quorum instead of taking over.
 */
export function withoutPartingConflicts(faults: FaultMix): FaultMix {
  return {
    ...faults,
    flipEveryMs: 0,
    wipeEveryMs: 0,
    rollbackEveryMs: 0,
    cloneEveryMs: 0,
    upgradeEveryMs: 0,
    lateNodes: 0,
    joinEveryMs: 0,
  };
}
