/**
 * The leader's in-memory state for each session: when the node was last seen, its capacity, and
 * whether it is connected. This state is not in the log, so a new leader treats every session as
 * just seen and gives it a full TTL. See src/runtime/fencing/DESIGN.md.
 */
import type {
  Fence,
  LogIndex,
  MemberId,
  NodeId,
  RunNumber,
  SessionId,
} from '../../../core/lib/ids.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { RunningClaim } from '../../../core/cell/spec/types.ts';
import type { Shortage, WorkMessage } from '../../../protocol/messages.ts';
import type { GpuHolder } from '../../../records/gpus.ts';
import type { Transfer } from '../../paced-sender.ts';
import type { ElasticReport } from '../../../records/automation/elastic.ts';

export interface SoftSession {
  readonly id: SessionId;
  readonly node: NodeId;
  readonly member: MemberId | '';
  /** When this leader first saw the session, in monotonic ms. */
  readonly openedAt: number;
  lastHeardAt: number;
  /** The slots that the node offers. Until its first keepalive, this is the value from the log. */
  slots: number;
  load: number;
  /** The download rate reported by the node; 0 until measured. */
  receiveBytesPerSecond: number;
  /** The node's upload rate, and its round trip to its nearest peer; 0 until measured. */
  sendBytesPerSecond: number;
  roundTripMs: number;
  addresses: readonly string[];
  /**
   * The run specifications that were sent, or are being sent, over the current connection to the
   * node.
   */
  readonly specs: Map<RunNumber, Transfer>;
  /** When the last connection to the node closed; undefined while it is connected. */
  downSince: number | undefined;
  /**
   * Whether the session's claims were released because it was disconnected for too long. The node
   * gets no work until it makes contact again.
   */
  released: boolean;
  /** The end of the log when the node fell silent. No later entry gives it a claim. */
  silentAtIndex?: LogIndex | undefined;
  /** Whether the session was opened under an earlier leader and has not contacted this one yet. */
  unconfirmed: boolean;
  /** When each claim was last sent to the node, so that it is not resent too soon. */
  readonly assigned: Map<Fence, number>;
  /**
   * The executions listed in the node's last keepalive, including those being stopped. They are
   * used to explain why modules are waiting.
   */
  running: readonly RunningClaim[];
  /** The GPUs that the node last reported as in use. */
  gpuHolders?: readonly GpuHolder[] | undefined;
  /**
   * The fences of executions that succeeded on the node and are waiting for their files to be
   * replicated.
   */
  awaitingCopies: ReadonlySet<Fence>;
  /** The fences of executions on the node that are still fetching their inputs. */
  fetching: ReadonlySet<Fence>;
  /**
   * When the node first reported that each of its executions had finished fetching, in monotonic
   * ms.
   */
  fetchedAt: ReadonlyMap<Fence, number>;
  /**
   * How far the node's clock is ahead of the leader's; undefined until it has reported its time.
   */
  clockAheadMs: number | undefined;
  /** Whether the node has requested to leave. */
  leaving: boolean;
  /** The number of the newest keepalive, or 0 before the first. `elastic` is from that one. */
  sequence: number;
  elastic?: ElasticReport | undefined;
  /** Set while the node lacks disk space. */
  shortage?: Shortage | undefined;
  /** The node's quota for blobs, if it has reported one. */
  quotaBytes?: number;
  /** The space that its blobs can have, if that is less than the quota. */
  capacityBytes?: number | undefined;
}

/**
 * The maximum size of `flaps`, which counts each node's lost sessions and connections. Nodes with
 * low counts are preferred as voters.
 */
const FLAPS_MAX = 10_000;
const noFences: ReadonlySet<Fence> = new Set();

export class LeaderSessions {
  readonly #sessions = new Map<SessionId, SoftSession>();
  readonly #ofNode = new Map<NodeId, SoftSession>();
  readonly flaps = new Map<NodeId, number>();
  #hasSeenRestart = false;

  /**
   * Initializes the sessions for a new leader, treating all as just seen. A disconnected node gets
   * only the short grace period for a lost connection, because all live nodes dial a new leader.
   */
  reset(state: CellState, now: number, isConnected: (node: NodeId) => boolean): void {
    this.#sessions.clear();
    this.#ofNode.clear();
    this.#hasSeenRestart = false;
    for (const id of state.sessions.keys()) {
      const session = this.open(state, id, now);
      if (session === undefined) continue;
      session.unconfirmed = true;
      if (!isConnected(session.node)) session.downSince = now;
    }
  }

