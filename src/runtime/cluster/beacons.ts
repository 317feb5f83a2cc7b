/**
 * Publishes and receives beacons through gossip, and maintains the table of known nodes.
 * Everything here is only a hint. `CellFinder` decides whether to create, join or close a cell.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { outranks } from '../../core/cell/merge/rank.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { isSkeinError } from '../../errors.ts';
import { decodeBeacon, encodeBeacon } from '../../protocol/bulk-codec.ts';
import { BEACON_CONDITIONS_MAX } from '../../protocol/limits.ts';
import type {
  Beacon,
  CellSighting,
  HostResources,
  LinkReport,
  ReportedCondition,
} from '../../protocol/messages.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';
import { withProbeFailures } from '../../core/plan/explain/probe-failures.ts';

/** The maximum number of known nodes. The least recently seen is dropped first. */
export const NODES_MAX = 10_000;
/**
 * The target maximum rate of beacons that a node receives, at any cluster size, not counting
 * those that arrive both directly and through gossip. See src/runtime/cluster/DESIGN.md.
 */
const BEACONS_PER_SECOND_MAX = 25;
/**
 * The beacon rate allowed in bursts, such as when all nodes are searching or have just found a
 * cell.
 */
const BEACONS_IN_BURST_MAX = 250;
const ADDRESSES_MAX = 16;
/** The shorter beacon interval used while the node is searching for a cell. */
const SEEKING_BEACON_MS = 500;
/**
 * How long an encoded beacon is cached for sending to newly connected peers. A hundred peers may
 * connect at the same time.
 */
const BEACON_CACHE_MS = 100;
/** The number of long-silent nodes whose last beacon is kept. */
const LAST_BEACONS_MAX = 256;

/** A node gossips one of this many beacons while it is idle, or reaches all others directly. */
const BEACONS_PER_GOSSIPED = 15;
/**
 * While a link is in doubt, one of this many beacons is gossiped: just enough for `silentMs`.
 * Overload puts links in doubt, so more gossip would keep an overloaded cluster from recovering.
 */
const BEACONS_PER_GOSSIPED_IN_DOUBT = 3;
/** From this many peers on, beacons are sent directly, because gossip delivers many duplicates. */
const DIRECT_PEERS_MIN = 8;
/** A link is in doubt if no beacon has arrived on it for this many intervals. */
const DOUBT_INTERVALS = 1.5;
/**
 * The time that a newly seen node has to connect. Without it, every join would make all nodes
 * gossip while they are busy with handshakes.
 */
const CONNECT_GRACE_MS = 6000;
/** For this long after its start, a node may not know yet which nodes it cannot reach. */
const STARTING_MS = 4 * CONNECT_GRACE_MS;

/** How often per beacon interval a node in a sparse mesh refreshes the beacons of an idle cell. */
const CONFIRMS_PER_INTERVAL_MAX = 4;

/** The most nodes that `votersOf` lists, so that the list fits into one log entry. */
const VOTERS_LISTED_MAX = 1000;

export interface KnownNode {
  readonly beacon: Beacon;
  /** When the beacon was received or confirmed by the leader, in monotonic ms. */
  seenAt: number;
  /** When the first beacon of the node's current process was received. */
  readonly firstSeenAt: number;
  /** When a beacon last arrived directly, not through gossip. `confirm` sets a future time. */
  directAt: number;
  /** Whether this node had no connection to it at `seenAt`. */
  isIndirect: boolean;
}

export interface BeaconsHooks {
  self(): {
    readonly cell: CellSighting | null;
    readonly stopping: boolean;
    readonly seeking: boolean;
    readonly load: number;
    readonly receiveBytesPerSecond: number;
    readonly link?: LinkReport | undefined;
    readonly slotsUsed: number;
    readonly gpusUsed?: readonly number[];
    readonly room: HostResources | undefined;
    readonly troubles: readonly ReportedCondition[];
  };
  beaconReceived(beacon: Beacon): void;
  /** Called for an earlier beacon that still holds. */
  confirmed(beacon: Beacon): void;
}

