/**
 * The part of a node that runs modules. It maintains a session with the leader, accepts claims,
 * runs them and resends each result until the leader confirms it. It does not use the log, so it
 * works the same way on nodes without one.
 */
import { blobsOfResult } from '../../core/cell/state/files/execution-log.ts';
import type { CellId, MemberId, NodeId, SessionId } from '../../core/lib/ids.ts';
import type { Capabilities, RunningClaim } from '../../core/cell/spec/types.ts';
import type { CarriedClaim, PlacedClaim } from '../../core/cell/rules/partitions/carried-claims.ts';
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import type { LeaderHint, LinkReport, Shortage, WorkMessage } from '../../protocol/messages.ts';
import { clockDiffers, CLOCKS_AGREE_MS, isMajority } from '../leader/sessions/clock-poll.ts';
import type { NodeContext } from '../context.ts';
import type { InputGate } from './input-gate.ts';
import { Deliveries, type DeliveriesHooks } from './deliveries.ts';
import { Executions, type ExecutionsHooks } from './executions.ts';
import type { Assigned } from './running.ts';
import { FirstClaims } from './first-claims.ts';
import { LeaderLog } from './leader-log.ts';
import { ReceivedNeeds } from './received-needs.ts';
import { WorkerLease, type LeaseHooks } from '../fencing/worker-lease.ts';
import { VoterPoll, type VoterPollHooks } from '../fencing/voter-poll.ts';
import { ToolWatch } from './tool-watch.ts';
import type { ElasticReport } from '../../records/automation/elastic.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { WantedTool } from '../../core/lib/wanted-tool.ts';

/** The maximum number of its own addresses that a node reports to the leader. */
const ADDRESSES_MAX = 16;
/**
 * The number of recent keepalives whose send time is remembered. A reply renews the lease from the
 * send time of its keepalive.
 */
const KEEPALIVES_REMEMBERED_MAX = 64;

type Session =
  | { readonly state: 'none' }
  | {
      readonly state: 'opening';
      readonly id: number;
      readonly since: number;
      readonly target: NodeId;
    }
  | { readonly state: 'open'; readonly id: SessionId };

export interface WorkerHooks
  extends
    Omit<DeliveriesHooks, 'send' | 'waits' | 'isCongested'>,
    ExecutionsHooks,
    LeaseHooks,
    Pick<VoterPollHooks, 'members'> {
  readonly inputs: ExecutionsHooks['inputs'] & Pick<InputGate, 'fenced' | 'fetching'>;
  receiveBytesPerSecond(): number;
  link?(): LinkReport | undefined;
  /** Returns how many blobs this node has evicted, deleted or found corrupt since it started. */
  lostBlobs(): number;
  elastic?(): ElasticReport | undefined;
  /** Returns the quota for blobs, or Infinity if it is not known. */
  quotaBytes?(): number;
  /** The most space that blobs could have used lately, or 0 if it is unknown. */
  capacityBytes?(): number;
  shortage?(): Shortage | undefined;
  /** Called with another node's hint about the current leader. */
  hinted(hint: LeaderHint): void;
  /** Called with the leader's reply to a keepalive. */
  answered(answer: Extract<WorkMessage, { type: 'keepaliveReply' }>): void;
  /**
   * Translates the claims from this node's previous cell to the current cell's run numbers. `done`
   * receives the claims that may continue.
   */
  place(claims: readonly CarriedClaim[], done: (placed: readonly PlacedClaim[]) => void): void;
  /** Called with the error code when the leader rejects a session. */
  refused(code: string, leader: NodeId): void;
}

/**
 * The initial delay before contacting a new leader again; it doubles each time. A new leader needs
 * a round trip and a sync before it can reply.
 */
const GREET_AGAIN_MS = 10;

