/**
 * A simulated TCP connection with several channels. Each side has its own `End`, because the two
 * sides learn at different times that the connection is gone. Anything sent in between is lost.
 */
import type { NodeId } from '../../src/core/lib/ids.ts';
import type { Channel } from '../../src/ports/transport.ts';
import {
  CHANNEL_QUEUE_BYTES_MAX,
  RETRANSMIT_MAX_MS,
  RETRANSMIT_MIN_MS,
} from './network-options.ts';
import type { NetworkPath } from './network-path.ts';
import type { ConnectionEnd, Endpoint, Medium } from './network-types.ts';

/**
 * The messages sent to one peer on one channel in one event-loop turn. They are delivered or lost
 * together.
 */
interface Frame {
  readonly turn: number;
  readonly messages: Uint8Array[];
  bytes: number;
}

const channels: readonly Channel[] = ['raft', 'work', 'bulk', 'blob'];

interface Lane {
  readonly channel: Channel;
  /** The frame that collects the messages sent during the current event-loop turn. */
  open: Frame | undefined;
  /** Frames that were sent while the path was full, oldest first. */
  readonly backlog: Frame[];
  /** Number of retransmissions of the oldest frame in the backlog. */
  retries: number;
  /** Virtual time at which the last queued byte has been transmitted. */
  busyUntil: number;
  /** Arrival time of the last in-order frame. The next frame never arrives earlier. */
  lastArrival: number;
  /** Frames that hit a partition. TCP retransmits them in order once the path heals. */
  stalled: Frame[];
  queuedBytes: number;
}

export class End implements ConnectionEnd {
  readonly owner: Endpoint;
  readonly peer: NodeId;
  readonly peerBootId: string;
  readonly isOutbound: boolean;
  /** False once this side knows that the connection is gone. */
  open = true;
  other!: End;
  readonly #network: Medium;
  readonly #path: NetworkPath;
  readonly #lanes: Partial<Record<Channel, Lane>> = {};

  constructor(network: Medium, owner: Endpoint, peer: Endpoint, isOutbound: boolean) {
    this.isOutbound = isOutbound;
    this.#network = network;
    this.owner = owner;
    this.peer = peer.self;
    this.peerBootId = peer.bootId;
    this.#path = network.path(owner.host, peer.host);
  }

  queued(channel: Channel): number {
    return this.#lanes[channel]?.queuedBytes ?? 0;
  }

  drainsBy(time: number): boolean {
    const isClear = (lane: Lane | undefined): boolean =>
      lane === undefined ||
      (lane.backlog.length + lane.stalled.length === 0 &&
        !this.#network.links.isSending(lane) &&
        lane.lastArrival <= time);
    return (
      this.#path.cloggedUntil <= time && isClear(this.#lanes.raft) && isClear(this.#lanes.work)
    );
  }

  /**
   * Queues a message.
   * @returns false if the channel's queue is full.
   */
  send(channel: Channel, bytes: Uint8Array): boolean {
    const lane = (this.#lanes[channel] ??= newLane(channel));
    if (lane.queuedBytes + bytes.length > CHANNEL_QUEUE_BYTES_MAX) return false;
    const { kernel } = this.#network;
    lane.queuedBytes += bytes.length;
    if (lane.open?.turn === kernel.turn) {
      lane.open.messages.push(bytes);
      lane.open.bytes += bytes.length;
      return true;
    }
    const frame = { turn: kernel.turn, messages: [bytes], bytes: bytes.length };
    lane.open = frame;
    kernel.defer(undefined, () => this.#dispatch(lane, frame));
    return true;
  }

  /** Resends the stalled frames after the path has healed. */
  retransmit(): void {
    for (const channel of channels) {
      const lane = this.#lanes[channel];
      if (lane !== undefined && lane.stalled.length > 0)
        this.#network.kernel.after(this.#network.drawDelay(), undefined, () => this.#flush(lane));
    }
  }

  #dispatch(lane: Lane, frame: Frame): void {
    const network = this.#network;
    const { options, random, figures } = network;
    const nasty = options.nastyChannels.includes(lane.channel);
    lane.open = undefined;
    figures.frames += 1;
    if (random.chance(options.resetRate)) {
      figures.resets += 1;
      this.reset();
      return;
    }
    if (nasty && random.chance(options.lossRate)) {
      figures.lost += 1;
      lane.queuedBytes -= frame.bytes;
      return;
    }
    lane.backlog.push(frame);
    if (lane.backlog.length === 1) this.#pump(lane);
  }

  /** Transmits backlog frames, oldest first, while the path has capacity. */
  #pump(lane: Lane): void {
    const { kernel, options, figures } = this.#network;
    for (let frame = lane.backlog[0]; frame !== undefined; frame = lane.backlog[0]) {
      if (!this.#path.enter(options.pathCapacity)) {
        figures.overflows += 1;
        if (options.overflow === 'drop' && options.nastyChannels.includes(lane.channel)) {
          lane.backlog.shift();
          lane.queuedBytes -= frame.bytes;
          continue;
        }
        const again = (): void => {
          if (!this.open) lane.backlog.length = 0;
          this.#pump(lane);
        };
        if (options.overflow === 'wait') this.#path.wait(again);
        else
          kernel.after(
            Math.min(RETRANSMIT_MIN_MS * 2 ** lane.retries, RETRANSMIT_MAX_MS),
            undefined,
            again,
          );
        lane.retries += 1;
        return;
      }
      lane.retries = 0;
      lane.backlog.shift();
      this.#crossLinks(lane, frame);
    }
  }

