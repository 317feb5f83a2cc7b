/**
 * Makes the only voter begin a new term whenever it loses or regains contact with a member. A
 * machine that returns to a snapshot with its memory is not elected again, so its two branches would
 * otherwise have the same terms. See DESIGN.md.
 */
import { nodeOfMember, type LogIndex, type NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';

interface Contact {
  isLost: boolean;
  /** The send time of the last Append that the member has acknowledged. */
  ackedSentAt: number;
  /** When that acknowledgement was noticed. */
  heardAt: number;
  matchIndex: LogIndex;
  /** The match index when contact was last lost. No later entry is certain to be in both logs. */
  sharedIndex: LogIndex;
}

/** Exists for as long as one replica has the only vote, from the moment that it leads. */
export class TermRenewal {
  readonly replica: Replica;
  /** Every log that has this entry has got its later ones from this process. */
  readonly firstIndex: LogIndex;
  readonly #context: NodeContext;
  readonly #seesOtherCell: () => boolean;
  readonly #startedAt: number;
  readonly #contacts = new Map<NodeId, Contact>();
  #isDue = false;

  constructor(context: NodeContext, replica: Replica, seesOtherCell: () => boolean) {
    this.#context = context;
    this.replica = replica;
    this.#seesOtherCell = seesOtherCell;
    this.firstIndex = replica.raft.commitIndex;
    this.#startedAt = context.now();
  }

  /** Returns the last entry that a node had acknowledged when contact with it was lost, or 0. */
  sharedWith(node: NodeId): LogIndex {
    return this.#contacts.get(node)?.sharedIndex ?? 0;
  }

  peerDown(node: NodeId): void {
    this.#noteReplies();
    this.#lose(node);
    this.#renewIfDue();
  }

  tick(): void {
    this.#noteReplies();
    const silentSince = this.#context.now() - this.#context.timing.electionMs;
    for (const [node, { heardAt }] of this.#contacts) if (heardAt < silentSince) this.#lose(node);
    this.#renewIfDue();
  }

  #noteReplies(): void {
    const now = this.#context.now();
    for (const { member, lastAckedSentAt, matchIndex } of this.replica.raft.progress()) {
      const node = nodeOfMember(member);
      const known = this.#contacts.get(node);
      if (lastAckedSentAt <= (known?.ackedSentAt ?? -Infinity)) continue;
      // A snapshot from a time without this member shows no loss, so the original branch must differ.
      const wasAbsent = known?.isLost ?? now - this.#startedAt > this.#context.timing.stalledMs;
      this.#isDue ||= wasAbsent;
      this.#contacts.set(node, {
        isLost: false,
        ackedSentAt: lastAckedSentAt,
        heardAt: now,
        matchIndex,
        sharedIndex: known?.sharedIndex ?? 0,
      });
    }
  }

  #lose(node: NodeId): void {
    const contact = this.#contacts.get(node);
    if (contact === undefined || contact.isLost) return;
    contact.isLost = true;
    contact.sharedIndex = contact.matchIndex;
    // A node that departs in good order has left the configuration first.
    this.#isDue ||= this.replica.config.standbys.some((member) => nodeOfMember(member) === node);
  }

  /** A term that a merge delays stays due, and begins when that merge ends or stops. */
  #renewIfDue(): void {
    const { replica } = this;
    const { incomingMerges, init } = this.#context;
    if (!this.#isDue || !replica.leads || incomingMerges.delaysTerm(this.#seesOtherCell())) return;
    this.#isDue = false;
    if (mutant(init, 'term-not-renewed')) return;
    incomingMerges.termRenewed();
    replica.renewTerm();
  }
}
