/**
 * The transport's part in a key rotation: it exchanges JSON requests and answers with other nodes,
 * and changes the keys that admit a connection.
 */
import type { Connection, Stream } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { lpStream } from '@libp2p/utils';
import type { NodeId } from '../../core/lib/ids.ts';
import { KEY_MESSAGE_BYTES_MAX, KEY_REQUEST_TIMEOUT_MS } from './limits.ts';
import type { SkeinLibp2p } from './node.ts';
import type { PrivateNetwork } from './protector.ts';

export interface KeyHandlers {
  /** Answers a peer's request. It throws if the request is malformed. */
  readonly answer: (request: unknown) => unknown;
  /** Called when a peer has been admitted, before any of its messages is delivered. */
  readonly peerUp: () => void;
}

type KeyReply = { readonly answer: unknown } | 'unreachable';

export interface KeyChannel {
  serve(handlers: KeyHandlers): void;
  peers(): NodeId[];
  /** Sends a request. If the peer is not connected, it is dialled, also at `addresses`. */
  request(peer: NodeId, addresses: readonly string[], request: unknown): Promise<KeyReply>;
  /** Sets the swarm keys for new connections. Open connections are not affected. */
  setKeys(current: Uint8Array, next?: Uint8Array): void;
  /** Closes the connections of all other nodes, and those that are still in their handshake. */
  disconnectAllBut(nodes: readonly string[]): void;
}

export interface KeyChannelInit {
  readonly node: SkeinLibp2p;
  readonly network: PrivateNetwork;
  readonly clusterName: string;
  readonly peers: () => NodeId[];
  readonly dial: (peer: NodeId, addresses: readonly string[]) => Promise<Connection | undefined>;
}

export class Libp2pKeyChannel implements KeyChannel {
  readonly #init: KeyChannelInit;
  /** The name includes the cluster's, because clusters with different names can share a key. */
  readonly #protocol: string;
  #handlers: KeyHandlers | undefined;

  constructor(init: KeyChannelInit) {
    this.#init = init;
    this.#protocol = `/skein-key/1/${encodeURIComponent(init.clusterName)}`;
  }

  async listen(): Promise<void> {
    await this.#init.node.handle(this.#protocol, (stream) => this.#respond(stream));
  }

  peerUp(): void {
    this.#handlers?.peerUp();
  }

  serve(handlers: KeyHandlers): void {
    this.#handlers = handlers;
  }

  peers(): NodeId[] {
    return this.#init.peers();
  }

  async request(peer: NodeId, addresses: readonly string[], request: unknown): Promise<KeyReply> {
    const signal = AbortSignal.timeout(KEY_REQUEST_TIMEOUT_MS);
    let stream: Stream | undefined;
    try {
      const connection =
        this.#init.node
          .getConnections(peerIdFromString(peer))
          .findLast(({ status }) => status === 'open') ??
        (await Promise.race([this.#init.dial(peer, addresses), expiry(signal)]));
      if (connection === undefined) return 'unreachable';
      stream = await connection.newStream(this.#protocol, { signal });
      const messages = lpStream(stream, { maxDataLength: KEY_MESSAGE_BYTES_MAX });
      await messages.write(encode(request), { signal });
      const answer = decode((await messages.read({ signal })).subarray());
      await stream.close({ signal });
      return { answer };
    } catch {
      stream?.abort(new Error('the key request failed'));
      return 'unreachable';
    }
  }

  setKeys(current: Uint8Array, next?: Uint8Array): void {
    this.#init.network.setKeys(current, next);
  }

  disconnectAllBut(nodes: readonly string[]): void {
    const kept = this.#init.node
      .getConnections()
      .filter(({ remotePeer }) => nodes.includes(remotePeer.toString()));
    this.#init.network.closeAllBut(kept.map(({ remoteAddr }) => remoteAddr.toString()));
  }

  async #respond(stream: Stream): Promise<void> {
    const signal = AbortSignal.timeout(KEY_REQUEST_TIMEOUT_MS);
    try {
      const messages = lpStream(stream, { maxDataLength: KEY_MESSAGE_BYTES_MAX });
      const request = decode((await messages.read({ signal })).subarray());
      await messages.write(encode(this.#handlers?.answer(request) ?? null), { signal });
      await stream.close({ signal });
    } catch {
      // The error could quote the request, and with it a key.
      stream.abort(new Error('the key request failed'));
    }
  }
}

function expiry(signal: AbortSignal): Promise<undefined> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(undefined)));
}

function encode(message: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(message));
}

function decode(bytes: Uint8Array): unknown {
  return JSON.parse(new TextDecoder().decode(bytes));
}
