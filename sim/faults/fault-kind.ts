/** The interface between the fault injector and the kinds of faults. */
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { FaultMix } from './faults.ts';

/** The services that the injector provides to each kind of fault. */
export interface FaultContext {
  readonly cluster: Cluster;
  readonly mix: FaultMix;
  readonly random: Prng;
  /**
   * Runs `action` after a delay, unless the fault phase has ended by then. Active faults then stay
   * active.
   */
  after(delayMs: number, action: () => void): void;
  count(kind: string): void;
  /** Returns the remaining duration of the fault phase in virtual ms. */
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

/** A kind of fault: its mean interval and the function that attempts to inject it. */
export interface FaultKind {
  readonly name: string;
  /** Mean interval between two faults in ms; 0 disables the fault. */
  readonly everyMs: number;
  readonly inject: () => Injection;
}
