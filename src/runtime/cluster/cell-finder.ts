/**
 * Decides which cell this node works for and tracks its leader: searching for, creating, joining,
 * closing and switching cells. It consumes beacons and leader hints, and drives the worker and the
 * cell host. See src/runtime/cluster/DESIGN.md.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { nodeOfMember } from '../../core/lib/ids.ts';
import { outranks } from '../../core/cell/merge/rank.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Timer } from '../../ports/clock.ts';
import { BEACON_FORMER_CELLS_MAX } from '../../protocol/limits.ts';
import type { Beacon, CellSighting, Contact, LeaderHint } from '../../protocol/messages.ts';
import type { CellPhase } from '../api.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import type { ForkWatch } from '../forks/fork-watch.ts';
import type { Beacons } from './beacons.ts';
import { KnownCell } from './known-cell.ts';
import type { MergeSource } from './merge-source.ts';
import { LogTransition } from './log-transition.ts';
import type { Worker } from '../worker/worker.ts';
import type { CutOff, DueTakeover } from '../takeover/cut-off.ts';
import { takeoverFacts, yieldFacts, type FactSources } from '../takeover/facts.ts';
import { decideTakeover, mustYield } from '../takeover/rule.ts';
import { supersedesLog } from './damaged-log.ts';

/**
 * How long a member waits before it abandons its cell for another visible cell. This applies only
 * if its own cell has no leader and no runs.
 */
const ABANDON_AFTER_MS = 5000;
/**
 * The share of the search for a cell that may pass before the node starts. The rest is for responses
 * to a second query, and for peers that dial this node.
 */
const HEAD_START_SHARE_MAX = 2 / 3;
const HINT_ADDRESSES_MAX = 16;

/** What the node is doing about its cell. `since` is when the phase began, in monotonic ms. */
type Phase =
  /** The node has no cell. It joins one that a beacon names, or founds one after a while. */
  | { readonly name: 'seeking'; readonly cell: ''; readonly since: number }
  /** The node works for the cell. If the leader stays silent, it considers a takeover. */
  | { readonly name: 'working'; readonly cell: CellId }
  /** The node leads a cell without runs, and has proposed to close it for a higher-ranked one. */
  | { readonly name: 'closing'; readonly cell: CellId }
  /** The log says that the cell has closed, so the node is about to join the merge target. */
  | { readonly name: 'closed'; readonly cell: CellId; readonly since: number }
  /** The cell has no leader and this node stores no runs, so it is about to join another cell. */
  | { readonly name: 'abandoning'; readonly cell: CellId; readonly since: number };

export interface CellFinderParts {
  readonly host: CellHost;
  readonly worker: Worker;
  readonly beacons: Beacons;
  readonly mergeSource: MergeSource;
  readonly cutOff: CutOff;
  readonly forks: ForkWatch;
}

export class CellFinder {
  readonly #context: NodeContext;
  readonly #parts: () => CellFinderParts;
  #phase: Phase;
  #hint: LeaderHint = { cell: '', node: '', addresses: [] };
  #seekTimer: Timer | undefined;
  #leaderSeenAt: number;
  /**
   * When this process last resumed from a pause. Silence before that time is no evidence that the
   * leader is gone.
   */
  #awakeSince: number;
  #tickedAt: number;
  /**
   * Whether this cell's leader was contacted since the node started. Until then, the node's view of
   * the cell may be outdated.
   */
  #hasSeenLeader = false;
  /** A node can be stopping in any phase, and may still have to follow its cell into a merge. */
  #stopping = false;
  /** The cut-off member that serves this node's clients, because this node has no log. */
  #cutOffMember: NodeId | '' = '';
  /** The generation of this node's cell, according to its beacons. */
  #generation = 0;
  /** The cell that this node, which has no log, has left for a successor that yields to it. */
  #yieldedTo: CellId | '' = '';
  readonly #knownCell: KnownCell;
  readonly #logTransition: LogTransition;

