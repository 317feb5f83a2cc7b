/** The Transport port of one process on the simulated network. */
import type { NodeId } from '../../src/core/lib/ids.ts';
import type {
  Channel,
  RedialOutcome,
  Transport,
  TransportEvents,
} from '../../src/ports/transport.ts';
import type { Timer } from '../../src/ports/clock.ts';
import { MESSAGE_BYTES_MAX } from '../../src/protocol/limits.ts';
import type { Process } from '../kernel/kernel.ts';
import type { ConnectionEnd, Endpoint, Host, Medium } from './network-types.ts';
import { gossip } from './gossip.ts';

interface KnownPeer {
  addresses: readonly string[];
  attempts: number;
  dialing: boolean;
  retry: Timer | undefined;
}

export class SimTransport implements Transport, Endpoint {
  readonly self: NodeId;
  readonly bootId: string;
  readonly host: Host;
  readonly process: Process;
  readonly level: number;
  /** The wire protocol version. Only peers with the same version can connect. */
  readonly wireVersion: number;
  /** Only peers with the same key can connect. Set it before `start`. */
  clusterKey = '';
  isQuiet = false;
  readonly #network: Medium;
  readonly #ends = new Map<NodeId, ConnectionEnd>();
  /** The values of `#ends` in the same order, so that gossip can pick peers by index. */
  readonly ends: ConnectionEnd[] = [];
  readonly #known = new Map<NodeId, KnownPeer>();
  readonly #bootstrap = new Set<NodeId>();
  #events: TransportEvents | undefined;

  constructor(
    network: Medium,
    host: Host,
    process: Process,
    bootId: string,
    level: number,
    wireVersion: number,
  ) {
    this.#network = network;
    this.host = host;
    this.process = process;
    this.self = host.id;
    this.bootId = bootId;
    this.level = level;
    this.wireVersion = wireVersion;
  }

  get listening(): boolean {
    return this.#events !== undefined && this.process.alive;
  }

