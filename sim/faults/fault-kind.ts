/** The interface between the fault injector and the kinds of faults. */
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { FaultMix } from './faults.ts';

/** What every kind of fault needs to happen. */
export interface FaultBench {
  readonly cluster: Cluster;
  readonly mix: FaultMix;
  readonly random: Prng;
  /** Runs `action` later, unless the faults have stopped by then: what is broken at that moment stays so. */
  after(delayMs: number, action: () => void): void;
  count(kind: string): void;
  /** How long there will still be faults, virtual ms. */
  remainingMs(): number;
}

/**
 * The result of one attempt to inject a fault.
 * - `true`: it happened.
 * - `false`: it had an occasion and has not happened yet. The attempt is repeated.
 * - `nothing`: it had no occasion, because no suitable node or file was there. The attempt is repeated.
 * - An object: it is armed, and counts itself when it happens. `hadOccasion` reports whether its trigger has occurred.
 */
export type Injection = boolean | 'nothing' | { readonly hadOccasion: () => boolean };

/** One kind: how often on average, and what it does. `inject` says whether it could. */
export interface FaultKind {
  readonly name: string;
  /** 0 = never. */
  readonly everyMs: number;
  readonly inject: () => Injection;
}