  open(state: CellState, id: SessionId, now: number): SoftSession | undefined {
    const record = state.sessions.get(id);
    if (record === undefined) return undefined;
    const session: SoftSession = {
      id,
      node: record.nodeId,
      member: record.member,
      openedAt: now,
      lastHeardAt: now,
      // Only its first keepalive shows whether a part-time node takes work now.
      slots: record.capabilities.partTime === true ? 0 : record.capabilities.slots,
      load: 0,
      receiveBytesPerSecond: 0,
      sendBytesPerSecond: 0,
      roundTripMs: 0,
      addresses: [],
      specs: new Map(),
      downSince: undefined,
      clockAheadMs: undefined,
      released: false,
      unconfirmed: false,
      assigned: new Map(),
      running: [],
      awaitingCopies: noFences,
      fetching: noFences,
      fetchedAt: new Map(),
      leaving: false,
      sequence: 0,
    };
    this.#sessions.set(id, session);
    this.#ofNode.set(record.nodeId, session);
    return session;
  }

  close(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    if (this.#ofNode.get(session.node) === session) this.#ofNode.delete(session.node);
    this.flap(session.node);
    this.#hasSeenRestart ||= session.unconfirmed;
  }

  /**
   * Whether a session inherited from the previous leader may be dead. If one inherited session has
   * ended without contacting this leader, the rest may be dead too, as after a power failure. A
   * module assigned to one dead session after another would reach its limit of node losses without
   * ever running.
   */
  isDoubtful(session: SoftSession): boolean {
    return session.unconfirmed && this.#hasSeenRestart;
  }

  flap(node: NodeId): void {
    if (this.flaps.size >= FLAPS_MAX) this.flaps.clear();
    this.flaps.set(node, (this.flaps.get(node) ?? 0) + 1);
  }

  /** Extends all sessions by the time during which this process could not receive messages. */
  extendAll(ms: number): void {
    for (const session of this.#sessions.values()) {
      session.lastHeardAt += ms;
      if (session.downSince !== undefined) session.downSince += ms;
    }
  }

  /** Cancels and forgets the specification transfers of a finished run. */
  forgetRun(run: RunNumber): void {
    for (const { specs } of this.#sessions.values()) {
      specs.get(run)?.cancel();
      specs.delete(run);
    }
  }

  /** Stores the status that a node reported in a keepalive. */
  recordKeepalive(
    session: SoftSession,
    {
      slots,
      load,
      receiveBytesPerSecond,
      running,
      awaitingCopies,
      fetching,
      gpuHolders,
      sequence,
      elastic,
      link,
      shortage,
      quotaBytes,
      capacityBytes,
    }: Extract<WorkMessage, { type: 'keepalive' }>,
    now: number,
  ): void {
    if (sequence > session.sequence)
      Object.assign(session, { sequence, elastic, shortage, capacityBytes });
    if (quotaBytes !== undefined) session.quotaBytes = quotaBytes;
    const isFetching = new Set(fetching);
    const fetchedAt = new Map<Fence, number>();
    // Skip the scan in the common case that the node is fetching nothing.
    if (session.fetching.size > 0 || session.fetchedAt.size > 0)
      for (const { fence } of running) {
        const at = session.fetchedAt.get(fence) ?? (session.fetching.has(fence) ? now : undefined);
        if (at !== undefined && !isFetching.has(fence)) fetchedAt.set(fence, at);
      }
    Object.assign(session, {
      slots,
      load,
      receiveBytesPerSecond,
      ...link,
      running,
      awaitingCopies: new Set(awaitingCopies),
      fetching: isFetching,
      fetchedAt,
      gpuHolders,
    });
  }

  get(id: SessionId): SoftSession | undefined {
    return this.#sessions.get(id);
  }

  ofNode(node: NodeId): SoftSession | undefined {
    return this.#ofNode.get(node);
  }

  /** Whether the execution has succeeded and is only waiting for its files to be replicated. */
  isAwaitingCopies(fence: Fence): boolean {
    for (const session of this.#sessions.values())
      if (session.awaitingCopies.has(fence)) return true;
    return false;
  }

  all(): IterableIterator<SoftSession> {
    return this.#sessions.values();
  }

  /**
   * Returns the session TTL. It is longer in a large cell, where keepalives are less frequent. See
   * src/runtime/fencing/DESIGN.md.
   */
  ttlMs(baseMs: number): number {
    return Math.max(baseMs, 5 * (this.#sessions.size / 250) * 1000);
  }
}
