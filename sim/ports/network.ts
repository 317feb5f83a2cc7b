/**
 * The simulated network: hosts, the paths between them, and partitions, which are per direction. A
 * dial to a host without power times out; a dial to a host whose process died is refused.
 */
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import type { NodeId } from '../../src/core/lib/ids.ts';
import { connect } from './connection.ts';
import { HostLinks } from './host-links.ts';
import type { Kernel, Process } from '../kernel/kernel.ts';
import type { NetworkOptions } from './network-options.ts';
import { NetworkPath } from './network-path.ts';
import type {
  ConnectionEnd,
  DialOutcome,
  Endpoint,
  Host,
  Medium,
  NetworkFigures,
  SendHook,
} from './network-types.ts';
import type { Prng } from '../kernel/prng.ts';
import { SimTransport } from './transport.ts';

/** Multiplier for the sending host's index in a path key. */
const HOSTS_MAX = 65_536;
/** The time after which the real transport tries a relay. */
const RELAY_DELAY_MS = 500;

export class Network implements Medium {
  readonly kernel: Kernel;
  readonly random: Prng;
  readonly figures: NetworkFigures = {
    frames: 0,
    messages: 0,
    bytes: 0,
    beacons: 0,
    lost: 0,
    duplicated: 0,
    reordered: 0,
    resets: 0,
    stalls: 0,
    clogs: 0,
    overflows: 0,
    stalledByCut: 0,
  };
  readonly hosts: Host[] = [];
  readonly links: HostLinks;
  /**
   * The current settings. They may be replaced during a simulation, for example when the fault
   * phase ends.
   */
  options: NetworkOptions;
  onSend: SendHook | undefined;
  repairsGossip = false;
  /**
   * Virtual time at which the last frame now in flight arrives. Delays from earlier faults can last
   * until then.
   */
  latestArrival = 0;
  readonly #byId = new Map<NodeId, Host>();
  readonly #blocked = new Set<number>();
  readonly #paths = new Map<number, NetworkPath>();
  /** All connections that are open on at least one side, by unordered pair of hosts. */
  readonly #ends = new Map<number, ConnectionEnd[]>();
  /** The relayed connections that pass through each direct connection, by the end at the relay. */
  readonly #carried = new Map<ConnectionEnd, ConnectionEnd[]>();

  constructor(kernel: Kernel, options: NetworkOptions, random: Prng) {
    this.kernel = kernel;
    this.links = new HostLinks(kernel);
    this.options = options;
    this.random = random;
  }

  addHost(id: NodeId, segment = 0): Host {
    const index = this.hosts.length;
    const host: Host = {
      id,
      index,
      address: `/sim/${index}`,
      addresses: [`/sim/${index}`],
      segment,
      uplink: { bytesPerMs: Infinity },
      downlink: { bytesPerMs: Infinity },
      powered: true,
      asleep: false,
      acceptsInbound: true,
      transport: undefined,
      messagesSent: 0,
      bytesSent: 0,
    };
    this.hosts.push(host);
    this.#byId.set(id, host);
    return host;
  }

  host(id: NodeId): Host {
    const host = this.#byId.get(id);
    if (host === undefined) throw new Error(`no host ${id}`);
    return host;
  }

