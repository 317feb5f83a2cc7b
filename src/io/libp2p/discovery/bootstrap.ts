/**
 * Dials the `--bootstrap` addresses indefinitely, and resolves DNS names again for each attempt.
 * The first handshake reveals which peer is at an address. The address is not dialled again while
 * that peer stays connected. A node that reaches none of them has the condition `bootstrap-failed`
 * until it meets its first peer.
 */
import type { NodeId } from '../../../core/lib/ids.ts';
import { pluralize } from '../../../core/text/count.ts';
import { formatList } from '../../../core/text/list.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import type { NodeConditions } from '../../../runtime/node-conditions.ts';
import { addressAt, bareAddress, hostPort, peerOf, webSocketUrl } from '../addresses.ts';
import { joinAddresses } from '../paths/ranking.ts';
import { backoffMs } from '../backoff.ts';
import { REDIAL_BACKOFF_MS_MAX } from '../limits.ts';
import type { TransportLog } from '../transport-log.ts';
import type { DialFailure } from '../dial-failure.ts';
import { resolveName } from './resolve-name.ts';

export interface BootstrapInit {
  /** The bootstrap addresses, as multiaddrs. */
  readonly entries: readonly string[];
  readonly clock: Clock;
  readonly notes: TransportLog;
  readonly conditions?: Pick<NodeConditions, 'report' | 'clear'> | undefined;
  /** Returns a connected peer that is known to have this address. */
  readonly connectedAt: (address: string) => NodeId | undefined;
  /**
   * @param peer The expected peer, or '' to accept any.
   * @returns The connected peer, or the failure.
   */
  readonly dial: (
    address: string,
    peer: string,
  ) => Promise<{ readonly peer: NodeId } | { readonly failure: DialFailure }>;
  readonly isConnected: (peer: NodeId) => boolean;
  /** Whether a node answered at this address but failed the handshake, which has its own warning. */
  readonly isRejectedAt: (address: string) => boolean;
}

interface Entry {
  readonly text: string;
  failures: number;
  timer: Timer | undefined;
  /** The addresses that the entry last resolved to. */
  addresses: readonly string[];
  /**
   * The peer found at each resolved address of this bootstrap entry, or 'self' if it is this node.
   */
  readonly found: Map<string, NodeId | 'self'>;
}

/** A bootstrap address is reported if this many attempts fail before any has succeeded. */
const ATTEMPTS_BEFORE_WARNING = 3;
const ADDRESSES_NAMED_MAX = 3;

export class Bootstrap {
  readonly #init: BootstrapInit;
  readonly #entries: Entry[];
  #stopped = false;
  #hasMetPeer = false;

