/**
 * Notices that this node and another have different logs of one cell, because a disk was restored
 * from an older copy. The node with the later branch continues as a new cell, which merges into the
 * other. See DESIGN.md.
 */
import { findFork, type Fork } from '../../core/cell/merge/fork.ts';
import type { TermHistory } from '../../core/cell/state/lineage/term-history.ts';
import type { RunRecord } from '../../core/cell/state/state.ts';
import {
  nodeOfMember,
  type CellId,
  type LogIndex,
  type MemberId,
  type NodeId,
  type RunId,
} from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { membersOf, soleVoterOf, votersOf } from '../../core/raft/config.ts';
import type { Beacon, WorkMessage } from '../../protocol/messages.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { committedTerms } from './committed-terms.ts';
import { RestoreReport } from './restore-report.ts';
import { TermRenewal } from './term-renewal.ts';

type TermsMessage = Extract<WorkMessage, { type: 'termHistory' }>;

/** The shortest interval between two requests to one peer. */
const REQUEST_AGAIN_MS = 250;
/** A leader that contradicts this node has this many election timeouts to leave the cell. */
const CONTRADICTION_TIMEOUTS_MAX = 2;

export interface ForkWatchHooks {
  host(): CellHost;
  /** Called when a leader's terms have arrived, and agree with this node's. */
  agreed(leader: NodeId): void;
  /** See `CellFinder.wouldYield`. */
  wouldYield(): boolean;
  /** Whether a cell with a leader is visible besides this node's own. */
  seesOtherCell(): boolean;
}

/** What is known about a connected peer. A restored node has restarted, so it connects again. */
interface Peer {
  received?: TermsMessage;
  requestedAt: number;
  /** Whether the peer has asked for this node's terms, and has not got them from it as a leader. */
  awaitsLeader: boolean;
}

/** A node that has the later branch of a fork, and so leaves this cell. */
interface LaterNode {
  readonly foundAt: number;
  /** The terms that have shown it. They may be compared again after the node has returned. */
  readonly evidence: TermsMessage;
  readonly cell: CellId | undefined;
  /** The votes that it takes along. It returns as a new member, whose vote is not lost. */
  readonly voters: readonly MemberId[];
}

export class ForkWatch {
  readonly #context: NodeContext;
  readonly #hooks: ForkWatchHooks;
  readonly #report: RestoreReport;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #laterNodes = new Map<NodeId, LaterNode>();
  #renewal: TermRenewal | undefined;
  /** The leader that this node has refused to follow since it last had another. */
  #contradiction:
    | { readonly replica: Replica; readonly leader: NodeId; readonly since: number }
    | undefined;
  /** Whether the terms of the peers must be compared again at the next tick. */
  #isComparisonDue = false;

  constructor(context: NodeContext, hooks: ForkWatchHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#report = new RestoreReport(context);
  }