  /**
   * @param parts Resolved lazily, because the host and the worker are constructed with hooks that
   * call this object.
   */
  constructor(context: NodeContext, parts: () => CellFinderParts) {
    this.#context = context;
    this.#parts = parts;
    this.#knownCell = new KnownCell(context);
    this.#logTransition = new LogTransition(context, parts);
    this.#phase = { name: 'seeking', cell: '', since: context.now() };
    this.#leaderSeenAt = context.now();
    this.#awakeSince = context.now();
    this.#tickedAt = context.now();
  }

  /** The cell that this node works for; '' while it is seeking. */
  get cell(): CellId | '' {
    return this.#phase.cell;
  }

  get stopping(): boolean {
    return this.#stopping;
  }

  /** The phase that the API shows, which also reflects the node's log and session. */
  get reportedPhase(): CellPhase {
    const { host, worker } = this.#parts();
    if (this.#stopping) return 'stopping';
    if (host.damaged !== undefined && worker.sessionId === 0) return 'damaged';
    if (this.#phase.name === 'seeking') return 'seeking';
    if (this.#context.now() - this.#leaderSeenAt > this.#context.timing.stalledMs) return 'stalled';
    if (worker.sessionId === 0) return 'joining';
    return host.isMember ? 'member' : 'worker';
  }

  /** The time since the last contact with a leader, or since this cell was found. */
  get leaderSilentMs(): number {
    return this.#context.now() - this.#leaderSeenAt;
  }

  /** The cut-off member that serves this node's clients, which may be this node; otherwise ''. */
  get standIn(): NodeId | '' {
    return this.#parts().cutOff.known === undefined ? this.#cutOffMember : this.#context.self;
  }

  /** Whether this node has no log, and has followed a minority into its own cell. */
  get hasFollowedMinority(): boolean {
    return this.#yieldedTo !== '';
  }

  /** Whether this side of a partition leaves the runs of `cell` to the other side. */
  yieldsTo(cell: CellId): boolean {
    if (this.standIn !== '') return true;
    if (cell === this.cell) return false;
    const state = this.#parts().host.replica?.state;
    if (state?.cellId !== this.cell) return cell === this.#yieldedTo;
    const diverged = state.lineage.divergedCells.get(cell);
    return diverged?.yields === true && !diverged.over;
  }

  /** Starts the clock of the search. Call this when the transport starts. */
  start(): void {
    if (this.#phase.name === 'seeking') this.#becomeSeeking();
    const { keyWait } = this.#context;
    // The time spent waiting is no evidence that the leader is gone, so the clocks start again.
    if (keyWait.isWaiting) keyWait.whenOver(() => this.setCell(this.cell));
  }

  /** Announces that the node is stopping. It no longer joins or creates cells. */
  stop(): void {
    this.#stopping = true;
    this.#endCutOff();
    this.#parts().beacons.publishIfChanged();
  }

  /** Treats the node as freshly started, because it gave up its place in the cell to sleep. */
  wokeUp(): void {
    this.#hasSeenLeader = false;
  }

  // ── Phases ──

  /** Any phase → seeking: the node has started, has left its cell, or awaits `--discover`. */
  #becomeSeeking(): void {
    this.#phase = { name: 'seeking', cell: '', since: this.#context.now() };
  }

  /** Any phase → working: the node has recovered, founded, joined or taken over a cell. */
  #becomeWorking(cell: CellId): void {
    this.#phase = { name: 'working', cell };
  }

  /** Working or abandoning → closing: this node leads, and proposes the `close` command. */
  #becomeClosing(cell: CellId): void {
    this.#phase = { name: 'closing', cell };
  }

  /** Any phase in a cell → closed: the `close` command has been applied. */
  #becomeClosed(cell: CellId, since: number): void {
    if (this.#phase.name !== 'closed') this.#phase = { name: 'closed', cell, since };
  }

  /** Working → abandoning: another cell has a leader, and this one has none. */
  #becomeAbandoning(cell: CellId, since: number): void {
    if (this.#phase.name === 'working') this.#phase = { name: 'abandoning', cell, since };
  }

  /** Returns to working if the node is in this phase, whose reason no longer holds. */
  #endPhase(name: 'closing' | 'closed' | 'abandoning'): void {
    if (this.#phase.name === name) this.#becomeWorking(this.#phase.cell);
  }

  // ── Leader tracking ──

  target(): { readonly cell: CellId | ''; readonly node: NodeId | '' } {
    const { host } = this.#parts();
    if (this.cell === '') return { cell: '', node: '' };
    // Prefer Raft's view of the leader while it is fresh. A member that was removed from the
    // configuration has only hints.
    const leader = host.replica?.raft.leader ?? '';
    if (leader !== '' && host.hasLiveLeader())
      return { cell: this.cell, node: nodeOfMember(leader) };
    if (this.#hint.cell === this.cell && this.#hint.node !== this.#context.self)
      return { cell: this.cell, node: this.#hint.node };
    return { cell: this.cell, node: '' };
  }

  leaderHint(): LeaderHint {
    const { node } = this.target();
    const { transport } = this.#context.ports;
    if (node === '') return { cell: this.cell, node, addresses: [] };
    const addresses =
      node === this.#context.self ? transport.addresses() : transport.addressesOf(node);
    return { cell: this.cell, node, addresses: addresses.slice(0, HINT_ADDRESSES_MAX) };
  }

  /**
   * Returns the cell information for this node's beacon. A node that does not store the log
   * advertises the cell but not its leader.
   */
  sighting(): CellSighting | null {
    const sighting = this.#sighting();
    const isCutOff = sighting !== null && this.standIn === this.#context.self;
    return isCutOff ? { ...sighting, cutOff: true } : sighting;
  }

  #sighting(): CellSighting | null {
    const { host, beacons } = this.#parts();
    if (this.cell === '') return null;
    const replica = host.replica;
    if (replica === undefined || replica.state.cellId !== this.cell) {
      const known = beacons.leaderOf(this.cell);
      return {
        id: this.cell,
        createdAt: known?.createdAt ?? 0,
        established: known?.established ?? true,
        term: 0,
        leader: '',
        leaderAddresses: [],
        ...(known?.generation === undefined ? {} : { generation: known.generation }),
        ...(known?.former === undefined ? {} : { former: known.former }),
      };
    }
    const { createdAt, established, closedFor, lineage, level, sessions } = replica.state;
    // A closed cell accepts no new nodes, so it does not advertise its leader.
    const { node, addresses } =
      host.hasLiveLeader() && closedFor === ''
        ? this.leaderHint()
        : { node: '' as const, addresses: [] };
    return {
      id: this.cell,
      createdAt,
      established,
      term: replica.raft.term,
      leader: node,
      leaderAddresses: addresses,
      ...(lineage.generation === 0 ? {} : { generation: lineage.generation }),
      ...(lineage.former.length === 0
        ? {}
        : { former: lineage.former.slice(-BEACON_FORMER_CELLS_MAX) }),
      level: replica.oldLevel ?? level,
      ...(this.#context.mesh.isLarge(sessions.size) && { nodes: sessions.size }),
    };
  }

  hinted(hint: LeaderHint): void {
    if (hint.cell === '' || hint.cell !== this.cell || hint.node === '') return;
    if (hint.node !== this.#context.self && hint.addresses.length > 0)
      this.#context.ports.transport.learn(hint.node, hint.addresses);
    this.#hint = hint;
    this.followLeader();
  }

  /** Handles the member list in the leader's keepalive reply. */
  contacts(contacts: readonly Contact[]): void {
    this.#leaderSeenAt = this.#context.now();
    this.#endCutOff();
    this.#logTransition.contacts(this.cell, contacts);
    this.#knownCell.contacts(this.cell, contacts);
    // Pass this node's own entry to the transport too, because an unfamiliar address in it may
    // reveal a clone of this node.
    for (const { node, addresses } of contacts)
      if (addresses.length > 0) this.#context.ports.transport.learn(node, addresses);
  }

  followLeader(): void {
    if (this.#parts().host.hasLiveLeader()) this.#endCutOff();
    const { cell, node } = this.target();
    // A node that leads forgets its predecessor, so that it does not name it once it is deposed.
    if (node === this.#context.self) this.#hint = { cell, node, addresses: [] };
    const { worker, beacons } = this.#parts();
    worker.follow(cell, node);
    beacons.publishIfChanged();
  }

  // ── Joining ────────────────────────────────────────────────────────────────────────────────────────────────────

  beaconReceived(beacon: Beacon): void {
    const { host, beacons } = this.#parts();
    const { cell } = beacon;
    if (cell === null || this.#context.keyWait.isWaiting) return;
    if (cell.id === this.cell && cell.leader !== '' && !host.hasLiveLeader()) {
      const known = beacons.leaderOf(cell.id);
      if (known !== undefined) this.#hintedBy(known);
    }
    if (this.#phase.name === 'seeking') this.#maybeJoin();
    else if (cell.id !== this.cell && cell.leader !== '') this.#maybeClose(this.#phase.cell, cell);
  }

  #hintedBy({ id, leader, leaderAddresses, generation = 0 }: CellSighting): void {
    this.#generation = generation;
    this.hinted({ cell: id, node: leader, addresses: leaderAddresses });
  }

  setCell(cell: CellId | ''): void {
    if (cell === '') this.#becomeSeeking();
    else this.#becomeWorking(cell);
    this.#hint = { cell: '', node: '', addresses: [] };
    this.#leaderSeenAt = this.#context.now();
    this.#hasSeenLeader = false;
    this.#yieldedTo = '';
    this.#endCutOff();
    this.followLeader();
  }

  /** Switches to the new cell that continues the log of `before` after a takeover. */
  tookOver(cell: CellId, before: CellId): void {
    this.#parts().worker.endLease();
    // Keep the worker's executions only if the new cell continues the current log. After restoring
    // the previous log, their run numbers would refer to a different cell.
    if (before === this.cell) this.#parts().worker.renamed(cell);
    this.setCell(cell);
  }

  /**
   * Restores the previous log as a new cell.
   * @param yields Whether to leave the unfinished runs to the unreachable merge target.
   */
  restore(yields: boolean): void {
    this.#logTransition.restore(yields);
  }

  /** Whether a takeover by this node would leave the existing runs to the other side. */
  get wouldYield(): boolean {
    return mustYield(yieldFacts(this.#factSources()));
  }

  /**
   * Joins the highest-ranked visible cell. If this node is already creating a cell, it finishes
   * that first, because it cannot be in two cells. The new cell later closes in favour of the
   * higher-ranked one.
   */
  #maybeJoin(): void {
    const { host } = this.#parts();
    // If the local log has runs but its cell ID is unknown, join no cell, because that cell might
    // not have those runs.
    if (host.founding || host.holdsRuns) return;
    const best = this.#parts().beacons.bestCell('');
    if (best !== undefined && !this.#stopping) this.#join(best);
  }

  #join(sighting: CellSighting): void {
    this.#context.note(
      'info',
      'cell-joining',
      `joining the cluster led by ${this.#context.nameOf(sighting.leader)}`,
      { cell: sighting.id },
    );
    this.setCell(sighting.id);
    this.#hintedBy(sighting);
  }

  // ── Closing and leaving a cell ──

  /**
   * Joins `other` if it outranks this cell. A cell that never had a run closes immediately; any
   * other cell merges. See src/runtime/cluster/DESIGN.md.
   */
  #maybeClose(cell: CellId, other: CellSighting): void {
    const { leader, replica } = this.#parts().host;
    const state = replica?.state;
    if (
      leader === undefined ||
      replica === undefined ||
      state === undefined ||
      this.#phase.name === 'closing' ||
      state.closedFor !== '' ||
      !replica.mayPlan()
    )
      return;
    const { createdAt, established, lineage } = state;
    const { generation } = lineage;
    if (!outranks(other, { id: replica.cell, createdAt, established, generation })) return;
    if (established) return this.#parts().mergeSource.sighted(other);
    this.#becomeClosing(cell);
    this.#context.note(
      'info',
      'cell-closing',
      `found another cluster, led by ${this.#context.nameOf(other.leader)}; this one has no runs, so its nodes will join that one`,
      { senior: other.id },
    );
    leader.command([{ type: 'close', now: leader.stamp(), senior: other.id }], () => {
      this.#endPhase('closing');
    });
  }

  /**
   * Leaves the cell once its `close` command is committed. The leader waits briefly, so that its
   * followers learn of the commit.
   */
  closed(mergeTarget: CellId): void {
    const closed = this.cell;
    this.#parts().beacons.publishIfChanged();
    const delay =
      this.#parts().host.leader === undefined ? 0 : 5 * this.#context.timing.heartbeatMs;
    this.#context.after(delay, () => {
      if (this.cell === closed) this.#switchCell(mergeTarget);
    });
  }

  /** Handles the leader's rejection of this node's session. */
  refused(code: string, leader: NodeId): void {
    // Both refusals end with the loss of the local log, so the leader must have all that is in it.
    const endsLog = code === 'MEMBER_REMOVED' || code === 'CELL_CLOSED';
    const isTrusted = (): boolean =>
      mutant(this.#context.init, 'removal-unchecked') ||
      this.#parts().forks.agreesWith(leader, this.cell as CellId);
    if (!endsLog || !isTrusted()) return;
    if (code === 'MEMBER_REMOVED') {
      this.#context.note(
        'warn',
        'member-removed',
        'the leader removed this node from the Raft configuration; rejoining as a new member',
      );
      this.#logTransition.leave(this.cell, () => this.followLeader());
    } else this.#leaveClosedCell();
  }

  /**
   * Leaves a cell that has closed. The local log, if any, may not record the merge target yet, so
   * beacons are the fallback.
   */
  #leaveClosedCell(): void {
    const { host, beacons } = this.#parts();
    const state = host.replica?.state;
    const mergeTarget =
      state?.closedFor || state?.lineage.mergingInto || beacons.bestCell(this.cell)?.id;
    if (mergeTarget !== undefined) this.#switchCell(mergeTarget);
    else if (!host.holdsRuns && host.previous === undefined) this.#switchCell('');
  }

  /** Leaves the current cell for another one, or starts a new search if `to` is ''. */
  #switchCell(to: CellId | ''): void {
    const { host, beacons } = this.#parts();
    this.#logTransition.leave(to, () => {
      this.setCell('');
      const sighting = to === '' ? undefined : beacons.leaderOf(to);
      if (sighting !== undefined) this.#join(sighting);
      // Wait for the merge target, because no other cell is known to have the runs in the previous
      // log.
      else if (host.restorable !== undefined) this.setCell(to);
      else this.#maybeJoin();
    });
  }

  // ── Timers ──

  tick(): void {
    const now = this.#context.now();
    const { host, worker } = this.#parts();
    const wasPaused = now - this.#tickedAt > this.#context.timing.electionMs;
    if (wasPaused && !mutant(this.#context.init, 'held-up-goes-on')) this.#awakeSince = now;
    this.#tickedAt = now;
    if (host.hasLiveLeader()) {
      this.#leaderSeenAt = now;
      this.#hasSeenLeader = true;
    }
    this.followLeader();
    if (this.#stopping || this.#context.keyWait.isWaiting) return;
    if (this.cell !== '' && this.cell === host.cell && worker.sessionId !== 0) host.heldByCell();
    if (worker.sessionId !== 0 && host.cell === '') this.#knownCell.record(this.cell);
    this.#checkClosed(now);
    this.#tickPhase(this.#phase, now);
  }

  #checkClosed(now: number): void {
    const { host } = this.#parts();
    if (this.#phase.name === 'seeking') return;
    const { closedFor = '' } = host.replica?.state ?? {};
    if (closedFor === '' || host.busy) this.#endPhase('closed');
    else this.#becomeClosed(this.#phase.cell, now);
  }

  #tickPhase(phase: Phase, now: number): void {
    switch (phase.name) {
      case 'seeking':
        return this.#seek(phase.since, now);
      case 'working':
      case 'closing':
      case 'abandoning':
        return this.#checkLeader(phase.cell, now);
      case 'closed':
        // The node normally leaves on the close event. It is stuck if the close arrived in a
        // snapshot, which emits no events, or if it became the leader afterwards.
        if (now - phase.since > 3 * this.#context.timing.electionMs)
          return this.#switchCell(this.#parts().host.replica?.state.closedFor ?? '');
        return this.#checkLeader(phase.cell, now);
    }
  }

  /** Takes over, waits or switches cells if the leader has been silent for too long. */
  #checkLeader(cell: CellId, now: number): void {
    const { host, worker, cutOff } = this.#parts();
    if (host.busy && cutOff.isWaiting) return;
    // Leaving the cell would kill the exclusive modules before the fence timeout has passed.
    if (worker.holdsLease && !cutOff.isWaiting) return this.#endPhase('abandoning');
    const takeover = this.#dueTakeover(cell, now);
    if (takeover !== undefined) return cutOff.consider(takeover);
    cutOff.end();
    if (host.restorable !== undefined) return;
    const needsMember = !host.holdsRuns && this.leaderSilentMs > this.#context.timing.sessionTtlMs;
    this.#cutOffMember = needsMember ? cutOff.visibleMember() : '';
    this.#maybeAbandon(cell, now);
    this.#maybeLeaveDamagedLog(cell, now);
  }

  #maybeLeaveDamagedLog(cell: CellId, now: number): void {
    const { host, beacons } = this.#parts();
    const { init, timing } = this.#context;
    const log = host.damagedLog;
    if (log === undefined || this.#silentMs(now) <= timing.stalledMs) return;
    if (beacons.leaderOf(cell) !== undefined || mutant(init, 'damaged-log-has-no-heir')) return;
    if (log.mayHideVoters && !mutant(init, 'damaged-voters-trusted')) return;
    const other = beacons.bestCell(cell);
    if (other !== undefined && supersedesLog(other, log, beacons))
      host.leaveDamagedLog(() => this.#switchCell(other.id));
  }

  #dueTakeover(cell: CellId, now: number): DueTakeover | undefined {
    const { host, cutOff, forks } = this.#parts();
    if (host.upgradeGate.forbidsTakeover) {
      // Once the last node is upgraded, the voters get the usual time to elect a leader.
      this.#awakeSince = now;
      return undefined;
    }
    const isLeaderGone =
      this.#silentMs(now) > this.#context.timing.stalledMs ||
      (forks.hasLostVoter && !host.hasLiveLeader());
    // A node that is cut off stays so across a pause, or it would turn its clients away again.
    if (!cutOff.isWaiting && !isLeaderGone) return undefined;
    if (host.restorable !== undefined) return this.#logTransition.dueTakeover(cell);
    if (host.replica === undefined || host.busy) return undefined;
    const outcome = decideTakeover(takeoverFacts(this.#factSources(), host.replica));
    if (outcome === 'wait' || mutant(this.#context.init, 'nobody-goes-on')) return undefined;
    const yields = outcome === 'yield';
    return { yields, awaited: host.possibleLeaders, perform: () => host.takeOver(yields) };
  }

  #endCutOff(): void {
    this.#cutOffMember = '';
    this.#parts().cutOff.end();
  }

  #factSources(): FactSources {
    const { host, beacons, forks } = this.#parts();
    return {
      context: this.#context,
      host,
      beacons,
      cell: this.cell,
      hasSeenLeader: this.#hasSeenLeader,
      hasLostVoter: forks.hasLostVoter,
      hasEmptyVoter: forks.hasEmptyVoter,
    };
  }

  /** Returns how long this node has been running without contact with a leader. */
  #silentMs(now: number): number {
    return now - Math.max(this.#leaderSeenAt, this.#awakeSince);
  }

  /** Predicts the takeover that follows if the `offline` nodes stay unreachable, if there is one. */
  comingTakeover(offline: readonly NodeId[]): { inMs: number; yields: boolean } | undefined {
    const { replica, isMember, upgradeGate } = this.#parts().host;
    const { init, timing, keyWait } = this.#context;
    if (keyWait.isWaiting || upgradeGate.forbidsTakeover) return undefined;
    if (init.takeover === 'never' || replica === undefined || !isMember) return undefined;
    const { voters } = replica.config;
    const lost = voters.filter((voter) => offline.includes(nodeOfMember(voter)));
    if (2 * lost.length < voters.length) return undefined;
    const { holdsLease, lease } = this.#parts().worker;
    const leaseMs = holdsLease ? lease.remainingMs : 0;
    const inMs = Math.max(leaseMs, timing.stalledMs - this.#silentMs(this.#context.now()));
    return { inMs, yields: this.wouldYield };
  }

  #seek(since: number, now: number): void {
    const { host, beacons } = this.#parts();
    this.#maybeJoin();
    if (this.cell !== '' || !this.#context.init.vote || host.busy || host.damaged !== undefined)
      return;
    const { seekMs, seekStepMs, stalledMs } = this.#context.timing;
    // Such a peer may belong to the cluster that this node is searching for.
    if (this.#context.incompatiblePeers.list().length > 0) return;
    // The search counts from the registry's first answer, so that beacons have time to arrive.
    if (this.#context.ports.isDiscovering?.() === true) return this.#becomeSeeking();
    // Wait longer if a beacon names a leaderless cell, which is probably holding an election, or if
    // this node worked for a cell before it restarted and has not found it yet.
    const searchMs = beacons.seesCell() || this.#knownCell.hadCell() ? stalledMs : seekMs;
    const wait = beacons.isLowestSeeker() ? searchMs : searchMs + seekStepMs;
    const searchedMs = wait === seekMs ? (this.#context.ports.transport.headStartMs?.() ?? 0) : 0;
    const headStartMs = Math.min(searchedMs, seekMs * HEAD_START_SHARE_MAX);
    const leftMs = Math.ceil(wait - headStartMs - (now - since));
    if (leftMs <= 0) host.found();
    else if (headStartMs > 0) {
      // A head start makes the search end between two ticks.
      this.#seekTimer?.cancel();
      this.#seekTimer = this.#context.after(leftMs, () => this.tick());
    }
  }

  /**
   * Switches to another visible cell if the current cell has no leader. A node that stores a log
   * switches only if the log has no runs, and then joins as a new member.
   */
  #maybeAbandon(cell: CellId, now: number): void {
    const { host, beacons } = this.#parts();
    const { electionMs, sessionTtlMs } = this.#context.timing;
    const replica = host.replica;
    const leaderless = now - this.#leaderSeenAt > 3 * electionMs + sessionTtlMs / 2;
    const other = leaderless ? (beacons.successorOf(cell) ?? beacons.bestCell(cell)) : undefined;
    if (other === undefined || host.holdsRuns || host.busy || beacons.leaderOf(cell) !== undefined)
      return this.#endPhase('abandoning');
    this.#becomeAbandoning(cell, now);
    const waitMs = replica === undefined ? electionMs : ABANDON_AFTER_MS;
    if (this.#phase.name !== 'abandoning' || now - this.#phase.since < waitMs) return;
    this.#context.note(
      'debug',
      'cell-abandoned',
      `cell ${cell.slice(0, 8)} has no leader; switching to cell ${other.id.slice(0, 8)}`,
    );
    // The other cell took over from this one, so keep the running executions and report them to the
    // new cell.
    if (replica === undefined && other.former?.some(({ id }) => id === cell) === true) {
      this.tookOver(other.id, cell);
      if ((other.generation ?? 0) === this.#generation) this.#yieldedTo = cell;
      this.#hintedBy(other);
    } else this.#switchCell(other.id);
  }
}
