/**
 * Restores gossip with a peer after one of several connections to it has closed. Gossipsub has one
 * stream per peer and direction, and does not move it to a connection that is already open.
 *
 * The repair needs no help from the peer, whose gossipsub answers a new stream with one of its own.
 * It checks the streams instead of reacting to the close, because the peer may notice a dead
 * connection seconds later, and then discards the new streams too.
 */
import type { Connection, Stream } from '@libp2p/interface';
import { GOSSIP_REPAIR_CHECKS, GOSSIP_REPAIR_CHECKS_MAX } from '../limits.ts';
import type { SkeinLibp2p } from '../node.ts';

/** A peer without working gossip: the checks that it has failed, and when to reset its streams. */
interface Outage {
  checks: number;
  resetAt: number;
}

export class GossipRepair {
  readonly #node: SkeinLibp2p;
  readonly #topic: string;
  readonly #outages = new WeakMap<Connection, Outage>();

  constructor(node: SkeinLibp2p, topic: string) {
    this.#node = node;
    this.#topic = topic;
  }

  /** @param connections The connection in use to each peer. */
  check(connections: readonly Connection[]): void {
    const subscribers = new Set(this.#node.services.gossip.getSubscribers(this.#topic).map(String));
    for (const connection of connections) {
      if (subscribers.has(connection.remotePeer.toString()) && this.#hasBothStreams(connection))
        this.#outages.delete(connection);
      else this.#failed(connection);
    }
  }

  /** Resets become rarer, because an overloaded peer may just be slow to open its stream. */
  #failed(connection: Connection): void {
    const outage = this.#outages.get(connection) ?? { checks: 0, resetAt: GOSSIP_REPAIR_CHECKS };
    this.#outages.set(connection, outage);
    outage.checks += 1;
    if (outage.checks < outage.resetAt) return;
    outage.resetAt += Math.min(outage.checks, GOSSIP_REPAIR_CHECKS_MAX);
    // A subscription is sent only at the start of a stream, so both directions must start again.
    for (const stream of this.#streams(connection)) stream.abort(new Error('gossip is restarting'));
    // Gossipsub forgets the peer when it sees the abort, which has to happen first.
    setImmediate(() => this.#announce(connection));
  }

  #announce(connection: Connection): void {
    const { gossip, internals } = this.#node.services;
    for (const topology of internals.registrar.getTopologies(gossip.protocols[0]!))
      void topology.onConnect?.(connection.remotePeer, connection);
  }

  #hasBothStreams(connection: Connection): boolean {
    const open = this.#streams(connection).filter(
      (stream) => stream.writeStatus === 'writable' && stream.remoteWriteStatus === 'writable',
    );
    return new Set(open.map(({ direction }) => direction)).size === 2;
  }

  /** Returns the gossip streams on all connections to the same peer. */
  #streams({ remotePeer }: Connection): Stream[] {
    const { protocols } = this.#node.services.gossip;
    return this.#node
      .getConnections(remotePeer)
      .flatMap(({ streams }) => streams.filter(({ protocol }) => protocols.includes(protocol)));
  }
}