  /** Whether a voter has just been found to have the later branch, and so leaves this cell. */
  get hasLostVoter(): boolean {
    const { replica } = this.#hooks.host();
    if (replica === undefined || this.#laterNodes.size === 0) return false;
    return votersOf(replica.config).some((voter) => {
      const later = this.#laterNodes.get(nodeOfMember(voter));
      return later?.cell === replica.cell && later.voters.includes(voter);
    });
  }

  /** Whether that voter has no log at all. It then stays in the cell, but can never lead it. */
  get hasEmptyVoter(): boolean {
    const isEmpty = ({ evidence }: LaterNode): boolean => evidence.history.length === 0;
    return this.hasLostVoter && [...this.#laterNodes.values()].some(isEmpty);
  }

  /**
   * Whether this node may rely on the leader of `cell` to have the same history. If that is not
   * known yet, it is asked, and the caller must try again.
   */
  agreesWith(leader: NodeId, cell: CellId): boolean {
    const { replica } = this.#hooks.host();
    if (replica === undefined || !this.#compares(leader)) return true;
    const received = this.#peers.get(leader)?.received;
    const isKnown = received?.cell === cell && received.isLeader;
    if (isKnown && this.#compare(leader) === undefined) return true;
    this.#request(leader);
    return false;
  }

  /** Call this before the worker learns of the connection, so that the terms arrive first. */
  peerUp(peer: NodeId): void {
    this.#peers.delete(peer);
    const { replica } = this.#hooks.host();
    if (replica === undefined) return;
    if (membersOf(replica.config).some((member) => nodeOfMember(member) === peer))
      this.#request(peer);
  }

  peerDown(peer: NodeId): void {
    this.#peers.delete(peer);
    this.#currentRenewal()?.peerDown(peer);
  }

  /** Checks each leader that this node does not follow. Raft checks the one that it follows. */
  beaconReceived({ node, cell }: Beacon): void {
    if (cell?.leader !== node || !this.#context.isConnected(node)) return;
    if (this.#liveLeader() !== node) this.agreesWith(node, cell.id);
  }

  receive(from: NodeId, message: TermsMessage): void {
    const peer = this.#peer(from);
    peer.received = message;
    if (message.isRequest) this.#answer(from, peer);
    if (this.#compare(from) !== undefined) return;
    if (message.isLeaving || this.#isEmptyVoter(from, message))
      this.#foundLater(from, from, message);
    else if (message.isLeader) this.#hooks.agreed(from);
  }

  /** The first entry of a new term is where a restored node's branch begins. */
  elected(): void {
    // The replica is in the middle of applying that entry, and must not be closed before it is done.
    this.#context.defer(() => {
      for (const [node, peer] of this.#peers) if (peer.awaitsLeader) this.#answer(node, peer);
      this.#compareAll();
    });
  }

  contradicted(leader: NodeId): void {
    const { replica } = this.#hooks.host();
    if (replica === undefined) return;
    if (this.#contradiction?.replica !== replica)
      this.#contradiction = { replica, leader, since: this.#context.now() };
    this.#request(leader);
  }

  tookOver(): void {
    const { replica } = this.#hooks.host();
    if (replica !== undefined) this.#report.tookOver(replica.state);
  }

  /** Reports a run that a merge has imported under a new ID. */
  displaced(before: RunId, run: RunRecord): void {
    this.#report.displaced(before, run);
  }

  tick(): void {
    const now = this.#context.now();
    for (const [node, { foundAt }] of this.#laterNodes)
      if (now - foundAt > this.#context.timing.stalledMs) this.#laterNodes.delete(node);
    this.#currentRenewal()?.tick();
    if (this.#isComparisonDue) this.#compareAll();
    this.#checkContradiction(now);
    this.#askSilentVoter();
    this.#report.tick(this.#hooks.host());
  }

  #currentRenewal(): TermRenewal | undefined {
    const { replica, leader } = this.#hooks.host();
    if (this.#renewal?.replica !== replica || replica?.hasOnlyVote !== true)
      this.#renewal = undefined;
    if (leader !== undefined && replica?.hasOnlyVote === true)
      this.#renewal ??= new TermRenewal(this.#context, replica, () => this.#hooks.seesOtherCell());
    return this.#renewal;
  }

  /** An only voter that is connected but does not lead may have forgotten that it has the vote. */
  #askSilentVoter(): void {
    const { replica, leaderSilentMs } = this.#hooks.host();
    const voter = replica === undefined ? '' : soleVoterOf(replica.config);
    const { electionMs, stalledMs } = this.#context.timing;
    if (voter === '' || leaderSilentMs <= electionMs) return;
    // A node that is no longer a member has no leader in its outdated log, and must not keep asking.
    const hasAnswered = this.#peers.get(voter)?.received !== undefined;
    this.#request(voter, hasAnswered ? stalledMs : REQUEST_AGAIN_MS);
  }

  /**
   * Takes over if a contradicting leader does not leave. It cannot if it has committed nothing of
   * its own yet.
   */
  #checkContradiction(now: number): void {
    if (this.#contradiction === undefined) return;
    const { replica, leader, since } = this.#contradiction;
    const host = this.#hooks.host();
    if (now - since < CONTRADICTION_TIMEOUTS_MAX * this.#context.timing.electionMs || host.busy)
      return;
    this.#contradiction = undefined;
    if (host.replica !== replica || this.#laterNodes.has(leader)) return;
    const followed = this.#liveLeader();
    // A leader whose snapshot was refused is still followed, because its heartbeats show no conflict.
    const hasOtherLeader = followed !== '' && followed !== leader && !replica.hasOnlyVote;
    if (hasOtherLeader) return this.#report.secondLeader(leader);
    this.#report.contradictedBy(leader);
    if (host.previous !== undefined) return this.#dropPartialLog();
    // This log has the earlier runs, which keep their IDs if it is the merge target.
    const succession = { isContradicted: true, ranksLower: false };
    host.leaveFork(this.#hooks.wouldYield(), { witness: leader, succession });
  }

  #liveLeader(): NodeId | '' {
    const host = this.#hooks.host();
    const leader = host.replica?.raft.leader ?? '';
    return leader !== '' && host.hasLiveLeader() ? nodeOfMember(leader) : '';
  }

  #compareAll(): void {
    this.#isComparisonDue = false;
    for (const node of this.#peers.keys()) this.#compare(node);
  }

  /** Compares the terms that a peer has sent with this node's, and acts on a fork. */
  #compare(node: NodeId): Fork | undefined {
    const { replica } = this.#hooks.host();
    const received = this.#peers.get(node)?.received;
    if (replica === undefined || received === undefined || !this.#compares(node)) return undefined;
    const { self } = this.#context;
    const own = { node: self, history: committedTerms(replica) };
    const theirs = { node, history: received.history };
    const fork = findFork(own, theirs) ?? this.#forgottenVote(replica, received);
    if (fork === undefined) return undefined;
    if (fork.later === self) this.#leave(fork, node, lastCommonTermStart(fork, own.history));
    else {
      this.#foundLater(node, fork.restored, received);
      this.#request(node);
    }
    return fork;
  }

  /**
   * The only voter has every committed entry, so if it lacks one, it was restored. Its log need not
   * have forked: in an image from before it got the vote, it waits for another node to lead.
   */
  #forgottenVote({ cell, raft, hasOnlyVote }: Replica, received: TermsMessage): Fork | undefined {
    const { self, init } = this.#context;
    const terms = received.history.find((one) => one.cell === cell);
    if (terms === undefined || terms.upTo <= raft.lastIndex || raft.lastIndex === 0)
      return undefined;
    // The peer no longer remembers the terms of this log, so `findFork` could not compare them.
    const isUncompared = (terms.starts[0]?.index ?? 0) > raft.keptIndex;
    const isNamed = received.cell === cell && received.soleVoter === self;
    if (!isNamed && !(isUncompared && hasOnlyVote)) return undefined;
    const followed = this.#liveLeader();
    if ((followed !== '' && followed !== self) || mutant(init, 'forgotten-vote-awaited'))
      return undefined;
    return { cell, common: isUncompared ? 0 : raft.keptIndex, later: self, restored: self };
  }

  /** Whether the only voter is silent and has no log, as in an image from the moment it joined. */
  #isEmptyVoter(node: NodeId, { cell, history, soleVoter }: TermsMessage): boolean {
    const { replica, leaderSilentMs } = this.#hooks.host();
    if (replica?.cell !== cell || history.length > 0 || soleVoter !== '') return false;
    return soleVoterOf(replica.config) === node && leaderSilentMs > this.#context.timing.electionMs;
  }

  /**
   * Returns the entry after which this node's runs get new IDs. If the logs part after this process
   * got the only vote, it has returned to a snapshot with its memory, at an earlier entry than the
   * terms show.
   */
  #lastShared({ cell, common }: Fork, peer: NodeId, termStart: LogIndex): LogIndex {
    const renewal = this.#currentRenewal();
    if (renewal?.replica.cell !== cell || common < renewal.firstIndex) return common;
    const shared = renewal.sharedWith(peer);
    // The peer's last acknowledgement is from before the snapshot, unless they have met since.
    return shared > 0 && shared <= common ? shared : termStart;
  }

  #foundLater(node: NodeId, restored: NodeId | '', evidence: TermsMessage): void {
    const known = this.#laterNodes.get(node);
    const foundAt = this.#context.now();
    if (known === undefined) this.#report.foundOnPeer({ later: node, restored });
    if (known?.evidence === evidence) return void this.#laterNodes.set(node, { ...known, foundAt });
    const { replica } = this.#hooks.host();
    const all = replica === undefined ? [] : votersOf(replica.config);
    const voters = all.filter((voter) => nodeOfMember(voter) === node);
    this.#laterNodes.set(node, { foundAt, evidence, cell: replica?.cell, voters });
  }

  #leave(found: Fork, witness: NodeId, termStart: LogIndex): void {
    const host = this.#hooks.host();
    this.#isComparisonDue = host.busy;
    if (host.busy) return;
    if (host.previous !== undefined) return this.#dropPartialLog();
    this.#send(witness, 'leaving');
    const fork = { ...found, common: this.#lastShared(found, witness, termStart) };
    this.#report.foundHere(fork, termStart, witness, host.replica!.state);
    const foundedAt = Math.floor(this.#context.ports.clock.wall());
    host.leaveFork(true, { witness, succession: { fork, foundedAt } });
  }

  /** A node that is joining a cell has no commit of its own in the log, and keeps its previous one. */
  #dropPartialLog(): void {
    this.#hooks.host().renewStorage(() => {});
  }

  #compares(node: NodeId): boolean {
    const { self, init } = this.#context;
    return node !== self && !mutant(init, 'terms-not-compared');
  }

  #request(node: NodeId, intervalMs = REQUEST_AGAIN_MS): void {
    if (!this.#context.isConnected(node) || !this.#compares(node)) return;
    const peer = this.#peer(node);
    if (this.#context.now() - peer.requestedAt < intervalMs) return;
    peer.requestedAt = this.#context.now();
    this.#send(node, 'request');
  }

  #answer(node: NodeId, peer: Peer): void {
    peer.awaitsLeader = this.#hooks.host().leader === undefined;
    this.#send(node, 'reply');
  }

  #send(node: NodeId, purpose: 'request' | 'reply' | 'leaving'): void {
    const { replica, leader } = this.#hooks.host();
    if (replica === undefined || !this.#compares(node)) return;
    this.#context.sendWork(node, {
      type: 'termHistory',
      cell: replica.cell,
      isLeader: leader !== undefined,
      isRequest: purpose === 'request',
      isLeaving: purpose === 'leaving',
      soleVoter: soleVoterOf(replica.config),
      history: committedTerms(replica),
    });
  }

  #peer(node: NodeId): Peer {
    const peer = this.#peers.get(node) ?? { requestedAt: -Infinity, awaitsLeader: false };
    this.#peers.set(node, peer);
    return peer;
  }
}

/** Returns the first entry of the last term that both branches have, or 0. */
function lastCommonTermStart({ cell, common }: Fork, history: TermHistory): LogIndex {
  const { starts = [] } = history.find((terms) => terms.cell === cell) ?? {};
  return starts.findLast(({ index }) => index <= common)?.index ?? 0;
}