  /** Transmits a frame once it has had its turn on the links of both hosts. */
  #crossLinks(lane: Lane, frame: Frame): void {
    const { links } = this.#network;
    const { uplink } = this.owner.host;
    const { downlink } = this.other.owner.host;
    const isUnlimited = uplink.bytesPerMs === Infinity && downlink.bytesPerMs === Infinity;
    if (isUnlimited && !links.isSending(lane)) this.#transmit(lane, frame);
    else links.send(lane, [uplink, downlink], frame.bytes, () => this.#transmit(lane, frame));
  }

  #transmit(lane: Lane, frame: Frame): void {
    const network = this.#network;
    const { kernel, options, random, figures } = network;
    const nasty = options.nastyChannels.includes(lane.channel);
    if (random.chance(options.clogRate)) {
      figures.clogs += 1;
      this.#path.clog(kernel.now, random.exponential(options.clogMeanMs));
    }
    const delay = network.drawDelay();
    if (nasty && random.chance(options.duplicateRate)) {
      figures.duplicated += 1;
      kernel.after(delay + random.exponential(options.reorderMeanMs), undefined, () =>
        this.#deliver(lane, frame),
      );
    }
    lane.busyUntil = Math.max(lane.busyUntil, kernel.now) + frame.bytes / options.bytesPerMs;
    const soonest = Math.max(lane.busyUntil + delay, this.#path.cloggedUntil);
    if (nasty && random.chance(options.reorderRate)) {
      figures.reordered += 1;
      kernel.at(soonest + random.exponential(options.reorderMeanMs), undefined, () =>
        this.#arrive(lane, frame),
      );
      return;
    }
    let arrival = Math.max(lane.lastArrival, soonest);
    if (random.chance(options.stallRate)) {
      figures.stalls += 1;
      arrival += random.exponential(options.stallMeanMs);
    }
    lane.lastArrival = arrival;
    network.latestArrival = Math.max(network.latestArrival, arrival);
    kernel.at(arrival, undefined, () => this.#arrive(lane, frame));
  }

  #arrive(lane: Lane, frame: Frame): void {
    this.#path.leave();
    if (lane.stalled.length > 0 || this.#isCut()) {
      lane.stalled.push(frame);
      this.#network.figures.stalledByCut += 1;
      return;
    }
    lane.queuedBytes -= frame.bytes;
    this.#deliver(lane, frame);
  }

  #isCut(): boolean {
    return this.#network.isBlocked(this.owner.host, this.other.owner.host);
  }

  #flush(lane: Lane): void {
    if (this.#isCut()) return;
    for (const frame of lane.stalled.splice(0)) {
      lane.queuedBytes -= frame.bytes;
      this.#deliver(lane, frame);
    }
  }

  #deliver(lane: Lane, frame: Frame): void {
    if (this.other.open)
      this.other.owner.receive(this.owner.self, this.other, lane.channel, frame.messages);
  }

  /** Resets the connection. Each side notices after its own delay. */
  reset(): void {
    for (const end of [this, this.other]) {
      if (end.open)
        this.#network.kernel.after(this.#network.drawDelay(), undefined, () => end.close());
    }
  }

  /** Closes this side and notifies the other side if the path allows it. */
  close(): void {
    if (!this.open) return;
    this.open = false;
    this.notifyPeerOfClose();
    this.owner.closed(this);
  }

  /**
   * Sends a FIN or RST. If the path is blocked or this machine has no power, the other side has to
   * time out instead.
   */
  notifyPeerOfClose(): void {
    const network = this.#network;
    if (!this.other.open || this.#isCut() || !this.owner.host.powered) return;
    network.kernel.after(network.drawDelay(), undefined, () => this.other.close());
  }
}

function newLane(channel: Channel): Lane {
  return {
    channel,
    open: undefined,
    backlog: [],
    retries: 0,
    busyUntil: 0,
    lastArrival: 0,
    stalled: [],
    queuedBytes: 0,
  };
}

/** Opens a connection that `a` has dialled. */
export function connect(network: Medium, a: Endpoint, b: Endpoint): [End, End] {
  const ends: [End, End] = [new End(network, a, b, true), new End(network, b, a, false)];
  [ends[0].other, ends[1].other] = [ends[1], ends[0]];
  return ends;
}