export class Beacons {
  readonly #context: NodeContext;
  readonly #hooks: BeaconsHooks;
  readonly #lastBeacons = new Map<NodeId, Beacon>();
  readonly #nodes = new Map<NodeId, KnownNode>();
  /** The few nodes whose beacons name a leader, in the order of `#nodes`. */
  readonly #namingLeader = new Map<NodeId, KnownNode>();
  /** For each cell, caches the node whose beacon names the leader. */
  readonly #leaderCache = new Map<CellId, KnownNode>();
  #sequence = 0;
  #announced = '';
  /**
   * The timer of a delayed beacon. The delay is random, so that nodes do not all announce the same
   * change simultaneously.
   */
  #publishTimer: Timer | undefined;
  #cachedBeacon:
    | { readonly bytes: Uint8Array; readonly at: number; readonly key: string }
    | undefined;
  #tooLarge = false;
  /** The last gossiped beacon. */
  #published: Beacon | undefined;
  /** The number of intervals since the last gossiped beacon. */
  #intervals = 0;
  #confirmedAt = -Infinity;
  #isStaggered = false;
  /** The intervals by which the next gossiped beacon is brought forward. */
  #staggerIntervals = 0;

  constructor(context: NodeContext, hooks: BeaconsHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  start(): void {
    this.publish();
    this.#context.every(
      () => this.#nextWaitMs(),
      () => {
        this.#intervals += 1 + this.#staggerIntervals;
        this.#staggerIntervals = 0;
        if (this.#context.idle.isIdle) {
          if (this.#intervals >= BEACONS_PER_GOSSIPED || this.#hasChanged()) this.publish();
        } else if (this.#hooks.self().seeking) {
          if (!this.#isOutranked()) this.publish();
        } else if (this.#otherNodeCount < DIRECT_PEERS_MIN) this.publish();
        else {
          if (this.#intervals >= this.#beaconsPerGossiped()) this.publish();
          this.#sendDirectly();
        }
      },
    );
  }

  /**
   * Returns the wait until the next periodic beacon. Nodes that start together would gossip in the
   * same second ever after, so in a sparse mesh one wait is shortened at random.
   */
  #nextWaitMs(): number {
    const { mesh, ports } = this.#context;
    if (this.#isStaggered || !mesh.isSparse || this.#hooks.self().seeking)
      return this.#intervalMs();
    this.#isStaggered = true;
    this.#staggerIntervals = Math.floor(ports.random.float() * BEACONS_PER_GOSSIPED_IN_DOUBT);
    return ports.random.float() * this.#intervalMs();
  }

  /**
   * Whether this node searches for a cell in a sparse mesh, and another is first to create one. The
   * other nodes then have no use for its beacon until it joins.
   */
  #isOutranked(): boolean {
    return this.#context.mesh.isSparse && this.#hooks.self().seeking && !this.isLowestSeeker();
  }

  /** The number of other nodes. A sparse mesh knows it before it has all their beacons. */
  get #otherNodeCount(): number {
    const { mesh } = this.#context;
    return mesh.isSparse ? mesh.size - 1 : this.#nodes.size;
  }

  /** In a large cell, gossip is needed only for the nodes that direct beacons may not reach. */
  #beaconsPerGossiped(): number {
    const context = this.#context;
    if (context.mesh.isSparse) return BEACONS_PER_GOSSIPED_IN_DOUBT;
    const now = context.now();
    const overdueAt = now - DOUBT_INTERVALS * this.#intervalMs();
    const isMember = storesLog(this.#hooks.self().cell);
    let isInDoubt = now - context.startedAt < STARTING_MS;
    for (const known of this.#nodes.values()) {
      const { node, cell } = known.beacon;
      const isConnected = context.isConnected(node);
      // A single lost beacon between two members must not cause a takeover.
      if (!isConnected && isMember && storesLog(cell) && this.isFresh(known)) return 1;
      if (now - known.firstSeenAt < CONNECT_GRACE_MS) continue;
      isInDoubt ||=
        !isConnected ||
        known.directAt < overdueAt ||
        context.ports.transport.queued(node, 'work') > 0;
    }
    return isInDoubt ? BEACONS_PER_GOSSIPED_IN_DOUBT : BEACONS_PER_GOSSIPED;
  }

  #sendDirectly(): void {
    const beacon = this.#encode();
    if (beacon === undefined) return;
    for (const known of this.connected())
      this.#context.sendWork(known.beacon.node, { type: 'beacon', beacon });
  }

  #hasChanged(): boolean {
    const last = this.#published;
    const now = this.#beacon(ADDRESSES_MAX, BEACON_CONDITIONS_MAX);
    return (
      last === undefined ||
      now.slotsUsed !== last.slotsUsed ||
      now.capabilities !== last.capabilities ||
      now.merges !== undefined ||
      last.merges !== undefined ||
      now.addresses.join() !== last.addresses.join()
    );
  }