export class Worker {
  readonly #context: NodeContext;
  readonly #hooks: WorkerHooks;
  readonly lease: WorkerLease;
  readonly #poll: VoterPoll;
  readonly results: Deliveries;
  readonly #needs = new ReceivedNeeds();
  readonly #executions: Executions;
  readonly #firstClaims: FirstClaims;
  #cell: CellId | '' = '';
  #leader: NodeId | '' = '';
  readonly #leaderLog: LeaderLog;
  #leaderAnswered = false;
  /** The cell of all sessions so far. It is undefined before the first, and '' if they differ. */
  #onlyCell: CellId | '' | undefined;
  #session: Session = { state: 'none' };
  /**
   * Whether this stopping node replaces a lost session. The leader hands over the files only of
   * nodes that have one.
   */
  isHandingOver = false;
  /** The member ID that the session was opened with; '' if the node stores no log. */
  #member: MemberId | '' = '';
  /** The capabilities that the session was opened with. */
  #told: Capabilities | undefined;
  readonly #tools: ToolWatch;
  #refusedAt = -Infinity;
  #requestId: number;
  #sequence = 0;
  /** When, and to which node, each recent keepalive was sent. */
  readonly #sent = new Map<number, { readonly at: number; readonly to: NodeId }>();
  #load = 0;
  /**
   * The cell that has been asked to translate the claims from this node's previous cell; '' if no
   * request is pending.
   */
  #askedCell: CellId | '' = '';

