/**
 * Connects two nodes that cannot dial each other through a third that is connected to both. The
 * third node joins two streams, and the ends run Noise and yamux over them. The result is a normal
 * connection that the relay can neither read nor forge, so Raft, files, logs and everything else
 * work as usual. Both streams belong to connections that the cluster key protects. Only direct
 * connections are used, so a path has at most one relay.
 */
import type { Connection, Libp2p, Stream, Upgrader } from '@libp2p/interface';
import { lpStream } from '@libp2p/utils';
import { multiaddr } from '@multiformats/multiaddr';
import type { NodeId } from '../../../core/lib/ids.ts';
import { isRelayed } from '../addresses.ts';
import {
  DIAL_TIMEOUT_MS,
  HELLO_BYTES_MAX,
  RELAYED_PER_CONNECTION_MAX,
  RELAYS_TRIED_MAX,
} from '../limits.ts';
import { batchWindowUpdates } from '../tuning.ts';
import { Circuits } from './circuits.ts';
import { StreamConnection } from './stream-connection.ts';

/** A stream to the relay begins with the ID of the target. */
const TO_RELAY = '/skein/relay/1';
const FROM_RELAY = '/skein/relayed/1';
const STREAMS = {
  maxInboundStreams: RELAYED_PER_CONNECTION_MAX,
  maxOutboundStreams: RELAYED_PER_CONNECTION_MAX,
};

export interface RelayInit {
  readonly node: Pick<Libp2p, 'handle'>;
  readonly upgrader: Upgrader;
  readonly peers: () => readonly NodeId[];
  /** Returns the connection in use to a peer, if the peer supports relays. */
  readonly connectionTo: (peer: NodeId) => Connection | undefined;
  readonly hasLink: (peer: NodeId) => boolean;
}

export class Relay {
  readonly #init: RelayInit;
  readonly #circuits = new Circuits();
  readonly #connecting = new Set<NodeId>();

  constructor(init: RelayInit) {
    this.#init = init;
  }

  async listen(): Promise<void> {
    const { node } = this.#init;
    await node.handle(TO_RELAY, (stream) => this.#forward(stream), STREAMS);
    await node.handle(FROM_RELAY, (stream) => this.#accept(stream), STREAMS);
  }

  /** Tries to connect to a peer through other peers, unless it is connected. Never rejects. */
  async connect(peer: NodeId): Promise<void> {
    if (this.#connecting.has(peer)) return;
    this.#connecting.add(peer);
    for (const via of this.#candidates()) {
      if (this.#init.hasLink(peer)) break;
      // A failure usually means that this candidate is not connected to the peer either.
      await this.#connectVia(via, peer).catch(() => undefined);
    }
    this.#connecting.delete(peer);
  }

  /** The order is random, which spreads the traffic and gives every peer a turn eventually. */
  #candidates(): Connection[] {
    return this.#init
      .peers()
      .flatMap((peer) => this.#direct(peer) ?? [])
      .map((connection) => ({ connection, rank: Math.random() }))
      .sort((a, b) => a.rank - b.rank)
      .slice(0, RELAYS_TRIED_MAX)
      .map(({ connection }) => connection);
  }

  #direct(peer: NodeId): Connection | undefined {
    const connection = this.#init.connectionTo(peer);
    return connection && !isRelayed(connection.remoteAddr.toString()) ? connection : undefined;
  }

  async #connectVia(via: Connection, peer: NodeId): Promise<void> {
    const signal = AbortSignal.timeout(DIAL_TIMEOUT_MS);
    const stream = await via.newStream(TO_RELAY, { ...STREAMS, signal });
    try {
      batchWindowUpdates(stream);
      const header = lpStream(stream);
      await header.write(Buffer.from(peer), { signal });
      header.unwrap();
      // Noise checks that the node at the other end has the ID in this address.
      const address = multiaddr(`/p2p/${via.remotePeer.toString()}/p2p-circuit/p2p/${peer}`);
      const raw = new StreamConnection(stream, address, 'outbound');
      await this.#init.upgrader.upgradeOutbound(raw, { signal, skipProtection: true });
    } catch (error) {
      stream.abort(error as Error);
    }
  }

  /** libp2p aborts the stream if this rejects. */
  async #accept(stream: Stream): Promise<void> {
    batchWindowUpdates(stream);
    // The address omits the relay's ID, which libp2p would expect of the other end.
    const address = multiaddr('/p2p-circuit');
    await this.#init.upgrader.upgradeInbound(new StreamConnection(stream, address, 'inbound'), {
      signal: AbortSignal.timeout(DIAL_TIMEOUT_MS),
      skipProtection: true,
    });
  }

  /** libp2p aborts the stream if this rejects. */
  async #forward(source: Stream): Promise<void> {
    const signal = AbortSignal.timeout(DIAL_TIMEOUT_MS);
    const header = lpStream(source, { maxDataLength: HELLO_BYTES_MAX });
    const peer = new TextDecoder().decode((await header.read({ signal })).subarray());
    const connection = this.#direct(peer as NodeId);
    if (connection === undefined) throw new Error('the target is not connected');
    const target = await connection.newStream(FROM_RELAY, { ...STREAMS, signal });
    header.unwrap();
    this.#circuits.join(source, target);
  }
}