  constructor(init: BootstrapInit) {
    this.#init = init;
    this.#entries = init.entries.map((text) => ({
      text,
      failures: 0,
      timer: undefined,
      addresses: [],
      found: new Map(),
    }));
  }

  start(): void {
    for (const entry of this.#entries) this.#schedule(entry, 0);
  }

  /** Handles a new peer, however it was found. If it is lost later, it is reported as offline. */
  peerUp(): void {
    this.#hasMetPeer = true;
    this.#init.conditions?.clear('bootstrap-failed');
  }

  /**
   * Handles a peer's disconnect by promptly redialling the bootstrap addresses at which the peer
   * was found.
   */
  gone(peer: NodeId): void {
    for (const entry of this.#entries) {
      if (entry.timer !== undefined && leadsTo(entry, peer))
        this.#schedule(entry, backoffMs(0, Math.random()));
    }
  }

  /** Whether the peer was found at a bootstrap address. */
  has(peer: NodeId): boolean {
    return this.#entries.some((entry) => leadsTo(entry, peer));
  }

  addresses(): string[] {
    return this.#entries.flatMap(({ addresses }) => addresses);
  }

  stop(): void {
    this.#stopped = true;
    for (const entry of this.#entries) entry.timer?.cancel();
  }

  #schedule(entry: Entry, delayMs: number): void {
    if (this.#stopped) return;
    entry.timer?.cancel();
    entry.timer = this.#init.clock.setTimer(delayMs, () => void this.#attempt(entry));
  }

  async #attempt(entry: Entry): Promise<void> {
    entry.timer = undefined;
    const addresses = await this.#resolve(entry);
    entry.addresses = addresses;
    const reached = await Promise.all(addresses.map((address) => this.#reach(entry, address)));
    if (this.#stopped) return;
    const all = addresses.length > 0 && reached.every(Boolean);
    entry.failures = all ? 0 : entry.failures + 1;
    // A name that cannot be resolved has been reported already.
    const isUnanswered = addresses.length > 0 && entry.found.size === 0 && !reached.includes(true);
    const isRejected = addresses.some(this.#init.isRejectedAt);
    if (isUnanswered && !isRejected && entry.failures === ATTEMPTS_BEFORE_WARNING)
      this.#warnUnreachable(entry);
    if (!this.#hasMetPeer) this.#updateCondition();
    this.#schedule(entry, all ? REDIAL_BACKOFF_MS_MAX : backoffMs(entry.failures, Math.random()));
  }

  #updateCondition(): void {
    const { conditions, isRejectedAt } = this.#init;
    // All hosts may share one list, which then has this node's own address.
    const others = this.#entries.filter((entry) => entry.failures > 0 || !leadsTo(entry, 'self'));
    const isUnanswered = ({ failures, addresses }: Entry): boolean =>
      failures >= ATTEMPTS_BEFORE_WARNING && !addresses.some(isRejectedAt);
    if (others.length === 0 || !others.every(isUnanswered))
      return conditions?.clear('bootstrap-failed');
    const names = others.map(({ text }) => joinAddresses([text])[0] ?? text);
    const noun = pluralize(names.length, 'address', 'addresses');
    conditions?.report(
      'bootstrap-failed',
      `no node answers at the bootstrap ${noun} ${formatList(names, { max: ADDRESSES_NAMED_MAX })}, so this node works alone`,
    );
  }

  #warnUnreachable({ text }: Entry): void {
    const [address = text] = joinAddresses([text]);
    this.#init.notes.warn(
      'bootstrap-unreachable',
      text,
      `cannot connect to the bootstrap address ${address}; will keep retrying. To find out why, run: skein doctor --peer ${shellQuote(address)}`,
      { address: text },
    );
  }

  async #reach(entry: Entry, address: string): Promise<boolean> {
    const known = entry.found.get(address) ?? this.#init.connectedAt(address);
    if (known === 'self' || (known !== undefined && this.#init.isConnected(known))) return true;
    const result = await this.#init.dial(address, peerOf(entry.text));
    if ('peer' in result) entry.found.set(address, result.peer);
    else if (result.failure === 'self') entry.found.set(address, 'self');
    else return false;
    return true;
  }

  async #resolve(entry: Entry): Promise<string[]> {
    const endpoint = hostPort(entry.text);
    if (endpoint === undefined) return [];
    const own = bareAddress(entry.text)!;
    // A WebSocket is dialled by name, which the certificate and the proxy's routing depend on.
    if (!own.startsWith('/dns/') || webSocketUrl(own) !== undefined) return [own];
    try {
      const addresses = (await resolveName(endpoint)).map(addressAt);
      for (const address of entry.found.keys())
        if (!addresses.includes(address)) entry.found.delete(address);
      return addresses;
    } catch (error) {
      this.#init.notes.warn(
        'bootstrap-unresolved',
        entry.text,
        `cannot resolve the bootstrap host ${endpoint.host} (${(error as Error).message}); will keep retrying`,
        { address: entry.text },
      );
      return [];
    }
  }
}

function leadsTo({ found }: Entry, peer: NodeId | 'self'): boolean {
  return [...found.values()].includes(peer);
}
