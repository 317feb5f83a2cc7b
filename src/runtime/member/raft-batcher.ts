/**
 * Collects the Raft messages of one event loop turn and sends them when the turn ends. The overhead
 * of a message exceeds the cost of its entries, so two kinds of append are delayed briefly and
 * merged with later ones (`coalesce`):
 *
 * - A commit notification, if more entries are expected soon.
 * - Entries for a member that was outside the quorum of the last commit and has just been sent
 *   entries. Rapid commits then keep one quorum busy, while the other members get larger batches.
 *   If a member of that quorum slows down, another member responds first and is no longer delayed.
 *
 * Raft tolerates delayed messages, so this affects only performance.
 */
import type { CellEvent } from '../../core/cell/spec/types.ts';
import type { CellId, LogIndex, MemberId } from '../../core/lib/ids.ts';
import { nodeOfMember } from '../../core/lib/ids.ts';
import { coalesce } from '../../core/raft/coalesce.ts';
import { entryBytes } from '../../core/raft/limits.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { RaftMessage } from '../../core/raft/types.ts';
import { encodeRaft, withoutNodes } from '../../protocol/raft-codec.ts';
import type { NodeContext } from '../context.ts';

/**
 * The maximum delay of an append. The delay is also capped at the fraction WAIT_SHARE_MAX of the
 * heartbeat interval.
 */
const WAIT_MS_MAX = 20;
const WAIT_SHARE_MAX = 0.2;
/**
 * The maximum delay before followers learn that a new run is committed. It is short because a
 * client that submitted the run through a follower may query that follower next.
 */
const NEW_RUN_WAIT_MS = 1;
/** Queued entries of this total size are sent without delay. */
const WAITING_BYTES_MAX = 16 * 1024;

/** The part of the Raft core that `RaftBatcher` reads. */
export type Sender = Pick<Raft, 'commitIndex' | 'config' | 'load' | 'progress'>;

interface Queue {
  readonly messages: RaftMessage[];
  /** When the first message was queued. */
  readonly since: number;
  /** The total size of the entries in the messages. */
  bytes: number;
}

export class RaftBatcher {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #self: MemberId;
  readonly #sender: () => Sender;
  readonly #waitMs: number;
  readonly #queues = new Map<MemberId, Queue>();
  /**
   * The members that were outside the quorum of the last commit, each with the time when it was
   * last sent entries.
   */
  #outsideQuorum = new Map<MemberId, number>();
  #isFlushScheduled = false;
  /**
   * How long the commit notification for this event loop turn may be delayed; undefined if nothing
   * was committed.
   */
  #commitNoticeWaitMs: number | undefined;
  /**
   * When the flush timer fires. The timer is never cancelled, because resetting it for every commit
   * would cost more than an occasional needless wake-up.
   */
  #timerAt = Infinity;

  constructor(context: NodeContext, cell: CellId, self: MemberId, sender: () => Sender) {
    this.#context = context;
    this.#cell = cell;
    this.#self = self;
    this.#sender = sender;
    this.#waitMs = Math.min(WAIT_MS_MAX, WAIT_SHARE_MAX * context.timing.heartbeatMs);
  }

  send(to: MemberId, message: RaftMessage): void {
    let queue = this.#queues.get(to);
    if (queue === undefined)
      this.#queues.set(to, (queue = { messages: [], since: this.#context.now(), bytes: 0 }));
    queue.messages.push(message);
    if (message.type === 'append')
      for (const entry of message.entries) queue.bytes += entryBytes(entry);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#context.settle(() => this.#settled());
  }

  /**
   * Called for each committed entry. The most urgent entry of an event loop turn determines how
   * long the commit notification is delayed.
   */
  committed(index: LogIndex, events: readonly CellEvent[]): void {
    this.#commitNoticeWaitMs = Math.min(
      this.#commitNoticeWaitMs ?? this.#waitMs,
      commitNoticeWaitMs(events),
    );
    const sender = this.#sender();
    if (index !== sender.commitIndex) return;
    const before = this.#outsideQuorum;
    this.#outsideQuorum = new Map();
    // Delay nothing in a one-voter cell. The voter commits alone, but its acknowledgements to
    // clients wait for the standby (`AckGate`).
    const { voters } = sender.config;
    if (voters.length === 1) return;
    // Never delay entries for the voter after the leader in the voter list. That voter stands for
    // election first if the leader fails, and wins only if its log is up to date. See
    // src/runtime/member/DESIGN.md.
    const successor = voters[(voters.indexOf(this.#self) + 1) % voters.length];
    for (const { member, matchIndex } of sender.progress())
      if (matchIndex < index && member !== successor)
        this.#outsideQuorum.set(member, before.get(member) ?? -Infinity);
  }

  #settled(): void {
    this.#isFlushScheduled = false;
    const now = this.#context.now();
    const noticeDueAt =
      this.#commitNoticeWaitMs === undefined ? undefined : now + this.#commitNoticeWaitMs;
    this.#commitNoticeWaitMs = undefined;
    for (const [to, queue] of this.#queues) {
      const dueAt = this.#dueAt(to, queue, noticeDueAt);
      if (dueAt <= now) this.#flush(to, queue, now);
      else this.#flushAllAt(dueAt, now);
    }
  }

  #dueAt(to: MemberId, queue: Queue, noticeDueAt: number | undefined): number {
    if (queue.bytes >= WAITING_BYTES_MAX || queue.messages.some(({ type }) => type !== 'append'))
      return -Infinity;
    // Do not delay an empty append while reads are pending, because they need the response to
    // confirm leadership.
    const isOnlyNotice =
      noticeDueAt !== undefined && queue.bytes === 0 && this.#sender().load.reads === 0;
    const since = isOnlyNotice ? queue.since : (this.#outsideQuorum.get(to) ?? -Infinity);
    return Math.min(since + this.#waitMs, noticeDueAt ?? Infinity);
  }

  #flushAllAt(dueAt: number, now: number): void {
    if (this.#timerAt <= dueAt) return;
    this.#timerAt = dueAt;
    this.#context.after(dueAt - now, () => {
      if (this.#timerAt !== dueAt) return;
      this.#timerAt = Infinity;
      for (const [to, queue] of this.#queues) this.#flush(to, queue, this.#context.now());
    });
  }

  #flush(to: MemberId, { messages, bytes }: Queue, now: number): void {
    this.#queues.delete(to);
    if (bytes > 0 && this.#outsideQuorum.has(to)) this.#outsideQuorum.set(to, now);
    const { ports, init, self } = this.#context;
    const node = nodeOfMember(to);
    for (const message of coalesce(messages)) {
      const envelope = { cell: this.#cell, from: this.#self, to, message };
      if (ports.transport.send(node, 'raft', encodeRaft(withoutNodes(envelope))))
        init.probe?.sent?.(self, envelope);
    }
  }
}

/**
 * Returns how long the leader may wait before telling followers that these events are committed.
 * New runs, claims and intermediate results can wait: more entries follow soon, and workers and
 * clients learn of them from the leader. Other events, such as a run finishing, are urgent because
 * a client may be watching through a follower.
 */
function commitNoticeWaitMs(events: readonly CellEvent[]): number {
  let waitMs = events.length === 0 ? 0 : Infinity;
  for (const { type } of events) {
    if (type === 'runSubmitted') waitMs = NEW_RUN_WAIT_MS;
    else if (type !== 'module') return 0;
  }
  return waitMs;
}