  constructor(context: NodeContext, hooks: WorkerHooks) {
    this.#context = context;
    this.#leaderLog = new LeaderLog(context);
    this.#hooks = hooks;
    this.lease = new WorkerLease(context, hooks);
    this.#poll = new VoterPoll(context, this.lease, {
      cell: () => this.#cell,
      members: () => hooks.members(),
      runsExclusive: () => this.#executions.runsExclusive,
      checkSuspended: () => hooks.checkSuspended(),
    });
    this.#firstClaims = new FirstClaims(context);
    this.#requestId = context.firstId();
    this.#tools = new ToolWatch(context, () => this.capabilitiesChanged());
    const send: DeliveriesHooks['send'] = (message) => {
      if (this.#cell === '' || this.#leader === '') return;
      context.sendWork(this.#leader, { ...message, cell: this.#cell });
      if (message.type === 'results') this.#executions.queue.resultsSent(message.items);
    };
    this.results = new Deliveries(context, {
      requests: hooks.requests,
      others: () => hooks.others(),
      rateTo: hooks.rateTo,
      waits: () => this.#keepalive(),
      send,
      isCongested: () => this.#leader !== '' && context.paced.isCongested(this.#leader),
    });
    this.#executions = new Executions({
      context,
      hooks,
      results: this.results,
      lease: this.lease,
      startedExclusive: () => this.#poll.watch(),
      sessionId: () => this.sessionId,
      decline: (claims, needSpec) => this.#decline(claims, needSpec),
      reportStarts: (starts) => {
        if (this.#cell !== '' && this.#leader !== '')
          context.sendWork(this.#leader, { type: 'started', cell: this.#cell, starts });
      },
      voidSession: () => {
        this.#session = { state: 'none' };
      },
      changed: () => this.#keepalive(),
      doubtEngine: () => this.#tools.expire(),
    });
    let hasSkipped = false;
    context.every(
      () => context.timing.keepaliveMs,
      () => {
        const isRarer = context.idle.isIdle && context.idleKeepaliveMs > context.timing.keepaliveMs;
        hasSkipped = isRarer && !hasSkipped;
        if (!hasSkipped) this.#keepalive();
      },
    );
  }

  get sessionId(): SessionId {
    return this.#session.state === 'open' ? this.#session.id : 0;
  }

  /** Whether no other cell can have recorded results of this process. */
  hasWorkedOnlyFor(cell: CellId | ''): boolean {
    return cell !== '' && cell === this.#onlyCell;
  }

  get slotsUsed(): number {
    return this.#executions.slotsUsed;
  }

  /** The positions of the GPUs in use. */
  get gpusUsed(): number[] {
    return this.#executions.gpus.used;
  }

  get idle(): boolean {
    return this.#executions.idle;
  }

  /** Whether this node runs exclusive modules for which its cell is still waiting. */
  get holdsLease(): boolean {
    const isIgnored = mutant(this.#context.init, 'lease-outlives-cell');
    return this.lease.isValid && this.#executions.runsExclusive && !isIgnored;
  }

  get claimsReceived(): number {
    return this.#executions.claimsReceived;
  }

  get graceMs(): number {
    return this.#executions.graceMs;
  }

  /** Yields the artifacts and logs of local executions whose results are not recorded yet. */
  *unrecorded(): Generator<BlobRef> {
    for (const { outcome } of this.#executions.unrecorded()) yield* blobsOfResult(outcome);
  }

  /** Kills the executions that are being requeued, without waiting for their grace period. */
  kill(): void {
    this.#executions.kill();
  }

  setLoad(load: number): void {
    this.#load = load;
  }

  /**
   * Kills the exclusive modules, because this node leaves a cell that may still be alive. That cell
   * will start them again, and does not see the renewals of another one.
   */
  endLease(): void {
    if (!this.holdsLease) return;
    this.lease.end();
    this.#executions.fence();
  }

  /** Switches to the cell's new ID after a takeover. Running executions continue. */
  renamed(cell: CellId): void {
    this.#executions.forgetSpecs();
    this.#executions.declineDelivered();
    this.#cell = cell;
    this.#leader = '';
    this.#session = { state: 'none' };
  }

  /**
   * Updates the cell and the leader. A new cell needs a new session; a new leader continues the
   * existing one.
   */
  follow(cell: CellId | '', leader: NodeId | ''): void {
    if (cell !== this.#cell) {
      this.#forgetCell();
      this.#cell = cell;
    }
    this.lease.review();
    const changed = leader !== this.#leader;
    this.#leader = leader;
    if (cell === '' || leader === '') return;
    // If this node's Raft member ID has changed, open a new session to report it. The claims move
    // to the new session.
    const member = this.#hooks.member();
    if (this.#session.state === 'open' && member !== undefined && member !== this.#member)
      this.#session = { state: 'none' };
    if (!changed) {
      // Retry a rejected session after a short delay. The leader may have been elected but not yet
      // ready.
      if (
        this.#session.state === 'none' &&
        this.#context.now() - this.#refusedAt >= this.#context.timing.heartbeatMs
      )
        this.#open();
      return;
    }
    if (this.#session.state === 'opening') this.#session = { state: 'none' };
    this.#leaderAnswered = false;
    this.#greet(leader, GREET_AGAIN_MS);
    this.results.resend();
  }

  /**
   * Sends keepalives at short intervals until a new leader replies, which it does only once its
   * first entry is committed.
   */
  #greet(leader: NodeId, againMs: number): void {
    this.#keepalive();
    if (againMs >= this.#context.timing.keepaliveMs) return;
    this.#context.after(againMs, () => {
      if (this.#leader === leader && !this.#leaderAnswered) this.#greet(leader, 2 * againMs);
    });
  }

  /**
   * Resends the keepalive and the results after reconnecting to the leader, since they may have
   * been lost. Waiting for the next regular keepalive could let the lease expire, which would kill
   * an exclusive module that may have run for hours.
   */
  peerUp(peer: NodeId): void {
    if (peer !== this.#leader) return;
    this.#firstClaims.interrupted();
    // A request for a session may have been lost too, so do not wait for its reply.
    if (this.#session.state === 'opening') this.#session = { state: 'none' };
    this.#keepalive();
    this.results.resend();
  }

  /** Called when the local replica has applied entries. */
  replicaAdvanced(): void {
    this.#executions.replicaAdvanced();
  }

  /** Reports a change in this node's capacity to the leader. */
  offer(): void {
    if (this.#session.state === 'open') this.#keepalive();
  }

  /** Ends a back-off that a lack of disk space has caused. */
  spaceFreed(): void {
    this.#executions.spaceFreed();
    this.offer();
  }

  /** Requeues the execution that uses the most disk space, to make space for the Raft log. */
  endLargest(): void {
    this.#executions.endLargest();
  }

  /**
   * Stops accepting work.
   * @param now Whether to requeue the running executions too.
   */
  drain(now: boolean): void {
    this.#executions.drain(now);
    this.#keepalive();
  }

  /** Handles a suspend of the host. It kills the exclusive modules if their lease has ended. */
  suspended(sleptMs: number): void {
    this.lease.slept(sleptMs);
    this.#firstClaims.interrupted();
    if (!this.lease.isValid) this.#executions.fence();
    // Ignore replies to requests sent before the suspend, because the claims may have been
    // reassigned since. Start nothing until a new session is open.
    this.#poll.clear();
    this.#sent.clear();
    if (!this.#executions.stopping) this.#session = { state: 'none' };
    this.#keepalive();
  }

  receive(from: NodeId, message: WorkMessage): void {
    switch (message.type) {
      case 'sessionReply':
        this.#sessionReply(from, message);
        return;
      case 'keepaliveReply':
        this.#keepaliveReply(from, message);
        return;
      case 'voterReport':
        return this.#poll.receive(from, message);
      case 'runSpec':
        if (message.cell === this.#cell) this.#executions.specCame(message);
        return;
      case 'assign':
        // Ignore claims for an earlier session. They were either reassigned or will be resent in
        // this one.
        if (
          message.cell !== this.#cell ||
          this.#session.state !== 'open' ||
          message.session !== this.#session.id
        )
          return;
        this.#executions.assigned(
          this.#needs.complete(message.items).map((item) => this.#watched(item)),
          message.ahead,
          message.largestGpus,
        );
        return;
      case 'recall':
        if (message.cell === this.#cell) this.#executions.recall(message.claims);
        return;
      case 'stop':
        if (message.cell === this.#cell)
          this.#executions.stopAll(message.fences, message.reason === 'timeout');
        return;
      case 'resultsReply':
        if (from !== this.#context.self) this.#hooks.hinted(message.hint);
        // After a takeover, the new cell needs the result whatever the old one has made of it.
        if (message.hint.cell !== this.#cell) return;
        this.results.answered(message, (fence) => this.#executions.recorded(fence));
        return;
      default:
        this.#context.note(
          'warn',
          'message-dropped',
          `dropped a ${message.type} message from ${this.#context.nameOf(from)}, because a worker does not handle that type`,
          { from },
        );
    }
  }

  /** Lets the execution of a first claim check later that it is still the first. */
  #watched(item: Assigned): Assigned {
    if (item.isFirstExecution !== true) return item;
    const [cell, leader] = [this.#cell, this.#leader];
    const isConfirmed = this.#firstClaims.watch(item.run);
    const isStillFirst = (): boolean => {
      this.#hooks.checkSuspended();
      if (leader === '' || leader !== this.#leader || cell !== this.#cell) return false;
      return this.#context.isConnected(leader) && isConfirmed();
    };
    return { ...item, isStillFirst };
  }

  // ── Session ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Sends the node's new capabilities to the leader at once. */
  capabilitiesChanged(): void {
    this.#executions.toolsChanged();
    this.#keepalive();
  }

  /** See `ToolWatch.anticipate`. */
  anticipateTools(searched: readonly WantedTool[]): void {
    this.#tools.anticipate(searched);
  }

  #keepalive(): void {
    if (this.#context.stopped || this.#cell === '' || this.#leader === '') return;
    // The leader schedules by the capabilities that the session was opened with. If they change, a
    // new session replaces it and keeps the claims.
    const isOutdated = this.#told !== this.#context.capabilities;
    if (this.#session.state === 'open' && isOutdated && !this.#executions.stopping)
      this.#session = { state: 'none' };
    if (this.#session.state !== 'open') {
      this.#open();
      return;
    }
    const now = this.#context.now();
    this.#sequence += 1;
    this.#sent.set(this.#sequence, { at: now, to: this.#leader });
    if (this.#sent.size > KEEPALIVES_REMEMBERED_MAX)
      this.#sent.delete(this.#sequence - KEEPALIVES_REMEMBERED_MAX);
    this.#executions.queue.returnIfStalled();
    this.#executions.queue.report();
    const running = this.#executions.claims();
    const queued = this.#executions.queued();
    const exited = this.#executions.exited();
    const slots = this.#executions.slotsOffered(now);
    const cell = this.#cell;
    const lostBlobs = this.#hooks.lostBlobs();
    const elastic = this.#hooks.elastic?.();
    const link = this.#hooks.link?.();
    const quotaBytes = this.#hooks.quotaBytes?.() ?? Infinity;
    const capacityBytes = Math.floor(this.#hooks.capacityBytes?.() ?? 0);
    const shortage = this.#hooks.shortage?.();
    this.#executions.askForSpecs();
    this.#context.sendWork(this.#leader, {
      type: 'keepalive',
      cell,
      session: this.#session.id,
      sequence: this.#sequence,
      slots,
      load: this.#load,
      receiveBytesPerSecond: this.#hooks.receiveBytesPerSecond(),
      running,
      awaitingCopies: this.results.awaitingCopies(),
      fetching: this.#hooks.inputs.fetching(),
      wall: Math.max(0, Math.round(this.#context.ports.clock.wall())),
      ...(lostBlobs > 0 && { lostBlobs }),
      ...(this.#context.capabilities.gpuDevices && { gpuHolders: this.#executions.gpuHolders() }),
      ...(elastic && { elastic }),
      ...(queued.length > 0 && { queued }),
      ...(link && { link }),
      ...(exited.length > 0 && { exited }),
      ...(Number.isSafeInteger(quotaBytes) && { quotaBytes }),
      ...(capacityBytes > 0 && capacityBytes < quotaBytes && { capacityBytes }),
      ...(shortage && { shortage }),
    });
  }

  #open(): void {
    const now = this.#context.now();
    const member = this.#hooks.member();
    if (
      this.#cell === '' ||
      this.#leader === '' ||
      (this.#executions.stopping && !this.isHandingOver) ||
      member === undefined ||
      // The request must say which claims have started.
      this.#executions.awaitsStreams() ||
      this.#isUnpacking()
    )
      return;
    if (
      this.#session.state === 'opening' &&
      this.#session.target === this.#leader &&
      now - this.#session.since < this.#context.timing.electionMs
    )
      return;
    this.#member = member;
    // The leader may now reassign the claims that have not started.
    this.#executions.forgetWaiting();
    const id = ++this.#requestId;
    this.#session = { state: 'opening', id, since: now, target: this.#leader };
    const { name, version } = this.#context.init;
    const { capabilities } = this.#context;
    this.#told = capabilities;
    this.#context.sendWork(this.#leader, {
      type: 'sessionOpen',
      id,
      cell: this.#cell,
      member,
      bootId: this.#bootId,
      name,
      version,
      capabilities,
      addresses: this.#context.ports.transport.addresses().slice(0, ADDRESSES_MAX),
      running: this.#executions.claims(),
    });
  }

  /**
   * Returns whether claims from this node's previous cell are still being translated to the current
   * cell, and starts the translation if necessary. Opening a session must wait for it, because the
   * request has to list all executions.
   */
  #isUnpacking(): boolean {
    const claims = this.#executions.carried();
    const cell = this.#cell;
    if (claims.length === 0) return false;
    if (this.#askedCell === cell) return true;
    this.#askedCell = cell;
    this.#hooks.place(claims, (placed) => {
      if (this.#askedCell !== cell) return;
      this.#askedCell = '';
      this.#executions.unpack(placed);
      this.#open();
    });
    return true;
  }

  get #bootId(): string {
    const { bootId } = this.#context;
    const { supervisorsLost } = this.#executions;
    return supervisorsLost === 0 ? bootId : `${bootId}.${supervisorsLost}`;
  }

  #sessionReply(from: NodeId, message: Extract<WorkMessage, { type: 'sessionReply' }>): void {
    if (
      this.#session.state !== 'opening' ||
      message.id !== this.#session.id ||
      from !== this.#session.target
    )
      return;
    const { since } = this.#session;
    this.#compareVersions(message);
    if (message.session === 0) {
      this.#session = { state: 'none' };
      this.#refusedAt = this.#context.now();
      if (message.error !== '') this.#hooks.refused(message.error, from);
      this.#hooks.hinted(message.hint);
      return;
    }
    this.#context.note(
      from === this.#context.self ? 'debug' : 'info',
      'session-opened',
      `connected to the leader, ${this.#context.nameOf(from)}`,
      { session: message.session },
    );
    this.#session = { state: 'open', id: message.session };
    this.#onlyCell ??= this.#cell;
    if (this.#onlyCell !== this.#cell) this.#onlyCell = '';
    this.#firstClaims.sessionOpened(since);
    this.#acked(since, message.fenceMs);
    this.#keepalive();
    this.results.resend();
  }

  /**
   * Reports a node condition if this node's version is too old to store the cell's log. A member
   * must be able to decode every log entry.
   */
  #compareVersions({ level, version }: Extract<WorkMessage, { type: 'sessionReply' }>): void {
    const { troubles, init, level: own } = this.#context;
    if (level <= own) troubles.clear('version-too-old');
    else
      troubles.report(
        'version-too-old',
        `this node runs Skein ${init.version}, which is too old to store the cluster's log, so it only runs modules. Upgrade it to Skein ${version}`,
      );
  }

  #keepaliveReply(from: NodeId, message: Extract<WorkMessage, { type: 'keepaliveReply' }>): void {
    if (
      this.#session.state !== 'open' ||
      message.session !== this.#session.id ||
      message.cell !== this.#cell
    )
      return;
    const sent = this.#sent.get(message.sequence);
    if (sent === undefined || sent.to !== from) return;
    // A new leader may have received earlier results before it could accept them. Resend them now,
    // because their modules hold slots and block dependents.
    if (!this.#leaderAnswered) this.results.resend();
    this.#leaderAnswered = true;
    this.#leaderLog.answered(from);
    this.#hooks.answered(message);
    if (!message.known) {
      this.#session = { state: 'none' };
      this.#open();
      return;
    }
    this.#firstClaims.renew(sent.at, message.disturbedAt);
    this.#acked(sent.at, message.fenceMs);
    this.#executions.stopAll(message.stop, false);
    this.#compareClocks(message);
    this.#tools.want(message.tools);
  }

  /**
   * Reports a node condition while this node's clock differs from the time that most nodes agree
   * on.
   */
  #compareClocks({
    wall,
    agreeing,
    asked,
  }: Extract<WorkMessage, { type: 'keepaliveReply' }>): void {
    const own = this.#context.ports.clock.wall();
    const { troubles } = this.#context;
    const aheadMs = wall - own;
    if (isMajority({ aheadMs, agreeing, asked })) this.#context.majorityAheadMs = aheadMs;
    if (wall > 0 && Math.abs(own - wall) > 2 * CLOCKS_AGREE_MS)
      troubles.report('clock-differs', clockDiffers(own, wall, agreeing, asked));
    else troubles.clear('clock-differs');
  }

  #acked(sentAt: number, fenceMs: number | undefined): void {
    const hadEnded = !this.lease.isValid;
    this.lease.renew(this.#cell as CellId, sentAt, fenceMs);
    if (hadEnded) this.#hooks.inputs.fenced();
  }

  #forgetCell(): void {
    this.#executions.leaveCell();
    this.#askedCell = '';
    this.#session = { state: 'none' };
    this.#leader = '';
  }

  /**
   * Declines claims, so that the leader requeues them.
   * @param needSpec Whether to keep the claims and only request their runs' specifications.
   */
  #decline(claims: RunningClaim[], needSpec: boolean): void {
    if (this.#cell === '' || this.#leader === '') return;
    this.#context.sendWork(this.#leader, {
      type: 'decline',
      cell: this.#cell,
      session: this.sessionId,
      claims,
      needSpec,
    });
  }
}
