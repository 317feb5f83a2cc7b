/**
 * Which cell this node works for, and who leads it: seek, found, join, give way, go over (PROTOCOL §4, §7). Takes
 * beacons and hints in, tells worker and host what follows.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { nodeOfMember } from '../../core/lib/ids.ts';
import { TABLES_LEVEL } from '../../core/cell/spec/level.ts';
import { isSenior } from '../../core/cell/merge/rank.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { FORMER_TOLD_MAX } from '../../protocol/limits.ts';
import type { Beacon, CellSighting, Contact, LeaderHint } from '../../protocol/messages.ts';
import type { CellPhase } from '../api.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import type { Discovery } from './discovery.ts';
import { KnownCell } from './known-cell.ts';
import { MOVING_LEVEL, type Mover } from './mover.ts';
import { Transit } from './transit.ts';
import type { Worker } from '../worker/worker.ts';

/** A member of an unestablished, leaderless cell waits this long in sight of another one before it goes over. */
const ABANDON_AFTER_MS = 5000;
const HINT_ADDRESSES_MAX = 16;
/** No cell is founded for so long after a node was met that cannot be talked with. It is dialled again every minute. */
const FOREIGN_MS = 3 * 60_000;

export interface CellFinderParts {
  readonly host: CellHost;
  readonly worker: Worker;
  readonly discovery: Discovery;
  readonly mover: Mover;
}

export class CellFinder {
  readonly #context: NodeContext;
  readonly #parts: () => CellFinderParts;
  /** '' while the node seeks. */
  #cell: CellId | '' = '';
  #hint: LeaderHint = { cell: '', node: '', addresses: [] };
  #seekingSince: number;
  #leaderSeenAt: number;
  #otherSeenSince: number | undefined;
  /** Since when this node has run without being held up: before, it could not hear the others. */
  #awakeSince: number;
  #tickedAt: number;
  /** Whether a leader of this cell was heard since the node started: before, all may have changed. */
  #hasHeardLeader = false;
  #closing = false;
  #closedSince: number | undefined;
  #stopping = false;
  /** Nodes whose version cannot talk with this one, and when they were met. */
  readonly #foreign = new Map<NodeId, number>();
  readonly #known: KnownCell;
  readonly #transit: Transit;

  /** @param parts asked for when needed: host and worker are made with hooks that lead here. */
  constructor(context: NodeContext, parts: () => CellFinderParts) {
    this.#context = context;
    this.#parts = parts;
    this.#known = new KnownCell(context);
    this.#transit = new Transit(context, parts);
    this.#seekingSince = context.now();
    this.#leaderSeenAt = context.now();
    this.#awakeSince = context.now();
    this.#tickedAt = context.now();
  }

  get cell(): CellId | '' {
    return this.#cell;
  }

  get stopping(): boolean {
    return this.#stopping;
  }

