/**
 * Checks that acknowledged data is durable (S5, S8). Each acknowledgement is compared with the data
 * that would survive a power loss at that moment.
 *
 * @invariant S5 Committed entries are on the synced disks of a quorum, and stay there.
 * @invariant S8 Every vote, acknowledgement and reply is backed by a synced disk before it is sent.
 */
import type { CellId, LogIndex, MemberId, NodeId, Term } from '../../../src/core/lib/ids.ts';
import { nodeOfMember } from '../../../src/core/lib/ids.ts';
import type { RaftEnvelope } from '../../../src/protocol/raft-codec.ts';
import type { SyncedLog } from '../../synced-log.ts';
import type { Checker, NodeView, ReplicaView, Report } from '../checker.ts';
import type { CellHistory, CommittedEntry, LogListener, Logs } from './logs.ts';
import { firstThatApplies } from '../exemptions.ts';

export class SyncChecker implements Checker, LogListener {
  readonly #report: Report;
  readonly #logs: Logs;
  readonly #nodeOf: (id: NodeId) => NodeView | undefined;
  readonly #held = new Map<string, LogIndex>();
  /**
   * For each member whose disk a fault damaged, a function that tests whether the disk held an
   * entry before. The member may have acknowledged such entries just before the damage.
   */
  readonly #lost = new Map<string, (index: LogIndex, term: Term) => boolean>();

  constructor(report: Report, logs: Logs, nodeOf: (id: NodeId) => NodeView | undefined) {
    this.#report = report;
    this.#logs = logs;
    this.#nodeOf = nodeOf;
    logs.listen(this);
  }

