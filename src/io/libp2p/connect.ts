/** Dials addresses, and logs a warning for failures that an operator can fix. */
import type { Connection, Libp2p } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { bareAddress } from './addresses.ts';
import { DIAL_TIMEOUT_MS, KEY_PROVEN_MS, PROMPT_NONCE_MS, REJECTION_KEPT_MS } from './limits.ts';
import { OTHER_PROGRAM, SOCKET_OPEN } from './protector.ts';
import type { TransportLog } from './transport-log.ts';
import { dialFailure, type DialFailure } from './dial-failure.ts';
import type { Neighbours } from './discovery/neighbours.ts';
import { ProxyError } from '../../proxy/proxy-error.ts';

export type DialResult = { readonly connection: Connection } | { readonly failure: DialFailure };

export interface DialOptions {
  readonly timeoutMs?: number;
  /** Open a new connection even if one already exists. */
  readonly force?: boolean;
  /** Called when the socket has connected, before the handshake. */
  readonly onSocketOpen?: () => void;
  /** Called if the handshake on that socket fails. */
  readonly onHandshakeFailed?: () => void;
}

export class Connector {
  readonly #node: Pick<Libp2p, 'dial'>;
  readonly #notes: TransportLog;
  readonly #neighbours: Neighbours | undefined;
  /** The addresses whose last handshake began promptly and then timed out. */
  readonly #stuck = new Set<string>();
  /** When each recently connected peer ID and dialled address was last connected, oldest first. */
  readonly #connectedAt = new Map<string, number>();
  /** When each address rejected the handshake of its latest dial, oldest first. */
  readonly #rejectedAt = new Map<string, number>();

  constructor(node: Pick<Libp2p, 'dial'>, notes: TransportLog, neighbours?: Neighbours) {
    this.#node = node;
    this.#notes = notes;
    this.#neighbours = neighbours;
  }

  /** Records that a connection has opened or closed, so its peer had the cluster key until now. */
  noteConnection({ remotePeer, remoteAddr, direction }: Connection): void {
    const now = performance.now();
    const address = direction === 'outbound' ? bareAddress(remoteAddr.toString()) : undefined;
    for (const name of [remotePeer.toString(), ...(address ? [address] : [])]) {
      this.#connectedAt.delete(name);
      this.#connectedAt.set(name, now);
    }
    for (const [name, at] of this.#connectedAt) {
      if (now - at < KEY_PROVEN_MS) break;
      this.#connectedAt.delete(name);
    }
  }

  /** Whether a node runs at this address, but the latest handshake with it failed. */
  isRejectedAt(address: string): boolean {
    return performance.now() - (this.#rejectedAt.get(address) ?? -Infinity) < REJECTION_KEPT_MS;
  }

  hasRejections(): boolean {
    return [...this.#rejectedAt.keys()].some((address) => this.isRejectedAt(address));
  }

  /**
   * @param address A multiaddr without a peer ID.
   * @param peer The expected peer, or '' to accept any.
   */
  async dial(address: string, peer: string, options: DialOptions = {}): Promise<DialResult> {
    const startedAt = performance.now();
    let nonceMs = Infinity;
    let isSocketOpen = false;
    let isOtherProgram = false;
    const abort = new AbortController();
    const timer = setTimeout(() => abort.abort(), options.timeoutMs ?? DIAL_TIMEOUT_MS);
    try {
      const connection = await this.#node.dial(
        multiaddr(peer === '' ? address : `${address}/p2p/${peer}`),
        {
          signal: abort.signal,
          force: options.force ?? false,
          onProgress: ({ type }: { readonly type: string }) => {
            if (type === SOCKET_OPEN) {
              isSocketOpen = true;
              options.onSocketOpen?.();
            } else if (type === OTHER_PROGRAM) isOtherProgram = true;
            else if (type === 'upgrader:encrypt-outbound-connection')
              nonceMs = performance.now() - startedAt;
          },
        },
      );
      this.#stuck.delete(address);
      this.#rejectedAt.delete(address);
      return { connection };
    } catch (error) {
      if (isSocketOpen) options.onHandshakeFailed?.();
      const failure = dialFailure(error, nonceMs < Infinity && !isOtherProgram);
      this.#notes.limited(
        error instanceof ProxyError ? 'warn' : 'debug',
        'dial-failed',
        `${address} ${failure}`,
        `dialling ${address} failed: ${(error as Error).message}`,
        { address, peer, failure },
      );
      // An overloaded peer is slow from the start, or resets the handshake when its timeout expires.
      const isPrompt =
        failure === 'key'
          ? performance.now() - startedAt < DIAL_TIMEOUT_MS / 2
          : nonceMs < PROMPT_NONCE_MS;
      if (failure !== 'key' && failure !== 'stuck') this.#rejectedAt.delete(address);
      else if (isPrompt) this.#noteRejection(address);
      if (isPrompt) this.#explain(address, peer, failure);
      else this.#stuck.delete(address);
      return { failure };
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Dials the addresses in order until one succeeds. Otherwise it returns the most informative
   * failure, preferring a refusal to a timeout.
   */
  async dialAny(
    addresses: readonly string[],
    peer: string,
    options: DialOptions = {},
  ): Promise<DialResult> {
    let worst: DialFailure = 'unreachable';
    for (const address of addresses) {
      const result = await this.dial(address, peer, options);
      if ('connection' in result || result.failure === 'stopped') return result;
      if (worst === 'unreachable' || result.failure === 'refused') worst = result.failure;
    }
    return { failure: worst };
  }

  #noteRejection(address: string): void {
    this.#rejectedAt.delete(address);
    this.#rejectedAt.set(address, performance.now());
    for (const oldest of this.#rejectedAt.keys()) {
      if (this.isRejectedAt(oldest)) break;
      this.#rejectedAt.delete(oldest);
    }
  }

  #explain(address: string, peer: string, failure: DialFailure): void {
    const stuckBefore = this.#stuck.has(address);
    if (failure === 'stuck') this.#stuck.add(address);
    else this.#stuck.delete(address);
    // An overloaded peer also resets handshakes or lets them time out. If its key has really
    // changed, a later dial reports that.
    const connectedAt = this.#connectedAt.get(peer || address) ?? -Infinity;
    if (performance.now() - connectedAt < KEY_PROVEN_MS) return;
    // A repeated timeout also suggests a wrong cluster key. With the wrong key, about 40 % of
    // handshakes decrypt to a huge length prefix and then time out waiting for data.
    if (failure === 'key' || (failure === 'stuck' && stuckBefore)) {
      const why =
        failure === 'key'
          ? 'most likely its cluster key differs'
          : 'its cluster key differs, or it is too busy to respond';
      const subject = this.#neighbours?.noteDialled(address, peer) ?? address;
      this.#notes.warn(
        'key-mismatch',
        subject,
        `${address} was reached but the handshake failed: ${why}; run \`skein invite\` on a node of the cluster, and run the line that it prints on the new node (or give both the same SKEIN_KEY or --key-file)`,
        { address, code: 'KEY_MISMATCH' },
      );
    }
  }
}