  start(events: TransportEvents): void {
    if (this.#events !== undefined) return;
    this.#events = events;
    for (const peer of this.#known.keys()) this.#dialSoon(peer, 0);
    if (this.#network.options.mdns)
      this.process.setTimer(this.#network.random.between(0, 50), () => this.#announce());
  }

  stop(): void {
    this.#events = undefined;
    this.#known.clear();
    this.vanish();
  }

  send(to: NodeId, channel: Channel, bytes: Uint8Array): boolean {
    const end = this.#ends.get(to);
    if (bytes.length > MESSAGE_BYTES_MAX || end?.send(channel, bytes) !== true) return false;
    const { figures, onSend, kernel } = this.#network;
    figures.messages += 1;
    figures.bytes += bytes.length;
    this.host.messagesSent += 1;
    this.host.bytesSent += bytes.length;
    kernel.hash.bytes(bytes);
    onSend?.(this.self, to, channel, bytes);
    return true;
  }

  queued(to: NodeId, channel: Channel): number {
    return this.#ends.get(to)?.queued(channel) ?? 0;
  }

  peers(): NodeId[] {
    return [...this.#ends.keys()];
  }

  isConnected(peer: NodeId): boolean {
    return this.#ends.has(peer);
  }

  levelOf(peer: NodeId): number {
    return this.#ends.get(peer)?.other.owner.level ?? 0;
  }

  learn(peer: NodeId, addresses: readonly string[]): void {
    if (peer === this.self) return;
    const known = this.#known.get(peer);
    if (known !== undefined) {
      known.addresses = addresses.length > 0 ? addresses : known.addresses;
      return;
    }
    this.#known.set(peer, { addresses, attempts: 0, dialing: false, retry: undefined });
    if (this.listening) this.#dialSoon(peer, 0);
  }

  /** Dials a host for as long as this process runs, like `--bootstrap`. */
  bootstrap({ id, addresses }: Host): void {
    this.#bootstrap.add(id);
    this.learn(id, addresses);
  }

  forget(peer: NodeId): void {
    if (this.#bootstrap.has(peer)) return;
    this.#known.get(peer)?.retry?.cancel();
    this.#known.delete(peer);
  }

  release(peer: NodeId): void {
    this.forget(peer);
    const end = this.#ends.get(peer);
    if (end?.isOutbound !== true) return;
    this.process.defer(() => {
      if (!this.#known.has(peer)) end.close();
    });
  }

  setQuiet(on: boolean): void {
    this.isQuiet = on;
  }

  addresses(): string[] {
    return this.host.addresses;
  }

  addressesOf(peer: NodeId): string[] {
    return [...(this.#known.get(peer)?.addresses ?? [])];
  }

  redial(peer: NodeId, lastBootId: string, done: (outcome: RedialOutcome) => void): void {
    this.#network.dial(this, peer, this.addressesOf(peer), (result) => {
      const outcome =
        result.outcome === 'connected' && result.bootId !== lastBootId
          ? 'rebooted'
          : result.outcome;
      this.process.run(() => done(outcome));
    });
  }

  listens(peer: NodeId, done: (listens: boolean) => void): void {
    this.#network.probeListener(this, peer, (listens) => this.process.run(() => done(listens)));
  }

  publish(bytes: Uint8Array): void {
    gossip(this.#network, this, bytes);
  }

  // ── Called by the network ──────────────────────────────────────────────────────────────────────

  endTo(peer: NodeId): ConnectionEnd | undefined {
    return this.#ends.get(peer);
  }

  receive(
    from: NodeId,
    end: ConnectionEnd,
    channel: Channel,
    messages: readonly Uint8Array[],
  ): void {
    this.process.run(() => {
      for (const bytes of messages) {
        if (!end.open || !this.process.alive) return;
        this.#events?.message(from, channel, bytes);
      }
    });
  }

  receiveGossip(from: NodeId, bytes: Uint8Array): void {
    this.#events?.gossip(from, bytes);
  }

  met(peer: Endpoint): void {
    const why = `${peer.self} speaks version ${peer.wireVersion}, this node ${this.wireVersion}`;
    this.process.run(() => this.#events?.incompatiblePeer(peer.self, why));
  }

  /**
   * Registers a new connection. An older one to the same process is dropped silently, as libp2p
   * does after a simultaneous dial.
   */
  adopt(end: ConnectionEnd): void {
    const old = this.#ends.get(end.peer);
    if (old !== undefined) this.#drop(old);
    this.#ends.set(end.peer, end);
    this.ends.push(end);
    if (old !== undefined) {
      old.open = false;
      this.#network.dropped(old);
      if (old.peerBootId === end.peerBootId) return;
      this.process.run(() => this.#events?.peerDown(end.peer));
    }
    this.learn(end.peer, end.other.owner.addresses());
    const known = this.#known.get(end.peer);
    if (known !== undefined) known.attempts = 0;
    this.process.run(() => this.#events?.peerUp(end.peer, end.peerBootId));
  }

  closed(end: ConnectionEnd): void {
    this.#network.dropped(end);
    if (this.#ends.get(end.peer) !== end) return;
    this.#drop(end);
    this.process.run(() => this.#events?.peerDown(end.peer));
    if (this.listening && this.#known.has(end.peer))
      this.#dialSoon(end.peer, this.#network.options.dialBackoffMinMs);
  }

  /** Closes all connections without notifying this process. */
  vanish(): void {
    for (const end of this.#ends.values()) {
      end.open = false;
      this.#network.dropped(end);
      end.notifyPeerOfClose();
    }
    this.#ends.clear();
    this.ends.length = 0;
  }

  #drop(end: ConnectionEnd): void {
    this.#ends.delete(end.peer);
    this.ends.splice(this.ends.indexOf(end), 1);
  }

  // ── Dialling ───────────────────────────────────────────────────────────────────────────────────

  #dialSoon(peer: NodeId, delayMs: number): void {
    const known = this.#known.get(peer);
    if (known === undefined || known.dialing) return;
    known.retry?.cancel();
    known.retry = this.process.setTimer(delayMs * this.#network.random.between(0.5, 1.5), () =>
      this.#dial(peer, known),
    );
  }

  #dial(peer: NodeId, known: KnownPeer): void {
    if (this.#ends.has(peer) || !this.#known.has(peer) || !this.listening) return;
    known.dialing = true;
    known.retry = undefined;
    this.#network.dial(this, peer, known.addresses, () => {
      known.dialing = false;
      this.process.run(() => {
        if (this.#ends.has(peer) || !this.listening) return;
        const { dialBackoffMinMs, dialBackoffMaxMs } = this.#network.options;
        known.attempts += 1;
        this.#dialSoon(peer, Math.min(dialBackoffMaxMs, dialBackoffMinMs * 2 ** known.attempts));
      });
    });
  }

  /** Simulates mDNS: discovers all reachable nodes on the same segment. */
  #announce(): void {
    if (!this.listening) return;
    const { hosts, options, random } = this.#network;
    if (this.#ends.size < hosts.length - 1) {
      for (const host of hosts) {
        const heard =
          host.segment === this.host.segment &&
          host.transport?.listening === true &&
          !host.transport.isQuiet &&
          this.#network.canReach(this.host, host);
        if (heard && host !== this.host && this.#events?.found?.(host.id) !== false)
          this.learn(host.id, host.addresses);
      }
    }
    this.process.setTimer(options.mdnsIntervalMs * random.between(0.75, 1.25), () =>
      this.#announce(),
    );
  }
}
