/**
 * Raft messages of one turn, sent together when it is over. A message costs both ends more than the entries in it, so two
 * kinds of Append wait a moment, and then leave as one with those behind them (`coalesce`):
 *
 * - News of a commit after which more entries are to be expected.
 * - Entries for a member that the last commit did without, when it was sent some only just now. So commits in quick
 *   succession keep a majority busy, and the others get many at a time. When a member of that majority becomes slow, one of
 *   the others answers first, and from then on does not wait.
 *
 * Any message may be late, so nothing but speed depends on this.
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

/** Longest that an Append waits: so many milliseconds, and no more than this share of a heartbeat interval. */
const WAIT_MS_MAX = 20;
const WAIT_SHARE_MAX = 0.2;
/** Longest that the news of a new run wait: whoever submitted it at a follower may look for it there next. */
const NEW_RUN_WAIT_MS = 1;
/** Entries of so many bytes are worth a message of their own. */
const WAITING_BYTES_MAX = 16 * 1024;

/** What the mail asks of its member. */
export type Sender = Pick<Raft, 'commitIndex' | 'config' | 'load' | 'progress'>;

interface Queue {
  readonly messages: RaftMessage[];
  /** When the first message came. */
  readonly since: number;
  /** Size of the entries in the messages. */
  bytes: number;
}

export class RaftMail {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #self: MemberId;
  readonly #sender: () => Sender;
  readonly #waitMs: number;
  readonly #queues = new Map<MemberId, Queue>();
  /** Members that the last commit did without, and when each was last sent entries since it is one of them. */
  #spare = new Map<MemberId, number>();
  #planned = false;
  /** How long the news of what this turn committed can wait; undefined when it committed nothing. */
  #newsWaitMs: number | undefined;
  /** When the timer fires. It is never cancelled: one for each commit would cost more than one that finds nothing. */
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
    if (this.#planned) return;
    this.#planned = true;
    this.#context.settle(() => this.#settled());
  }

  /** Called for each entry that this turn commits. The one whose news are most urgent decides for all. */
  committed(index: LogIndex, events: readonly CellEvent[]): void {
    this.#newsWaitMs = Math.min(this.#newsWaitMs ?? this.#waitMs, newsWaitMs(events));
    const sender = this.#sender();
    if (index !== sender.commitIndex) return;
    const before = this.#spare;
    this.#spare = new Map();
    // A single voter commits without anybody, but its answers wait for the standby (`AckGate`).
    const { voters } = sender.config;
    if (voters.length === 1) return;
    // This voter stands first when the leader is lost (PROTOCOL §3), and is elected only if it has all that the others have.
    const successor = voters[(voters.indexOf(this.#self) + 1) % voters.length];
    for (const { member, matchIndex } of sender.progress())
      if (matchIndex < index && member !== successor)
        this.#spare.set(member, before.get(member) ?? -Infinity);
  }

  #settled(): void {
    this.#planned = false;
    const now = this.#context.now();
    const newsDueAt = this.#newsWaitMs === undefined ? undefined : now + this.#newsWaitMs;
    this.#newsWaitMs = undefined;
    for (const [to, queue] of this.#queues) {
      const dueAt = this.#dueAt(to, queue, newsDueAt);
      if (dueAt <= now) this.#flush(to, queue, now);
      else this.#flushAllAt(dueAt, now);
    }
  }

  #dueAt(to: MemberId, queue: Queue, newsDueAt: number | undefined): number {
    if (queue.bytes >= WAITING_BYTES_MAX || queue.messages.some(({ type }) => type !== 'append'))
      return -Infinity;
    // The answers to an Append without entries may be what a read waits for.
    const isOnlyNews =
      newsDueAt !== undefined && queue.bytes === 0 && this.#sender().load.reads === 0;
    const since = isOnlyNews ? queue.since : (this.#spare.get(to) ?? -Infinity);
    return Math.min(since + this.#waitMs, newsDueAt ?? Infinity);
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
    if (bytes > 0 && this.#spare.has(to)) this.#spare.set(to, now);
    const { ports, init, self } = this.#context;
    const node = nodeOfMember(to);
    const level = Math.min(this.#context.level, ports.transport.levelOf(node));
    for (const message of coalesce(messages)) {
      const envelope = { cell: this.#cell, from: this.#self, to, message };
      if (ports.transport.send(node, 'raft', encodeRaft(withoutNodes(envelope, level))))
        init.probe?.sent?.(self, envelope);
    }
  }
}

/**
 * New runs and claims, perhaps with the results that made them possible, are soon followed by claims and results; workers
 * hear of their claims, and clients of their runs, from the leader: followers need not know at once. They should of the
 * end of a run, for example: somebody waits there.
 */
function newsWaitMs(events: readonly CellEvent[]): number {
  let waitMs = events.length === 0 ? 0 : Infinity;
  for (const { type } of events) {
    if (type === 'runSubmitted') waitMs = NEW_RUN_WAIT_MS;
    else if (type !== 'module') return 0;
  }
  return waitMs;
}
