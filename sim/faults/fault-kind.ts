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
   * Runs `action` after a delay, unless the fault phase has ended by then. If the action would have
   * healed a fault, that fault stays active.
   */
  after(delayMs: number, action: () => void): void;
  count(kind: string): void;
  /** Returns the remaining duration of the fault phase in virtual ms. */
  remainingMs(): number;
}

/**
 * The result of one attempt to inject a fault.
 * - `true`: the fault happened.
 * - `false`: the fault was possible but has not happened yet. The attempt is repeated.
 * - `nothing`: there was no suitable node or file. The attempt is repeated.
 * - An object: the fault waits for a trigger, such as the next disk write, and counts itself when
 *   it happens. `hadOccasion` reports whether the trigger has occurred.
 */
export type Injection = boolean | 'nothing' | { readonly hadOccasion: () => boolean };

/** A kind of fault: its mean interval and the function that attempts to inject it. */
export interface FaultKind {
  readonly name: string;
  /** Mean interval between two faults in ms; 0 disables the fault. */
  readonly everyMs: number;
  readonly inject: () => Injection;
}
