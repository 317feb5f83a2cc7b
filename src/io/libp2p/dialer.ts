/** Dials known peers with backoff until they connect, and again whenever they disconnect. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { mergedAddresses } from './addresses.ts';
import { backoffMs } from './backoff.ts';
import {
  BETTER_PATH_JITTER_MS,
  BETTER_PATH_MS,
  DIAL_TIE_BREAK_MS,
  KNOWN_PEERS_MAX,
  REFUSED_BACKOFF_MS,
  SEEN_FORGET_MS,
} from './limits.ts';
import type { DialFailure } from './dial-failure.ts';
import { PATH_COSTS } from './paths/path-cost.ts';

export interface DialerInit {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly isConnected: (peer: NodeId) => boolean;
  /** @returns Undefined if a connection was opened. */
  readonly dial: (peer: NodeId, addresses: readonly string[]) => Promise<DialFailure | undefined>;
  /** Dials a connected peer, in case a better path to it has become available. */
  readonly dialBetter: (peer: NodeId, addresses: readonly string[]) => void;
}

/**
 * A peer to dial. A `learned` peer was added by the runtime, and is kept until `forget` is called.
 * A `seen` peer connected to us or was found by mDNS, and is dropped after dials have failed for
 * `SEEN_FORGET_MS`.
 */
interface Target {
  readonly peer: NodeId;
  kind: 'learned' | 'seen';
  addresses: string[];
  /**
   * The peer's addresses exactly as last reported. The leader repeats its addresses in every
   * response, and comparing with this copy avoids parsing them again.
   */
  reported: readonly string[];
  /** The IP address of the last connection, where the peer is most likely to reappear. */
  lastHost: string;
  failures: number;
  failingSinceMs: number;
  refused: boolean;
  /** The cost of the last connection's path. */
  cost: number;
  dialling: boolean;
  timer: Timer | undefined;
}

export class Dialer {
  readonly #init: DialerInit;
  readonly #targets = new Map<NodeId, Target>();
  #stopped = false;

  constructor(init: DialerInit) {
    this.#init = init;
  }

  addressesOf(peer: NodeId): string[] {
    return this.#targets.get(peer)?.addresses ?? [];
  }

  has(peer: NodeId): boolean {
    return this.#targets.has(peer);
  }

  lastHostOf(peer: NodeId): string {
    return this.#targets.get(peer)?.lastHost ?? '';
  }

  wasRelayed(peer: NodeId): boolean {
    return this.#targets.get(peer)?.cost === PATH_COSTS.relay;
  }