  /**
   * Keeps the beacons of this node's cell fresh, because its leader has reported that all its nodes
   * are idle and responding. A stale beacon stays stale: its node is no longer one of them.
   */
  confirm(): void {
    const now = this.#context.now();
    // The cost of a pass grows with the cluster, and so does the time for which it is good.
    const isRecent = now - this.#confirmedAt < this.#intervalMs() / CONFIRMS_PER_INTERVAL_MAX;
    if (isRecent && this.#context.mesh.isSparse) return;
    this.#confirmedAt = now;
    const cell = this.#hooks.self().cell?.id;
    for (const known of this.#nodes.values()) {
      if (cell === undefined || known.beacon.cell?.id !== cell) continue;
      if (!this.isFresh(known) && !mutant(this.#context.init, 'stale-beacons-confirmed')) continue;
      known.seenAt = now;
      known.isIndirect = !this.#context.isConnected(known.beacon.node);
      // Direct beacons resume up to two intervals after the cell wakes. Without this allowance,
      // all nodes would gossip at once just as a run starts.
      if (!known.isIndirect) known.directAt = known.seenAt + 2 * this.#intervalMs();
      this.#hooks.confirmed(known.beacon);
    }
  }

  #intervalMs(): number {
    const { seeking } = this.#hooks.self();
    const steady = this.#steadyMs;
    return seeking ? Math.min(Math.max(SEEKING_BEACON_MS, this.#burstMs), steady) : steady;
  }

  get #steadyMs(): number {
    return Math.max(
      this.#context.timing.beaconMs,
      (this.#otherNodeCount / BEACONS_PER_SECOND_MAX) * 1000,
    );
  }

  /** The time that all nodes need to send one beacon each at the burst rate. */
  get #burstMs(): number {
    return (this.#otherNodeCount / BEACONS_IN_BURST_MAX) * 1000;
  }

  /** How long a node may be silent before it is considered gone. */
  get silentMs(): number {
    return 4 * this.#steadyMs;
  }

  publish(): void {
    this.#publishTimer?.cancel();
    this.#publishTimer = undefined;
    const beacon = this.#encode();
    this.#published = this.#beacon(ADDRESSES_MAX, BEACON_CONDITIONS_MAX);
    this.#intervals = 0;
    if (beacon !== undefined) this.#context.ports.transport.publish(beacon);
  }

  /**
   * Publishes a beacon if a field that other nodes act on (cell, leader, stopping) has changed. In
   * a large cluster, a non-urgent change is published after a random delay.
   */
  publishIfChanged(): void {
    const key = this.#fingerprint();
    if (key === this.#announced) return;
    this.#announced = key;
    const { cell, stopping } = this.#hooks.self();
    if (!stopping && this.#isOutranked()) return;
    const isUrgent = stopping || (cell !== null && cell.leader !== '');
    if (isUrgent || this.#burstMs < SEEKING_BEACON_MS) this.publish();
    else {
      const delayMs = this.#context.ports.random.float() * this.#burstMs;
      this.#publishTimer ??= this.#context.after(delayMs, () => this.publish());
    }
  }

  /** Returns a fingerprint of the beacon fields that other nodes act on. */
  #fingerprint(): string {
    const { cell, stopping, troubles } = this.#hooks.self();
    const known = troubles.map(({ node, code }) => `${node} ${code}`).join(' ');
    // Other nodes rank a cell by its members' beacons, so a thousand workers need not repeat that
    // it has had its first run.
    const established = this.#context.mesh.isSparse || cell?.established;
    return `${cell?.id} ${cell?.leader} ${cell?.term} ${established} ${cell?.level} ${cell?.cutOff} ${stopping} ${known}`;
  }

  sendTo(peer: NodeId): void {
    const now = this.#context.now();
    const key = this.#fingerprint();
    if (this.#cachedBeacon?.key !== key || now - this.#cachedBeacon.at > BEACON_CACHE_MS) {
      const bytes = this.#encode();
      this.#cachedBeacon = bytes && { bytes, at: now, key };
    }
    if (this.#cachedBeacon !== undefined)
      this.#context.sendWork(peer, { type: 'beacon', beacon: this.#cachedBeacon.bytes });
  }

  /**
   * Encodes this node's beacon. An oversized beacon is shrunk by dropping most addresses, the node
   * conditions, and the tools found since startup. If it is still too large, this logs an error
   * once and returns undefined.
   */
  #encode(): Uint8Array | undefined {
    this.#sequence += 1;
    for (const addressesMax of [ADDRESSES_MAX, 2]) {
      try {
        return encodeBeacon(
          this.#beacon(addressesMax, addressesMax === 2 ? 0 : BEACON_CONDITIONS_MAX),
        );
      } catch (error) {
        if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
        if (addressesMax === 2 && !this.#tooLarge)
          this.#context.note(
            'error',
            'beacon-too-large',
            `${error.message}: other nodes cannot discover this node; configure fewer labels and tools`,
          );
        this.#tooLarge ||= addressesMax === 2;
      }
    }
    return undefined;
  }

  #beacon(addressesMax: number, conditionsMax: number): Beacon {
    const { init, self, bootId, ports } = this.#context;
    const {
      cell,
      stopping,
      load,
      receiveBytesPerSecond,
      link,
      slotsUsed,
      gpusUsed = [],
      room,
      troubles,
    } = this.#hooks.self();
    const merges = conditionsMax === 0 ? [] : this.#context.merges.list();
    return {
      ...(room && { room }),
      ...(link && { link }),
      ...(merges.length > 0 && { merges }),
      ...(gpusUsed.length > 0 && { gpusUsed }),
      ...(init.commit !== undefined && {
        build: { commit: init.commit, level: this.#context.level },
      }),
      clusterName: init.clusterName,
      node: self,
      bootId,
      name: init.name,
      version: init.version,
      sequence: this.#sequence,
      votes: init.vote,
      // When shrinking the beacon, omit the tools found since startup. The leader also learns of
      // them through the session.
      capabilities:
        conditionsMax === 0
          ? abridged(withProbeFailures(init.capabilities, []))
          : this.#context.capabilities,
      load,
      receiveBytesPerSecond,
      slotsUsed,
      addresses: ports.transport.addresses().slice(0, addressesMax),
      stopping,
      cell:
        cell === null
          ? null
          : { ...cell, leaderAddresses: cell.leaderAddresses.slice(0, addressesMax) },
      troubles: troubles.slice(0, conditionsMax),
    };
  }

  /**
   * @param from The authenticated sender or gossip author. A beacon is accepted only from the node
   * that it describes.
   */
  receive(from: NodeId, bytes: Uint8Array, via: 'gossip' | 'direct'): void {
    const beacon = this.#decode(from, bytes);
    if (beacon?.node !== from) return;
    const known = this.#nodes.get(beacon.node);
    const seenAt = this.#context.now();
    const same = known?.beacon.bootId === beacon.bootId ? known : undefined;
    const directAt = via === 'direct' ? seenAt : (same?.directAt ?? -Infinity);
    if (same !== undefined && same.beacon.sequence >= beacon.sequence) {
      same.directAt = directAt;
      return;
    }
    const now: KnownNode = {
      beacon,
      seenAt,
      directAt,
      firstSeenAt: same?.firstSeenAt ?? seenAt,
      isIndirect: !this.#context.isConnected(from),
    };
    // A new address of a connected node may be a better path to it.
    if (
      !now.isIndirect &&
      same &&
      beacon.addresses.some((one) => !same.beacon.addresses.includes(one))
    )
      this.#context.ports.transport.learn(from, beacon.addresses);
    this.#drop(beacon.node);
    this.#add(now);
    this.#updateLeaderCache(known, now);
    if (this.#nodes.size > NODES_MAX) this.#drop(this.#nodes.keys().next().value!);
    this.#hooks.beaconReceived(beacon);
  }

  /** Adds a beacon from a member's roster, unless its node has been seen already. */
  introduce(member: NodeId, bytes: Uint8Array, ageMs: number): void {
    const beacon = this.#decode(member, bytes);
    if (beacon === undefined || this.#nodes.has(beacon.node) || this.size >= NODES_MAX) return;
    const seenAt = this.#context.now() - ageMs;
    this.#add({ beacon, seenAt, directAt: -Infinity, firstSeenAt: seenAt, isIndirect: true });
    if (ageMs <= this.silentMs) this.#hooks.beaconReceived(beacon);
  }

  /** Returns undefined unless the bytes are a beacon of another node of this cluster. */
  #decode(from: NodeId, bytes: Uint8Array): Beacon | undefined {
    const { init, self } = this.#context;
    try {
      const beacon = (init.readBeacon ?? decodeBeacon)(bytes);
      return beacon.node !== self && beacon.clusterName === init.clusterName ? beacon : undefined;
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      this.#context.note(
        'warn',
        'frame-dropped',
        `dropped a malformed beacon from ${this.#context.nameOf(from)}: ${error.message}`,
        { from },
      );
      return undefined;
    }
  }

  #add(known: KnownNode): void {
    const { node, cell } = known.beacon;
    this.#nodes.set(node, known);
    if (cell !== null && cell.leader !== '') this.#namingLeader.set(node, known);
  }

  #drop(node: NodeId): void {
    this.#nodes.delete(node);
    this.#namingLeader.delete(node);
  }

  /**
   * Drops nodes that have been silent for longer than `memberForgottenMs`. They are no longer
   * listed or dialled.
   */
  forgetOld(): void {
    const oldest = this.#context.now() - this.#context.timing.memberForgottenMs;
    for (const [node, { seenAt, beacon }] of this.#nodes) {
      if (seenAt >= oldest) return;
      this.#drop(node);
      this.#context.ports.transport.forget(node);
      this.#lastBeacons.delete(node);
      this.#lastBeacons.set(node, beacon);
      if (this.#lastBeacons.size > LAST_BEACONS_MAX)
        this.#lastBeacons.delete(this.#lastBeacons.keys().next().value!);
    }
  }

  /** Returns the last beacon of a node that `forgetOld` has dropped. It is only for display. */
  lastBeacon(node: NodeId): Beacon | undefined {
    return this.#lastBeacons.get(node);
  }

  /** The number of other known nodes. */
  get size(): number {
    return this.#nodes.size;
  }

  node(id: NodeId): KnownNode | undefined {
    return this.#nodes.get(id);
  }

  nodes(): IterableIterator<KnownNode> {
    return this.#nodes.values();
  }

  /** Returns the known nodes that are connected. */
  connected(): KnownNode[] {
    const { mesh, ports } = this.#context;
    if (mesh.isSparse)
      return ports.transport.peers().flatMap((peer) => this.#nodes.get(peer) ?? []);
    return [...this.#nodes.values()].filter(({ beacon }) =>
      ports.transport.isConnected(beacon.node),
    );
  }

  isFresh(known: KnownNode): boolean {
    return this.#context.now() - known.seenAt <= this.silentMs && !known.beacon.stopping;
  }

  /** Returns the highest-ranked cell that has a leader, according to fresh beacons. */
  bestCell(except: CellId | ''): CellSighting | undefined {
    let best: CellSighting | undefined;
    for (const known of this.#namingLeader.values()) {
      const { cell } = known.beacon;
      if (cell === null || cell.leader === '' || cell.id === except || !this.isFresh(known))
        continue;
      if (
        best === undefined ||
        outranks(cell, best) ||
        (cell.id === best.id && cell.term > best.term)
      )
        best = cell;
    }
    return best;
  }

  /**
   * Returns the cell that replaced `cell` in a takeover, provided that the new cell has a leader.
   */
  successorOf(cell: CellId): CellSighting | undefined {
    for (const known of this.#namingLeader.values()) {
      const other = known.beacon.cell;
      const hasLeader = other !== null && other.leader !== '' && this.isFresh(known);
      if (hasLeader && other.former?.some(({ id }) => id === cell) === true) return other;
    }
    return undefined;
  }

  /**
   * Returns the nodes that could lead a cell: its leader, and all nodes that can vote and were last
   * seen in it.
   */
  votersOf(cell: CellId): NodeId[] {
    const nodes = new Set<NodeId>();
    for (const { beacon } of this.#nodes.values()) {
      if (beacon.cell?.id !== cell) continue;
      if (beacon.votes) nodes.add(beacon.node);
      if (beacon.cell.leader !== '') nodes.add(beacon.cell.leader);
    }
    nodes.delete(this.#context.self);
    return [...nodes].slice(0, VOTERS_LISTED_MAX);
  }

  /** Whether any fresh beacon names a cell, with or without a leader. */
  seesCell(): boolean {
    for (const known of this.#nodes.values())
      if (known.beacon.cell !== null && this.isFresh(known)) return true;
    return false;
  }

  /**
   * Returns the cell's leader as advertised in recent beacons. If beacons disagree, the highest
   * term wins.
   */
  leaderOf(cell: CellId): CellSighting | undefined {
    let best = this.#leaderCache.get(cell);
    if (best === undefined || !this.isFresh(best)) {
      best = undefined;
      for (const known of this.#namingLeader.values()) {
        if (
          this.isFresh(known) &&
          namesLeader(known, cell) &&
          (best === undefined || termOf(known) > termOf(best))
        )
          best = known;
      }
      if (best === undefined) this.#leaderCache.delete(cell);
      else this.#leaderCache.set(cell, best);
    }
    return best?.beacon.cell ?? undefined;
  }

  /** Updates the cache for `leaderOf`. A new beacon may supersede or retract the cached one. */
  #updateLeaderCache(before: KnownNode | undefined, now: KnownNode): void {
    const cellBefore = before?.beacon.cell?.id;
    if (cellBefore !== undefined && this.#leaderCache.get(cellBefore) === before)
      this.#leaderCache.delete(cellBefore);
    const cell = now.beacon.cell?.id;
    const cached = cell === undefined ? undefined : this.#leaderCache.get(cell);
    if (
      cell !== undefined &&
      cached !== undefined &&
      namesLeader(now, cell) &&
      termOf(now) > termOf(cached)
    )
      this.#leaderCache.set(cell, now);
  }

  /**
   * Whether this node has the lowest ID among the searching nodes that can vote. That node creates
   * a cell first. The others wait one step longer, so that they find its cell instead of creating
   * their own.
   */
  isLowestSeeker(): boolean {
    for (const known of this.#nodes.values()) {
      if (
        known.beacon.cell === null &&
        known.beacon.votes &&
        this.isFresh(known) &&
        known.beacon.node < this.#context.self
      )
        return false;
    }
    return true;
  }
}

function namesLeader({ beacon: { cell } }: KnownNode, id: CellId): boolean {
  return cell !== null && cell.id === id && cell.leader !== '';
}

/** Only a node that stores the log reports a term. */
export function storesLog(cell: CellSighting | null): boolean {
  return cell !== null && cell.term > 0;
}

function termOf({ beacon }: KnownNode): number {
  return beacon.cell?.term ?? 0;
}

/** Shortens the descriptions of GPUs, which would fill the beacon of a node with 56 MIG slices. */
function abridged(full: Beacon['capabilities']): Beacon['capabilities'] {
  // Other nodes need only the names of the shares.
  const shares = Object.keys(full.shares ?? {}).map((name) => [name, ''] as const);
  const capabilities = shares.length === 0 ? full : { ...full, shares: Object.fromEntries(shares) };
  const gpuDevices = capabilities.gpuDevices?.map((device) => ({
    ...device,
    name: device.name.slice(0, 40),
    id: device.id.slice(0, 12),
    uuid: '',
    path: '',
  }));
  return gpuDevices === undefined
    ? capabilities
    : { ...capabilities, gpus: [...new Set(capabilities.gpus)].slice(0, 8), gpuDevices };
}
