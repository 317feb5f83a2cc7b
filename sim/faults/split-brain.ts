/**
 * Seeds in which a cluster falls apart for long enough that its parts go on by themselves (PROTOCOL §7): what they draw beside
 * the faults of all other seeds, and which of those they do without.
 */
import type { Takeover } from '../../src/runtime/init.ts';
import type { FaultMix } from './faults.ts';
import type { Prng } from '../kernel/prng.ts';

export interface PartingMix {
  readonly takeover: Takeover;
  /** So many of the nodes, the last ones, begin as a cluster of their own; the two meet while there are faults. */
  readonly strangers: number;
  /** Mean ms between two faults of the kind; 0 = never. */
  readonly longCutEveryMs: number;
  readonly offEveryMs: number;
  /** Somebody who has seen that a machine is off says so. */
  readonly vouchEveryMs: number;
  /** Somebody says `skein cluster recover`, whether or not the others are gone. */
  readonly recoverEveryMs: number;
  /** Share of the merges that are broken off by a cut or a death. */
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

/** A part may be one machine, whose disk nobody can repair; and versions that know nothing of parts wait for the majority. */
export function besideParting(faults: FaultMix): FaultMix {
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