  /** Creates the transport for a new process on this host. It listens once `start` is called. */
  boot(id: NodeId, process: Process, bootId: string, level = LEVEL, wireVersion = 1): SimTransport {
    const host = this.host(id);
    if (host.transport !== undefined) throw new Error(`${id} is already up`);
    host.powered = true;
    const transport = new SimTransport(this, host, process, bootId, level, wireVersion);
    host.transport = transport;
    // Reset the connections that peers still hold to the previous process.
    for (const peer of this.hosts)
      for (const end of this.#endsOf(host, peer)) if (!end.open) end.notifyPeerOfClose();
    return transport;
  }

  /** Handles the end of a host's process. After a power loss, no FIN is sent and dials time out. */
  down(id: NodeId, how: 'process' | 'power'): void {
    const host = this.host(id);
    const { transport } = host;
    if (how === 'power') host.powered = false;
    host.transport = undefined;
    transport?.vanish();
    if (how === 'power')
      for (const peer of this.hosts) if (peer !== host) this.#noticeLater(host, peer);
  }

  /** Suspends a host. It stops responding, and its peers notice after a delay. */
  sleep(id: NodeId): void {
    const host = this.host(id);
    host.asleep = true;
    for (const peer of this.hosts) if (peer !== host) this.#noticeLater(host, peer);
  }

  wake(id: NodeId): void {
    const host = this.host(id);
    host.asleep = false;
    for (const peer of this.hosts) {
      this.#pathIsFree(host, peer);
      this.#pathIsFree(peer, host);
    }
  }

  /** Blocks all traffic from `from` to `to` until `heal` is called. */
  cut(from: NodeId, to: NodeId): void {
    const [a, b] = [this.host(from), this.host(to)];
    if (a === b || this.#blocked.has(pathKey(a, b))) return;
    this.#blocked.add(pathKey(a, b));
    this.#noticeLater(a, b);
  }

  heal(from: NodeId, to: NodeId): void {
    const [a, b] = [this.host(from), this.host(to)];
    if (this.#blocked.delete(pathKey(a, b))) this.#pathIsFree(a, b);
  }

  #pathIsFree(a: Host, b: Host): void {
    for (const end of this.#endsOf(a, b)) {
      if (end.owner.host === a && end.open) end.retransmit();
      // A side that has closed in the meantime answers the next segment with a reset.
      if (!end.open) end.notifyPeerOfClose();
    }
  }

  /** Resets the connections between two hosts, which can still reach each other. */
  reset(a: NodeId, b: NodeId): void {
    for (const end of this.#endsOf(this.host(a), this.host(b))) end.reset();
  }

  healAll(): void {
    for (const a of this.hosts) for (const b of this.hosts) this.heal(a.id, b.id);
  }

  isBlocked(from: Host, to: Host): boolean {
    return (
      from.asleep || to.asleep || (this.#blocked.size > 0 && this.#blocked.has(pathKey(from, to)))
    );
  }

  /** Whether this direction is blocked by a partition, regardless of suspended hosts. */
  isCut(from: Host, to: Host): boolean {
    return this.#blocked.has(pathKey(from, to));
  }

  path(from: Host, to: Host): NetworkPath {
    const key = pathKey(from, to);
    let path = this.#paths.get(key);
    if (path === undefined) this.#paths.set(key, (path = new NetworkPath()));
    return path;
  }

  get cuts(): number {
    return this.#blocked.size;
  }

  canReach(a: Host, b: Host): boolean {
    return a.powered && b.powered && !this.isBlocked(a, b) && !this.isBlocked(b, a);
  }

  drawDelay(): number {
    return this.options.delayMinMs + this.random.exponential(this.options.delayJitterMs);
  }

  /** Dials `peer` once, and opens a connection unless one is already open on both sides. */
  dial(
    from: Endpoint,
    peer: NodeId,
    addresses: readonly string[],
    done: (result: DialOutcome) => void,
  ): void {
    const to = this.#byId.get(peer);
    const answer = (delayMs: number, result: DialOutcome): void =>
      void this.kernel.after(delayMs, undefined, () => done(result));
    const unanswered = (): void => answer(this.options.dialTimeoutMs, { outcome: 'unreachable' });
    if (to === undefined || !addresses.includes(to.address) || !this.#answers(from, to)) {
      unanswered();
      return;
    }
    if (!to.acceptsInbound) {
      this.kernel.after(RELAY_DELAY_MS, undefined, () => {
        const target = to.transport;
        if (target?.listening === true && this.#answers(from, to) && this.#relay(from, target))
          done({ outcome: 'connected', bootId: target.bootId });
        else unanswered();
      });
      return;
    }
    const delayMs =
      this.drawDelay() +
      this.drawDelay() +
      this.#cloggedMs(from.host, to) +
      this.#cloggedMs(to, from.host);
    if (delayMs > this.options.dialTimeoutMs) {
      unanswered();
      return;
    }
    this.kernel.after(delayMs, undefined, () => {
      const target = to.transport;
      if (!this.#answers(from, to)) unanswered();
      else if (target?.listening !== true) done({ outcome: 'refused' });
      else if (target.clusterKey !== from.clusterKey) unanswered();
      else {
        if (from.process.alive) this.#join(from, target);
        done({ outcome: 'connected', bootId: target.bootId });
      }
    });
  }

  /** Forgets a connection once both of its ends are closed. */
  dropped(end: ConnectionEnd): void {
    for (const leg of [end, end.other]) {
      for (const carried of this.#carried.get(leg) ?? [])
        this.kernel.after(this.drawDelay(), undefined, () => carried.close());
      this.#carried.delete(leg);
    }
    if (end.open || end.other.open) return;
    const key = pairKey(end.owner.host, end.other.owner.host);
    const left = (this.#ends.get(key) ?? []).filter((one) => one !== end && one !== end.other);
    if (left.length > 0) this.#ends.set(key, left);
    else this.#ends.delete(key);
  }

  /**
   * Probes whether the peer's port is open. The operating system accepts connections even for a
   * paused process.
   */
  probeListener(from: Endpoint, peer: NodeId, done: (listens: boolean) => void): void {
    const to = this.#byId.get(peer);
    this.kernel.after(this.drawDelay() + this.drawDelay(), undefined, () =>
      done(to?.transport?.listening === true && this.canReach(from.host, to)),
    );
  }

  /**
   * Connects two hosts that accept no inbound connections through a third, as the real transport
   * does. The connection lasts only as long as both connections to the relay.
   * @returns Whether the two are connected.
   */
  #relay(a: Endpoint, b: Endpoint): boolean {
    if (a.endTo(b.self)?.other.open === true) return true;
    if (a.host.acceptsInbound || !a.process.alive) return false;
    for (const { transport: via, acceptsInbound } of this.hosts) {
      const legs = [a, b].flatMap((one) => via?.endTo(one.self) ?? []);
      const isUsable = legs.length === 2 && legs.every(({ other }) => other.open);
      if (via === undefined || !acceptsInbound || !isUsable) continue;
      if (![a, b].every((one) => this.#answers(via, one.host))) continue;
      this.#join(a, b);
      const end = a.endTo(b.self);
      if (end === undefined) return false;
      for (const leg of legs)
        this.#carried.set(leg, [...(this.#carried.get(leg) ?? []), end, end.other]);
      return true;
    }
    return false;
  }

  #answers(from: Endpoint, to: Host): boolean {
    return (
      this.canReach(from.host, to) && to.transport?.process.paused !== true && !from.process.paused
    );
  }

  #cloggedMs(from: Host, to: Host): number {
    return Math.max(0, (this.#paths.get(pathKey(from, to))?.cloggedUntil ?? 0) - this.kernel.now);
  }

  #join(a: Endpoint, b: Endpoint): void {
    if (a.clusterKey !== b.clusterKey) return;
    if (a.wireVersion !== b.wireVersion) {
      a.met(b);
      b.met(a);
      return;
    }
    const present = a.endTo(b.self);
    if (present?.open === true && present.other.open && present.other === b.endTo(a.self)) return;
    const [endA, endB] = connect(this, a, b);
    const key = pairKey(a.host, b.host);
    this.#ends.set(key, [...(this.#ends.get(key) ?? []), endA, endB]);
    a.adopt(endA);
    b.adopt(endB);
  }

  /**
   * Closes both sides of every connection between the two hosts after a delay, unless the path
   * heals first.
   */
  #noticeLater(a: Host, b: Host): void {
    const { cutNoticedMinMs, cutNoticedMaxMs } = this.options;
    for (const end of this.#endsOf(a, b)) {
      this.kernel.after(this.random.between(cutNoticedMinMs, cutNoticedMaxMs), undefined, () => {
        if (!this.canReach(a, b) || !end.other.open) end.close();
      });
    }
  }

  #endsOf(a: Host, b: Host): readonly ConnectionEnd[] {
    return this.#ends.get(pairKey(a, b)) ?? [];
  }
}

function pathKey(from: Host, to: Host): number {
  return from.index * HOSTS_MAX + to.index;
}

function pairKey(a: Host, b: Host): number {
  return a.index < b.index ? pathKey(a, b) : pathKey(b, a);
}