  /** Returns a peer that has this address (`/ip4/…/tcp/…`) and passes `test`. */
  knownAt(address: string, test: (peer: NodeId) => boolean): NodeId | undefined {
    for (const target of this.#targets.values())
      if (target.addresses.includes(address) && test(target.peer)) return target.peer;
    return undefined;
  }

  learn(peer: NodeId, addresses: readonly string[], kind: 'learned' | 'seen'): void {
    if (this.#stopped || peer === this.#init.self) return;
    const target = this.#targets.get(peer) ?? this.#add(peer, kind);
    if (target === undefined) return;
    if (kind === 'learned') target.kind = 'learned';
    const { reported } = target;
    if (
      reported.length === addresses.length &&
      reported.every((address, i) => address === addresses[i])
    )
      return;
    target.reported = [...addresses];
    const merged = mergedAddresses(target.addresses, addresses);
    const hasNewAddress = merged.some((address) => !target.addresses.includes(address));
    target.addresses = merged;
    if (!hasNewAddress) return;
    target.failures = 0;
    if (target.refused) return;
    if (this.#isOnDetour(target)) this.#seekBetter(target);
    else this.#schedule(target, this.#tieBreakMs(peer));
  }

  forget(peer: NodeId): void {
    this.#targets.get(peer)?.timer?.cancel();
    this.#targets.delete(peer);
  }

  /**
   * Records that a peer has connected, or that its messages have moved to another connection.
   * @param host The remote host of the connection.
   */
  up(peer: NodeId, host: string, cost: number): void {
    const target = this.#targets.get(peer) ?? this.#add(peer, 'seen');
    if (target === undefined) return;
    target.timer?.cancel();
    target.timer = undefined;
    target.failures = 0;
    target.refused = false;
    target.lastHost = host;
    target.cost = cost;
    // A relay may have been used only because the peer was restarting, so it is questioned at once.
    if (cost === PATH_COSTS.relay) this.#seekBetter(target);
    else if (this.#isOnDetour(target)) this.#seekBetter(target, betterPathDelayMs());
  }

  /** Records that the last connection to a peer has closed. */
  gone(peer: NodeId, wasUp: boolean): void {
    const target = this.#targets.get(peer);
    if (target === undefined) return;
    if (wasUp) target.failures = 0;
    else if (!target.dialling) this.#failed(target);
    if (!target.refused)
      this.#schedule(target, backoffMs(target.failures, Math.random()) + this.#tieBreakMs(peer));
  }

  /** Records that a peer is incompatible, and retries only after a long delay. */
  refused(peer: NodeId): void {
    const target = this.#targets.get(peer);
    if (target === undefined) return;
    target.refused = true;
    this.#schedule(target, REFUSED_BACKOFF_MS * (0.5 + Math.random() / 2));
  }

  stop(): void {
    this.#stopped = true;
    for (const target of this.#targets.values()) target.timer?.cancel();
    this.#targets.clear();
  }

  #add(peer: NodeId, kind: 'learned' | 'seen'): Target | undefined {
    if (this.#targets.size >= KNOWN_PEERS_MAX && !this.#evictSeen()) return undefined;
    const target: Target = {
      peer,
      kind,
      addresses: [],
      reported: [],
      lastHost: '',
      failures: 0,
      failingSinceMs: 0,
      refused: false,
      cost: PATH_COSTS.lan,
      dialling: false,
      timer: undefined,
    };
    this.#targets.set(peer, target);
    return target;
  }

  #evictSeen(): boolean {
    for (const target of this.#targets.values()) {
      if (target.kind === 'learned' || this.#init.isConnected(target.peer)) continue;
      this.forget(target.peer);
      return true;
    }
    return false;
  }

  #schedule(target: Target, delayMs: number): void {
    if (this.#stopped || target.dialling) return;
    target.timer?.cancel();
    target.timer = this.#init.clock.setTimer(delayMs, () => void this.#attempt(target));
  }

  async #attempt(target: Target): Promise<void> {
    target.timer = undefined;
    if (this.#isOnDetour(target)) return this.#seekBetter(target);
    if (target.addresses.length === 0 || this.#init.isConnected(target.peer)) return;
    target.refused = false;
    target.dialling = true;
    const failure = await this.#init.dial(target.peer, target.addresses);
    target.dialling = false;
    if (
      this.#stopped ||
      this.#targets.get(target.peer) !== target ||
      this.#init.isConnected(target.peer)
    )
      return;
    // The peer is not connected, so this attempt counts as a failure unless the transport is
    // stopping. That includes a successful dial whose connection either side then rejected.
    if (failure === 'stopped') return;
    this.#failed(target);
    if (target.kind === 'seen' && this.#init.clock.now() - target.failingSinceMs > SEEN_FORGET_MS)
      return this.forget(target.peer);
    this.#schedule(
      target,
      target.refused ? REFUSED_BACKOFF_MS : backoffMs(target.failures, Math.random()),
    );
  }

  #isOnDetour({ peer, cost }: Target): boolean {
    return cost > PATH_COSTS.lan && this.#init.isConnected(peer);
  }

  /** Looks for a better path to a connected peer, after the delay and then periodically. */
  #seekBetter(target: Target, delayMs = this.#tieBreakMs(target.peer)): void {
    target.timer?.cancel();
    target.timer = this.#init.clock.setTimer(delayMs, () => {
      if (!this.#init.isConnected(target.peer)) return;
      this.#seekBetter(target, betterPathDelayMs());
      this.#init.dialBetter(target.peer, target.addresses);
    });
  }

  #failed(target: Target): void {
    if (target.failures === 0) target.failingSinceMs = this.#init.clock.now();
    target.failures++;
  }

  #tieBreakMs(peer: NodeId): number {
    return this.#init.self < peer ? 0 : DIAL_TIE_BREAK_MS;
  }
}

function betterPathDelayMs(): number {
  return BETTER_PATH_MS + BETTER_PATH_JITTER_MS * (2 * Math.random() - 1);
}