  /** S5: a committed entry is synced on a quorum of the newest configuration in the log. */
  committed(
    node: NodeView,
    replica: ReplicaView,
    { entry }: CommittedEntry,
    history: CellHistory,
  ): void {
    const { config } = replica.raft;
    for (const voters of [config.voters, config.outgoing]) {
      if (voters.length === 0) continue;
      const holders = voters.filter((member) =>
        this.#holds(member, history.cell, entry.index, entry.term),
      );
      if (2 * holders.length > voters.length) continue;
      const heldBefore = (member: MemberId): boolean =>
        holders.includes(member) ||
        this.#lost.get(`${history.cell} ${member}`)?.(entry.index, entry.term) === true;
      this.#report(
        'S5',
        `${node.name} committed entry ${entry.index} of term ${entry.term}, but only ${holders.length} of ${voters.length} voters have it on disk`,
        firstThatApplies({
          'closed-cell': replica.state.closedFor !== '',
          'lost-disk': 2 * voters.filter(heldBefore).length > voters.length,
        }),
      );
    }
  }

  #holds(member: MemberId, cell: CellId, index: LogIndex, term: Term): boolean {
    const synced = this.#nodeOf(nodeOfMember(member))?.synced(cell);
    return (
      synced !== undefined &&
      synced.member === member &&
      synced.cell === cell &&
      synced.holds(index, term)
    );
  }

  /** S8: a reply is sent only after the state that it reports is synced. */
  raftSent(node: NodeView, { cell, from, to, message }: RaftEnvelope): void {
    if (
      message.type !== 'preVoteReply' &&
      message.type !== 'voteReply' &&
      message.type !== 'appendReply'
    )
      return;
    const synced = node.synced(cell);
    const { term, votedFor } = synced.hard;
    // The reply's term must be synced.
    if (message.term > term)
      this.#report(
        'S8',
        `${node.name} replied to ${to} in term ${message.term}, but its disk has only term ${term}`,
      );
    // If the disk already has a later term, the node has moved on and the reply's vote and entries
    // can no longer be checked.
    if (message.term !== term) return;
    // A granted vote must be synced.
    if (message.type === 'voteReply' && message.granted && votedFor !== to)
      this.#report(
        'S8',
        `${node.name} voted for ${to} in term ${term}, but the vote on its disk is for ${votedFor === '' ? 'no candidate' : votedFor}`,
      );
    // Rule 10 in src/core/raft/README.md: the acknowledged entries must match the leader's own log.
    if (message.type === 'appendReply' && message.ok)
      this.#agrees(node, to, message.term, message.index);
    // Acknowledged entries, or a snapshot that covers them, must be synced.
    if (message.type === 'appendReply' && message.ok && message.index > synced.lastIndex) {
      this.#report(
        'S8',
        `${node.name} (${from}) acknowledged the log up to index ${message.index}, but its disk ends at ${synced.lastIndex}`,
      );
    }
  }

  #agrees(node: NodeView, to: MemberId, term: Term, index: LogIndex): void {
    const leader = this.#nodeOf(nodeOfMember(to))?.replica;
    const own = node.replica?.raft;
    if (
      leader === undefined ||
      own === undefined ||
      leader.self !== to ||
      leader.cell !== node.replica?.cell
    )
      return;
    if (leader.raft.role !== 'leader' || leader.raft.term !== term || own.term !== term) return;
    const [here, there] = [own.entry(index)?.term, leader.raft.entry(index)?.term];
    const differs = here !== undefined && there !== undefined && here !== there;
    if (differs || index > leader.raft.lastIndex)
      this.#report(
        'S8',
        `${node.name} acknowledged the log up to index ${index} to ${to}, whose log has a different entry there`,
      );
  }

  /**
   * S5: a committed entry that was once on this disk stays there, in the log or in a snapshot.
   * Called after each sync.
   */
  covered(cell: CellId, member: MemberId, disk: Pick<SyncedLog, 'lastIndex' | 'holds'>): void {
    const key = `${cell} ${member}`;
    const isLost = this.#lost.has(key);
    if (isLost && !this.#held.has(key)) return;
    const history = this.#logs.history(cell);
    const has = (index: LogIndex): boolean =>
      disk.holds(index, history.committedAt(index)?.entry.term ?? 0);
    const before = this.#held.get(key) ?? 0;
    if (before > 0 && !has(before))
      this.#report(
        'S5',
        `the disk of ${member} has lost committed entries: it had all up to index ${before} and now ends at ${disk.lastIndex}`,
        isLost ? 'lost-disk' : undefined,
      );
    // A damaged disk is compared only once, so that one loss counts once.
    if (isLost) return void this.#held.delete(key);
    // Ignore a tail that will be truncated. It is either an uncommitted tail that conflicts with
    // the committed log, or one that a short-lived leader already truncated in memory. In the
    // second case the next leader resends the entries, and gets no acknowledgement until the
    // truncation is on disk.
    let held = Math.min(disk.lastIndex, history.commitIndex);
    while (held > before && (!has(held) || this.#isCut(cell, member, held))) held -= 1;
    this.#held.set(key, Math.max(held, before));
  }

  /** Whether the member's in-memory log now has a different entry, or none, at this index. */
  #isCut(cell: CellId, member: MemberId, index: LogIndex): boolean {
    const replica = this.#nodeOf(nodeOfMember(member))?.replica;
    if (replica?.cell !== cell || replica.self !== member) return false;
    const committed = this.#logs.history(cell).committedAt(index)?.entry.term;
    return (
      replica.raft.lastIndex < index || (replica.raft.entry(index)?.term ?? committed) !== committed
    );
  }

  diskLost(cell: CellId, member: MemberId, held: (index: LogIndex, term: Term) => boolean): void {
    this.#lost.set(`${cell} ${member}`, held);
  }

  /** S8 for clients: a write is acknowledged only after it is committed. */
  acknowledged(node: NodeView, cell: CellId, index: LogIndex, term: Term): void {
    const committed = this.#logs.history(cell).committedAt(index);
    if (committed?.entry.term !== term)
      this.#report(
        'S8',
        `${node.name} acknowledged entry ${index} of term ${term} to a client before it was committed`,
      );
  }
}
