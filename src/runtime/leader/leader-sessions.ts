/**
 * What the leader knows of the sessions beyond the log: when each was last heard, what it offers, whether its connection
 * is there. Soft state: a new leader starts with "all heard just now" (a full new TTL for everybody, PROTOCOL §4).
 */
import type { Fence, MemberId, NodeId, RunNumber, SessionId } from '../../core/lib/ids.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { RunningClaim } from '../../core/cell/spec/types.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { Transfer } from '../paced-sender.ts';

export interface SoftSession {
  readonly id: SessionId;
  readonly node: NodeId;
  readonly member: MemberId | '';
  /** When this leader learned of the session, monotonic ms. */
  readonly openedAt: number;
  lastHeardAt: number;
  /** Slots that the node offers. Until its first keepalive they are what the log says. */
  slots: number;
  load: number;
  /** How fast the node receives files, as it measured it; 0 before that. */
  receiveBytesPerSecond: number;
  addresses: readonly string[];
  /** The transfers of run specifications on this connection, complete or not. */
  readonly specs: Map<RunNumber, Transfer>;
  /** When the last connection to the node closed; undefined while there is one. */
  downSince: number | undefined;
  /**
   * Whether its claims were released because its connection was gone for too long. Such a node gets
   * no work until it is heard again.
   */
  released: boolean;
  /** Whether it was opened under an earlier leader, and has not been heard by this one. */
  unconfirmed: boolean;
  /** When each claim was last sent to the node, so that it is not sent again within a moment. */
  readonly assigned: Map<Fence, number>;
  /** All that the node had at its last keepalive, also what was told to stop. For explanations. */
  running: readonly RunningClaim[];
  /** Fences of modules that succeeded there and wait for copies of their files. */
  awaitingCopies: ReadonlySet<Fence>;
  /** Fences of modules there that still wait for their inputs. */
  fetching: ReadonlySet<Fence>;
  /** When the node said first that it fetches no more for a claim which it still has, monotonic ms. */
  fetchedAt: ReadonlyMap<Fence, number>;
  /**
   * By how much the clock of the node is ahead of the leader's, ms; undefined until it has said so.
   */
  clockAheadMs: number | undefined;
  /** Whether the node asked to leave. */
  leaving: boolean;
}

/**
 * Nodes of which it is remembered how often their session or connection was lost. Steady nodes are
 * chosen as voters.
 */
const FLAPS_MAX = 10_000;
const noFences: ReadonlySet<Fence> = new Set();

export class LeaderSessions {
  readonly #sessions = new Map<SessionId, SoftSession>();
  readonly #ofNode = new Map<NodeId, SoftSession>();
  readonly flaps = new Map<NodeId, number>();
  #hasSeenRestart = false;

  /**
   * Begins the term of a new leader: all sessions of the state count as heard now. A node that is
   * not connected only gets the short grace of a lost connection, since all nodes dial a new
   * leader.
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
      slots: record.capabilities.slots,
      load: 0,
      receiveBytesPerSecond: 0,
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
   * After one inherited session has ended unheard, the others may be dead too, as after a power cut.
   * A module that was handed from one of them to the next would lose all its lives without running.
   */
  isDoubtful(session: SoftSession): boolean {
    return session.unconfirmed && this.#hasSeenRestart;
  }

  flap(node: NodeId): void {
    if (this.flaps.size >= FLAPS_MAX) this.flaps.clear();
    this.flaps.set(node, (this.flaps.get(node) ?? 0) + 1);
  }

  /** Gives all sessions more time, since this process could hear nobody for so long. */
  excuse(ms: number): void {
    for (const session of this.#sessions.values()) {
      session.lastHeardAt += ms;
      if (session.downSince !== undefined) session.downSince += ms;
    }
  }

  /** A run has ended, so no node needs its specification any more. */
  forgetRun(run: RunNumber): void {
    for (const { specs } of this.#sessions.values()) {
      specs.get(run)?.cancel();
      specs.delete(run);
    }
  }

  /** Takes over what a node says of itself in a keepalive. */
  told(
    session: SoftSession,
    {
      slots,
      load,
      receiveBytesPerSecond,
      running,
      awaitingCopies,
      fetching,
    }: Extract<WorkMessage, { type: 'keepalive' }>,
    now: number,
  ): void {
    const isFetching = new Set(fetching);
    const fetchedAt = new Map<Fence, number>();
    // Most nodes fetch nothing.
    if (session.fetching.size > 0 || session.fetchedAt.size > 0)
      for (const { fence } of running) {
        const at = session.fetchedAt.get(fence) ?? (session.fetching.has(fence) ? now : undefined);
        if (at !== undefined && !isFetching.has(fence)) fetchedAt.set(fence, at);
      }
    Object.assign(session, {
      slots,
      load,
      receiveBytesPerSecond,
      running,
      awaitingCopies: new Set(awaitingCopies),
      fetching: isFetching,
      fetchedAt,
    });
  }

  get(id: SessionId): SoftSession | undefined {
    return this.#sessions.get(id);
  }

  ofNode(node: NodeId): SoftSession | undefined {
    return this.#ofNode.get(node);
  }

  /** Whether this execution has succeeded and only waits for copies of its files. */
  isAwaitingCopies(fence: Fence): boolean {
    for (const session of this.#sessions.values())
      if (session.awaitingCopies.has(fence)) return true;
    return false;
  }

  all(): IterableIterator<SoftSession> {
    return this.#sessions.values();
  }

  /** Keepalives come slower in a big cell, so sessions live longer (PROTOCOL §4). */
  ttlMs(baseMs: number): number {
    return Math.max(baseMs, 5 * (this.#sessions.size / 250) * 1000);
  }
}
