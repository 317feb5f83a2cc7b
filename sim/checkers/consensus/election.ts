/**
 * Checks elections (S1, S6). Votes are checked when they are sent.
 *
 * @invariant S1 A cell has at most one leader per term.
 * @invariant S6 The term and vote on disk never regress. A member votes once per term, even across
 *   restarts.
 */
import { isVoter } from '../../../src/core/raft/config.ts';
import type { CellId, MemberId, NodeId, Term } from '../../../src/core/lib/ids.ts';
import type { RaftEnvelope } from '../../../src/protocol/raft-codec.ts';
import type { Checker, NodeView, Report } from '../checker.ts';

export class ElectionChecker implements Checker {
  readonly #report: Report;
  readonly #leaders = new Map<string, MemberId>();
  readonly #votes = new Map<string, MemberId>();
  readonly #lostDisks = new Set<string>();
  readonly #diskTerms = new Map<
    string,
    { readonly term: Term; readonly votedFor: MemberId | '' }
  >();
  readonly #leading = new Map<NodeId, { readonly cell: CellId; readonly term: Term }>();
  /** Number of leaderships observed, for the statistics. */
  elections = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  leaderOf(cell: CellId, term: Term): MemberId | undefined {
    return this.#leaders.get(`${cell} ${term}`);
  }

  stepped(node: NodeView): void {
    const { replica } = node;
    if (replica === undefined || replica.raft.role !== 'leader') {
      this.#leading.delete(node.id);
      return;
    }
    // S1: at most one leader per cell and term.
    const { cell, raft } = replica;
    const { term } = raft;
    const known = this.#leading.get(node.id);
    if (known?.cell === cell && known.term === term) return;
    this.#leading.set(node.id, { cell, term });
    const key = `${cell} ${term}`;
    const other = this.#leaders.get(key);
    // S10: only voters can be elected (rule 9 in src/core/raft/README.md). Otherwise a node could
    // win with a set of votes that is not a quorum of any configuration.
    if (!isVoter(replica.raft.config, replica.self))
      this.#report(
        'S10',
        `${node.name} leads term ${replica.raft.term} but is not a voter in its own configuration`,
      );
    if (other === undefined) {
      this.elections += 1;
      this.#leaders.set(key, replica.self);
    } else if (other !== replica.self)
      this.#report(
        'S1',
        `${node.name} and ${other} both lead term ${replica.raft.term} of cell ${replica.cell}`,
      );
  }

  /**
   * S6: no member votes for two candidates in one term, even across restarts. A vote request counts
   * as the candidate's vote for itself.
   */
  raftSent(node: NodeView, envelope: RaftEnvelope): void {
    const { message, cell, from, to } = envelope;
    if (message.type === 'voteReply' && message.granted)
      this.#vote(node, cell, from, message.term, to);
    if (message.type === 'vote') this.#vote(node, cell, from, message.term, from);
  }

  #vote(node: NodeView, cell: CellId, voter: MemberId, term: Term, candidate: MemberId): void {
    const key = `${cell} ${voter} ${term}`;
    const other = this.#votes.get(key);
    if (other === undefined) this.#votes.set(key, candidate);
    else if (other !== candidate)
      this.#report(
        'S6',
        `${node.name} voted for ${candidate} in term ${term} after it had voted for ${other}`,
      );
  }

  /**
   * S6: the synced term never decreases, and a vote never changes within a term. Called after each
   * sync.
   */
  synced(cell: CellId, member: MemberId, term: Term, votedFor: MemberId | ''): void {
    const key = `${cell} ${member}`;
    const exemption = this.#lostDisks.has(key) ? 'lost-disk' : undefined;
    const before = this.#diskTerms.get(key);
    if (before !== undefined && term < before.term)
      this.#report(
        'S6',
        `the term on the disk of ${member} decreased from ${before.term} to ${term}`,
        exemption,
      );
    if (
      before !== undefined &&
      term === before.term &&
      before.votedFor !== '' &&
      before.votedFor !== votedFor
    ) {
      this.#report(
        'S6',
        `the vote on the disk of ${member} in term ${term} changed from ${before.votedFor} to ${votedFor === '' ? 'no candidate' : votedFor}`,
        exemption,
      );
    }
    this.#diskTerms.set(key, { term, votedFor });
  }

  diskLost(cell: CellId, member: MemberId): void {
    this.#lostDisks.add(`${cell} ${member}`);
  }
}
