/**
 * Calls `--discover` from time to time, and dials the nodes that it returns. The registry only
 * introduces nodes: once they have met, beacons and the address book keep them together.
 */
import { inspect } from 'node:util';
import { backoffMs } from '../../core/lib/backoff.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { Discover } from '../../options.ts';
import type { NodeConditions } from '../../runtime/node-conditions.ts';
import { hostOf, isLoopback } from '../libp2p/addresses.ts';
import { DIAL_TIMEOUT_MS } from '../libp2p/limits.ts';
import { rankAddresses } from '../libp2p/paths/ranking.ts';
import { shortlist } from '../libp2p/paths/shortlist.ts';
import { ListedDials, type ListedDialsInit } from './listed-dials.ts';
import { ADDRESSES_PER_NODE_MAX, parseListing, type Listing } from './listing.ts';

export const CALL_TIMEOUT_MS = 15_000;
export const CALL_INTERVAL_MS = 60_000;
/** The first wait after a call that failed or left the node alone. It doubles up to the interval. */
export const CALL_RETRY_MS = 2000;
/** Each wait is shortened by up to this share, so that nodes do not call in lockstep. */
const JITTER = 0.2;

export interface RegistryDiscoveryInit extends ListedDialsInit {
  readonly discover: Discover;
  readonly clusterName: string;
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly conditions: Pick<NodeConditions, 'report' | 'clear'>;
  readonly addresses: () => readonly string[];
  readonly hasPeers: () => boolean;
  /** Whether this node only registers, and leaves the dialling to others. */
  readonly isPassive: () => boolean;
}

export class RegistryDiscovery {
  readonly #init: RegistryDiscoveryInit;
  readonly #dials: ListedDials;
  readonly #stopping = new AbortController();
  #currentCall: AbortController | undefined;
  #timer: Timer | undefined;
  #retries = 0;
  #isFirstSearch = true;

  constructor(init: RegistryDiscoveryInit) {
    this.#init = init;
    this.#dials = new ListedDials(init);
  }

  /** Whether the first call or its dials may yet find a cluster. */
  get isFirstSearch(): boolean {
    return this.#isFirstSearch;
  }

  start(): void {
    if (!this.#stopping.signal.aborted) void this.#search();
  }

  stop(): void {
    this.#stopping.abort();
    this.#currentCall?.abort();
    this.#timer?.cancel();
  }

  async #search(): Promise<void> {
    const { clock, conditions, hasPeers, isPassive } = this.#init;
    const { signal } = this.#stopping;
    const { nodes, problem } = await this.#list();
    if (signal.aborted) return;
    if (problem === '') conditions.clear('discover-failed');
    else conditions.report('discover-failed', `--discover failed and will be retried: ${problem}`);

    // Dials to nodes that are gone must not delay a new cluster for long.
    this.#timer = clock.setTimer(DIAL_TIMEOUT_MS, () => (this.#isFirstSearch = false));
    if (!isPassive()) await this.#dials.dial(nodes, signal);
    this.#timer.cancel();
    this.#isFirstSearch = false;
    this.#scheduleSearch(problem === '' && hasPeers());
  }

  #scheduleSearch(isSettled: boolean): void {
    if (this.#stopping.signal.aborted) return;
    const waitMs = isSettled
      ? CALL_INTERVAL_MS
      : backoffMs(CALL_RETRY_MS, CALL_INTERVAL_MS, this.#retries);
    this.#retries = isSettled ? 0 : this.#retries + 1;
    const jitteredMs = waitMs * (1 - JITTER * Math.random());
    this.#timer = this.#init.clock.setTimer(jitteredMs, () => void this.#search());
  }

  async #list(): Promise<Listing> {
    try {
      return await parseListing(await this.#call());
    } catch (error) {
      const message = error instanceof Error ? error.message : '';
      return { nodes: new Map(), problem: message || `it threw ${inspect(error).split('\n')[0]}` };
    }
  }

  async #call(): Promise<unknown> {
    const { clock, discover, self, clusterName } = this.#init;
    const addresses = addressesToRegister(this.#init.addresses());
    const call = (this.#currentCall = new AbortController());
    // A function may ignore its signal, so the timeout does not wait for it.
    const timeout = Promise.withResolvers<never>();
    this.#timer = clock.setTimer(CALL_TIMEOUT_MS, () => {
      timeout.reject(new Error(`it did not finish within ${CALL_TIMEOUT_MS / 1000} s`));
      call.abort();
    });
    try {
      const answer = discover({ nodeId: self, clusterName, addresses, signal: call.signal });
      return await Promise.race([timeout.promise, answer]);
    } finally {
      this.#timer.cancel();
      this.#currentCall = undefined;
    }
  }
}

/** A loopback address is registered only by a node that has no other. */
function addressesToRegister(all: readonly string[]): string[] {
  const external = all.filter((address) => !isLoopback(hostOf(address)));
  return shortlist(rankAddresses(external.length > 0 ? external : all), ADDRESSES_PER_NODE_MAX);
}