  get phase(): CellPhase {
    const { host, worker } = this.#parts();
    if (this.#stopping) return 'stopping';
    if (host.damaged !== undefined && worker.sessionId === 0) return 'damaged';
    if (this.#cell === '') return 'seeking';
    if (this.#context.now() - this.#leaderSeenAt > this.#context.timing.stalledMs) return 'stalled';
    if (worker.sessionId === 0) return 'joining';
    return host.isMember ? 'member' : 'worker';
  }

  /** How long ago a leader was heard, or this cell found. */
  get leaderSilentMs(): number {
    return this.#context.now() - this.#leaderSeenAt;
  }

  /** The node goes: it announces it and neither joins nor founds any more. */
  stop(): void {
    this.#stopping = true;
    this.#parts().discovery.publishIfChanged();
  }

  // ── Who leads ──────────────────────────────────────────────────────────────────────────────────────────────────

  target(): { readonly cell: CellId | ''; readonly node: NodeId | '' } {
    const { host } = this.#parts();
    if (this.#cell === '') return { cell: '', node: '' };
    // The log's own word while it is fresh; a member that was left out of the configuration hears of it by hints only.
    const leader = host.replica?.raft.leader ?? '';
    if (leader !== '' && host.hearsLeader())
      return { cell: this.#cell, node: nodeOfMember(leader) };
    if (this.#hint.cell === this.#cell && this.#hint.node !== this.#context.self)
      return { cell: this.#cell, node: this.#hint.node };
    return { cell: this.#cell, node: '' };
  }

  leaderHint(): LeaderHint {
    const { node } = this.target();
    const { transport } = this.#context.ports;
    if (node === '') return { cell: this.#cell, node, addresses: [] };
    const addresses =
      node === this.#context.self ? transport.addresses() : transport.addressesOf(node);
    return { cell: this.#cell, node, addresses: addresses.slice(0, HINT_ADDRESSES_MAX) };
  }

  /** What this node's beacon says of its cell. Without the log it names the cell only and repeats nobody's word. */
  sighting(): CellSighting | null {
    const { host, discovery } = this.#parts();
    if (this.#cell === '') return null;
    const replica = host.replica;
    if (replica === undefined || replica.state.cellId !== this.#cell) {
      const known = discovery.leaderOf(this.#cell);
      return {
        id: this.#cell,
        createdAt: known?.createdAt ?? 0,
        established: known?.established ?? true,
        term: 0,
        leader: '',
        leaderAddresses: [],
        ...(known?.generation === undefined ? {} : { generation: known.generation }),
        ...(known?.former === undefined ? {} : { former: known.former }),
      };
    }
    const { createdAt, established, closedFor, kin, level } = replica.state;
    // A cell that has given way takes nobody any more, so it invites nobody.
    const { node, addresses } =
      host.hearsLeader() && closedFor === ''
        ? this.leaderHint()
        : { node: '' as const, addresses: [] };
    return {
      id: this.#cell,
      createdAt,
      established,
      term: replica.raft.term,
      leader: node,
      leaderAddresses: addresses,
      ...(kin.generation === 0 ? {} : { generation: kin.generation }),
      ...(kin.former.length === 0 ? {} : { former: kin.former.slice(-FORMER_TOLD_MAX) }),
      ...(level < TABLES_LEVEL ? {} : { level }),
    };
  }

  hinted(hint: LeaderHint): void {
    if (hint.cell === '' || hint.cell !== this.#cell || hint.node === '') return;
    if (hint.node !== this.#context.self && hint.addresses.length > 0)
      this.#context.ports.transport.learn(hint.node, hint.addresses);
    this.#hint = hint;
    this.followLeader();
  }

  /** The leader answered a keepalive. */
  contacts(contacts: readonly Contact[]): void {
    this.#leaderSeenAt = this.#context.now();
    this.#transit.contacts(this.#cell, contacts);
    // This node's own entry is included: an address that is not its own may be that of a clone.
    for (const { node, addresses } of contacts)
      if (addresses.length > 0) this.#context.ports.transport.learn(node, addresses);
  }

  followLeader(): void {
    const { cell, node } = this.target();
    const { worker, discovery } = this.#parts();
    worker.follow(cell, node);
    discovery.publishIfChanged();
  }

  // ── Joining ────────────────────────────────────────────────────────────────────────────────────────────────────

  heard(beacon: Beacon): void {
    const { host, discovery } = this.#parts();
    const { cell } = beacon;
    if (cell === null) return;
    if (cell.id === this.#cell && cell.leader !== '' && !host.hearsLeader()) {
      const known = discovery.leaderOf(cell.id);
      if (known !== undefined) this.#hintedBy(known);
    }
    if (this.#cell === '') this.#maybeJoin();
    else if (cell.id !== this.#cell && cell.leader !== '') this.#maybeClose(cell);
  }

  #hintedBy({ id, leader, leaderAddresses }: CellSighting): void {
    this.hinted({ cell: id, node: leader, addresses: leaderAddresses });
  }

  adopt(cell: CellId | ''): void {
    this.#cell = cell;
    this.#hint = { cell: '', node: '', addresses: [] };
    this.#seekingSince = this.#context.now();
    this.#leaderSeenAt = this.#context.now();
    this.#otherSeenSince = undefined;
    this.#closing = false;
    this.#hasHeardLeader = false;
    this.followLeader();
  }

  /** This node goes on with the log of its cell, under another name. */
  succeeded(cell: CellId, before: CellId): void {
    // After a restored log, the worker's run numbers are those of another cell.
    if (before === this.#cell) this.#parts().worker.renamed(cell);
    this.adopt(cell);
  }

  /** Continues from the previous log. @param yields whether to leave its unfinished runs to the unreachable cell. */
  restore(yields: boolean): void {
    this.#transit.restore(yields);
  }

  /** What is being founded is adopted first, and then gives way like any younger cell: two cells at once would mix. */
  #maybeJoin(): void {
    const { host } = this.#parts();
    // A log with runs of a cell that nobody can name keeps its node from all others: they may not have what is in it.
    if (host.founding || host.holdsRuns) return;
    const best = this.#parts().discovery.bestCell('');
    if (best !== undefined && !this.#stopping) this.#join(best);
  }

  #join(sighting: CellSighting): void {
    this.#context.note(
      'info',
      'cell-joining',
      `found cell ${sighting.id.slice(0, 8)}, led by ${sighting.leader.slice(-8)}`,
      { cell: sighting.id },
    );
    this.adopt(sighting.id);
    this.#hintedBy(sighting);
  }

  // ── Giving way ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Of two cells the junior one gives way (PROTOCOL §7): at once where nothing was ever submitted, else with its runs. */
  #maybeClose(other: CellSighting): void {
    const { leader, replica } = this.#parts().host;
    const state = replica?.state;
    if (
      leader === undefined ||
      replica === undefined ||
      state === undefined ||
      this.#closing ||
      state.closedFor !== '' ||
      !replica.mayPlan()
    )
      return;
    const { createdAt, established, kin } = state;
    const { generation } = kin;
    if (!isSenior(other, { id: replica.cell, createdAt, established, generation })) return;
    if (established) return this.#parts().mover.sighted(other);
    this.#closing = true;
    this.#context.note(
      'info',
      'cell-closing',
      `cell ${replica.cell.slice(0, 8)} has no runs and gives way to ${other.id.slice(0, 8)}`,
      { senior: other.id },
    );
    leader.command([{ type: 'close', now: leader.stamp(), senior: other.id }], () => {
      this.#closing = false;
    });
  }

  /** Close is committed. The leader stays a moment, so that its followers learn of it. */
  closed(senior: CellId): void {
    const closed = this.#cell;
    this.#parts().discovery.publishIfChanged();
    const delay =
      this.#parts().host.leader === undefined ? 0 : 5 * this.#context.timing.heartbeatMs;
    this.#context.after(delay, () => {
      if (this.#cell === closed) this.#goOver(senior);
    });
  }

  /** The leader does not take this node's session. */
  refused(code: string): void {
    if (code === 'MEMBER_REMOVED') {
      this.#context.note(
        'warn',
        'member-removed',
        'this disk was evicted from the cell and joins again as a new member',
      );
      this.#transit.leave(this.#cell, () => this.followLeader());
    } else if (code === 'CELL_CLOSED') {
      this.#leaveClosedCell();
    }
  }

  /** This node's own log, if it has one, may not say yet which cell has imported the closed one. */
  #leaveClosedCell(): void {
    const { host, discovery } = this.#parts();
    const state = host.replica?.state;
    const senior = state?.closedFor || state?.kin.movingTo || discovery.bestCell(this.#cell)?.id;
    if (senior !== undefined) this.#goOver(senior);
    else if (!host.holdsRuns && host.previous === undefined) this.#goOver('');
  }

  /** Leaves the present cell for another one, or for a new search. */
  #goOver(to: CellId | ''): void {
    const { host, discovery } = this.#parts();
    this.#transit.leave(to, () => {
      this.adopt('');
      const sighting = to === '' ? undefined : discovery.leaderOf(to);
      if (sighting !== undefined) this.#join(sighting);
      // No other cell is known to have the runs of the previous log.
      else if (host.restorable !== undefined) this.adopt(to);
      else this.#maybeJoin();
    });
  }

  // ── Time ───────────────────────────────────────────────────────────────────────────────────────────────────────

  tick(): void {
    const now = this.#context.now();
    const { host, worker } = this.#parts();
    const wasHeldUp = now - this.#tickedAt > this.#context.timing.electionMs;
    if (wasHeldUp && !mutant(this.#context.init, 'held-up-goes-on')) this.#awakeSince = now;
    this.#tickedAt = now;
    if (host.hearsLeader()) {
      this.#leaderSeenAt = now;
      this.#hasHeardLeader = true;
    }
    this.followLeader();
    if (this.#stopping) return;
    if (this.#cell !== '' && this.#cell === host.cell && worker.sessionId !== 0) host.heldByCell();
    if (worker.sessionId !== 0 && host.cell === '') this.#known.worksFor(this.#cell);
    if (this.#cell === '') this.#seek(now);
    else if (this.#isLeftBehind(now)) this.#goOver(host.replica?.state.closedFor ?? '');
    else if (host.restorable !== undefined) this.#transit.tick(this.#cell, this.#silentMs(now));
    else if (this.#isOnItsOwn(now)) this.#goOn();
    else this.#maybeAbandon(now);
  }

  /** The cell has closed, and this node is still in it: a snapshot says so without an event, and a new leader was not there. */
  #isLeftBehind(now: number): boolean {
    const { host } = this.#parts();
    const { closedFor = '' } = host.replica?.state ?? {};
    if (closedFor === '' || host.busy) {
      this.#closedSince = undefined;
      return false;
    }
    this.#closedSince ??= now;
    return now - this.#closedSince > 3 * this.#context.timing.electionMs;
  }

  /**
   * Nobody has led for long, and those in sight cannot elect anybody. The others may be alive behind a cut: then both parts go on,
   * and become one again later.
   */
  #isOnItsOwn(now: number): boolean {
    const { host, discovery } = this.#parts();
    const { replica } = host;
    const { stalledMs } = this.#context.timing;
    if (this.#context.init.takeover === 'never' || replica === undefined || host.busy) return false;
    if (mutant(this.#context.init, 'nobody-goes-on')) return false;
    const { state, config } = replica;
    if (this.#silentMs(now) <= stalledMs) return false;
    // A disk that was left out of the cell may be the last one with its runs.
    if (!host.isMember && !host.holdsRuns) return false;
    if (state.closedFor !== '' || discovery.leaderOf(replica.cell) !== undefined) return false;
    // Who keeps the log anew has lost the disk that had the vote.
    const anew = new Set(config.standbys.map(nodeOfMember));
    const lacksMajority = [config.voters, config.outgoing].some((voters) => {
      const there = voters
        .map(nodeOfMember)
        .filter((voter) => !anew.has(voter) && this.#isThere(voter));
      return voters.length > 0 && 2 * there.length <= voters.length;
    });
    return lacksMajority && replica.levelInLog >= MOVING_LEVEL;
  }

  /** How long this node has been listening without hearing a leader. */
  #silentMs(now: number): number {
    return now - Math.max(this.#leaderSeenAt, this.#awakeSince);
  }

  /** Whether it could vote: it may have gone over to another cell. */
  #isThere(node: NodeId): boolean {
    const { discovery } = this.#parts();
    const known = discovery.node(node);
    if (node === this.#context.self) return true;
    return known !== undefined && discovery.isFresh(known) && known.beacon.cell?.id === this.#cell;
  }

  /** With all runs only who was the second of two until now: one that was switched on may have been replaced long ago. */
  #goOn(): void {
    const { host } = this.#parts();
    const wasThere =
      this.#hasHeardLeader || mutant(this.#context.init, 'stranger-takes-all') === true;
    const isSecond = host.isSecondOfTwo && wasThere;
    host.succeed(this.#context.init.takeover !== 'always' && !isSecond);
  }

  /** It may well be a member of the cluster that this node looks for. */
  foreign(peer: NodeId, why: string): void {
    this.#foreign.set(peer, this.#context.now());
    this.#context.troubles.report('version-mismatch', why, FOREIGN_MS);
  }

  /** Whoever can be talked with has another version now, or had only just begun to listen. */
  peerUp(peer: NodeId): void {
    if (this.#foreign.delete(peer) && this.#foreign.size === 0)
      this.#context.troubles.clear('version-mismatch');
  }

  #seesForeign(now: number): boolean {
    for (const [peer, metAt] of this.#foreign)
      if (now - metAt >= FOREIGN_MS) this.#foreign.delete(peer);
    return this.#foreign.size > 0;
  }

  #seek(now: number): void {
    const { host, discovery } = this.#parts();
    this.#maybeJoin();
    if (this.#cell !== '' || !this.#context.init.vote || host.busy || host.damaged !== undefined)
      return;
    const { seekMs, seekStepMs, stalledMs } = this.#context.timing;
    if (this.#seesForeign(now)) return;
    // Somebody names a cell that nobody leads at the moment: most likely it elects. Or this node knows one from before it
    // started, and nobody of it is there yet.
    const patience = discovery.seesCell() || this.#known.isMissed() ? stalledMs : seekMs;
    const wait = discovery.lowestSeeker() ? patience : patience + seekStepMs;
    if (now - this.#seekingSince >= wait) host.found();
  }

  /**
   * Nobody leads the cell we know and another one is in sight. A worker without a log simply goes over; whoever has one does
   * so only when, as far as that log says, nothing was ever submitted here (it then returns as a new member).
   */
  #maybeAbandon(now: number): void {
    const { host, discovery } = this.#parts();
    const { electionMs, sessionTtlMs } = this.#context.timing;
    const replica = host.replica;
    const leaderless = now - this.#leaderSeenAt > 3 * electionMs + sessionTtlMs / 2;
    const other = leaderless
      ? this.#cell === ''
        ? undefined
        : (discovery.successorOf(this.#cell) ?? discovery.bestCell(this.#cell))
      : undefined;
    if (
      this.#cell === '' ||
      other === undefined ||
      host.holdsRuns ||
      host.busy ||
      discovery.leaderOf(this.#cell) !== undefined
    ) {
      this.#otherSeenSince = undefined;
      return;
    }
    this.#otherSeenSince ??= now;
    if (now - this.#otherSeenSince < (replica === undefined ? electionMs : ABANDON_AFTER_MS))
      return;
    this.#context.note(
      'info',
      'cell-abandoned',
      `nobody leads cell ${this.#cell.slice(0, 8)}; going over to ${other.id.slice(0, 8)}`,
    );
    // What is executed here is executed for that cell from now on.
    if (replica === undefined && other.former?.some(({ id }) => id === this.#cell) === true) {
      this.succeeded(other.id, this.#cell);
      this.#hintedBy(other);
    } else this.#goOver(other.id);
  }
}
