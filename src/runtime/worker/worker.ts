/**
 * The part of a node that executes modules. It keeps a session with the leader, takes claims,
 * executes them, and sends each result until the leader says that it is recorded. It does not need
 * the log, so a node without one works the same way.
 */
import type { CellId, MemberId, NodeId, SessionId } from '../../core/lib/ids.ts';
import type { Capabilities, RunningClaim } from '../../core/cell/spec/types.ts';
import type { CarriedClaim, PlacedClaim } from '../../core/cell/rules/carried-claims.ts';
import { blobsOfOutcome, type BlobRef } from '../../core/cell/spec/files.ts';
import type { LeaderHint, WorkMessage } from '../../protocol/messages.ts';
import { clockDiffers, CLOCKS_AGREE_MS } from '../leader/clock-poll.ts';
import type { NodeContext } from '../context.ts';
import type { InputGate } from './input-gate.ts';
import { Deliveries, type DeliveriesHooks } from './deliveries.ts';
import { Executions, type ExecutionsHooks } from './executions.ts';
import { LeaderWord } from './leader-word.ts';
import { ToolWatch } from './tool-watch.ts';

/** Most of its own addresses that a node tells the leader. */
const ADDRESSES_MAX = 16;
/** Unanswered keepalives that are remembered, to tell when an answer's question was sent. */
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
  extends Omit<DeliveriesHooks, 'send' | 'waits' | 'isCongested'>, ExecutionsHooks {
  readonly inputs: Pick<InputGate, 'start' | 'cancel' | 'fenced' | 'fetching'>;
  receiveBytesPerSecond(): number;
  /** How many blobs this node has evicted, deleted or found damaged since it started. */
  lostBlobs(): number;
  /** Takes in where the leader is, as another node says. */
  hinted(hint: LeaderHint): void;
  /** The leader answered a keepalive. */
  answered(answer: Extract<WorkMessage, { type: 'keepaliveReply' }>): void;
  /** Member id to open the session with, '' for a node that stores no log, undefined while that is not settled. */
  member(): MemberId | '' | undefined;
  /** Calls `suspended` if this process has slept and nobody has noticed yet. */
  checkSuspended(): void;
  /** Asks the cell what claims of another one are called here; `done` gets those that may go on. */
  place(claims: readonly CarriedClaim[], done: (placed: readonly PlacedClaim[]) => void): void;
  /** Told why the leader refused a session: an error code. */
  refused(code: string): void;
}

/**
 * First wait before a leader that has not answered is greeted again; each later wait is twice as
 * long. A new leader needs a round trip and a sync before it can answer.
 */
const GREET_AGAIN_MS = 10;

export class Worker {
  readonly #context: NodeContext;
  readonly #hooks: WorkerHooks;
  readonly #word: LeaderWord;
  readonly results: Deliveries;
  readonly #executions: Executions;
  #cell: CellId | '' = '';
  #leader: NodeId | '' = '';
  #leaderAnswered = false;
  #session: Session = { state: 'none' };
  /** The member that the session was opened for: the disk with the log, '' for none. */
  #member: MemberId | '' = '';
  /** The capabilities that the session was opened with. */
  #told: Capabilities | undefined;
  readonly #tools: ToolWatch;
  #refusedAt = -Infinity;
  #requestId: number;
  #sequence = 0;
  /** When each unanswered keepalive was sent, and to whom. */
  readonly #sent = new Map<number, { readonly at: number; readonly to: NodeId }>();
  #load = 0;
  /** The cell that is being asked about what this node has brought along. */
  #askedCell: CellId | '' = '';

  constructor(context: NodeContext, hooks: WorkerHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#word = new LeaderWord(context, () => hooks.checkSuspended());
    this.#requestId = context.firstId();
    this.#tools = new ToolWatch(context, () => this.#keepalive());
    const send: DeliveriesHooks['send'] = (message) =>
      void (
        this.#cell !== '' &&
        this.#leader !== '' &&
        context.sendWork(this.#leader, { ...message, cell: this.#cell })
      );
    this.results = new Deliveries(context, {
      requests: hooks.requests,
      others: () => hooks.others(),
      waits: () => this.#keepalive(),
      send,
      isCongested: () => this.#leader !== '' && context.paced.isCongested(this.#leader),
    });
    this.#executions = new Executions({
      context,
      hooks,
      results: this.results,
      word: this.#word,
      sessionId: () => this.sessionId,
      decline: (claims, needSpec) => this.#decline(claims, needSpec),
      voidSession: () => {
        this.#session = { state: 'none' };
      },
      changed: () => this.#keepalive(),
    });
    context.every(
      () => context.timing.keepaliveMs,
      () => this.#keepalive(),
    );
  }

  get sessionId(): SessionId {
    return this.#session.state === 'open' ? this.#session.id : 0;
  }

  get slotsUsed(): number {
    return this.#executions.slotsUsed;
  }

  get idle(): boolean {
    return this.#executions.idle;
  }

  get graceMs(): number {
    return this.#executions.graceMs;
  }

  /** Blobs that the log does not know yet: files and logs of what was executed here. */
  *unrecorded(): Generator<BlobRef> {
    for (const { outcome } of this.#executions.unrecorded()) {
      yield* blobsOfOutcome(outcome);
      if (outcome.log !== undefined) yield { cid: outcome.log.cid, tree: false };
    }
  }

  /** Ends at once what was handed back. */
  kill(): void {
    this.#executions.kill();
  }

  setLoad(load: number): void {
    this.#load = load;
  }

  /** The cell goes on under another name: what is executed for it goes on, too. */
  renamed(cell: CellId): void {
    this.#cell = cell;
    this.#leader = '';
    this.#session = { state: 'none' };
  }

  /**
   * Called whenever the cell or the leader changes. Another cell needs another session; another
   * leader goes on with the same one.
   */
  follow(cell: CellId | '', leader: NodeId | ''): void {
    if (cell !== this.#cell) {
      this.#forgetCell();
      this.#cell = cell;
    }
    const changed = leader !== this.#leader;
    this.#leader = leader;
    if (cell === '' || leader === '') return;
    // This disk became another member, or none. The leader must hear of it, and the claims move to
    // the new session.
    const member = this.#hooks.member();
    if (this.#session.state === 'open' && member !== undefined && member !== this.#member)
      this.#session = { state: 'none' };
    if (!changed) {
      // The leader refused a session before, perhaps because it had been elected and had not begun.
      // It is asked again, but not at once.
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
   * Sends keepalives at short intervals until a new leader answers. It takes none before the first
   * entry of its term is committed.
   */
  #greet(leader: NodeId, againMs: number): void {
    this.#keepalive();
    if (againMs >= this.#context.timing.keepaliveMs) return;
    this.#context.after(againMs, () => {
      if (this.#leader === leader && !this.#leaderAnswered) this.#greet(leader, 2 * againMs);
    });
  }

  /**
   * Repeats what a lost connection may have swallowed, now that there is a connection again. The
   * next regular keepalive may come too late: a short network failure must not end an exclusive
   * module that ran for hours.
   */
  peerUp(peer: NodeId): void {
    if (peer !== this.#leader) return;
    this.#keepalive();
    this.results.resend();
  }

  /** Tells the leader that the capabilities of this node have changed. */
  offer(): void {
    if (this.#session.state === 'open') this.#keepalive();
  }

  /** Hands back the execution that has most on the disk, since there is no room for the log. */
  endLargest(): void {
    this.#executions.endLargest();
  }

  /** Takes no more work. @param now also hands back what runs. */
  drain(now: boolean): void {
    this.#executions.drain(now);
    this.#keepalive();
  }

  /**
   * Gives up everything that was promised for a time, since the monotonic clock stood still or the
   * event loop was blocked.
   */
  suspended(): void {
    this.#executions.fence();
    // Answers to earlier questions are worth nothing now, and claims may have been given to others.
    // So nothing begins until a new session is open.
    this.#word.voidAll();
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
      case 'runSpec':
        if (message.cell === this.#cell) this.#executions.specCame(message);
        return;
      case 'assign':
        // Claims of an earlier session were given to others, or the leader sends them again in this
        // one.
        if (
          message.cell !== this.#cell ||
          this.#session.state !== 'open' ||
          message.session !== this.#session.id
        )
          return;
        for (const item of message.items) this.#executions.assigned(item);
        return;
      case 'stop':
        if (message.cell === this.#cell)
          this.#executions.stopAll(message.fences, message.reason === 'timeout');
        return;
      case 'resultsReply':
        this.#hooks.hinted(message.hint);
        this.results.answered(message, (fence) => this.#executions.recorded(fence));
        return;
      default:
        this.#context.note(
          'warn',
          'message-dropped',
          `a ${message.type} message from ${from} is not for a worker`,
          { from },
        );
    }
  }

  // ── Session ────────────────────────────────────────────────────────────────────────────────────────────────────

  #keepalive(): void {
    if (this.#context.stopped || this.#cell === '' || this.#leader === '') return;
    // The leader places modules by the capabilities that the session was opened with. When they
    // have changed, a new session replaces the old one and keeps the claims.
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
    const running = this.#executions.claims();
    const slots = this.#executions.slotsOffered(now);
    const cell = this.#cell;
    const lostBlobs = this.#hooks.lostBlobs();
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
    });
  }

  #open(): void {
    const now = this.#context.now();
    const member = this.#hooks.member();
    if (
      this.#cell === '' ||
      this.#leader === '' ||
      this.#executions.stopping ||
      member === undefined ||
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
    // Claims that wait for a specification have not begun, and the leader may give them to any node
    // after this.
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

  /** A session names all that this node executes, so what it has brought from another cell has to be placed first. */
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
      if (message.error !== '') this.#hooks.refused(message.error);
      this.#hooks.hinted(message.hint);
      return;
    }
    this.#context.note(
      'info',
      'session-opened',
      `session ${message.session} with ${this.#leader}`,
      { session: message.session },
    );
    this.#session = { state: 'open', id: message.session };
    this.#acked(since);
    this.#keepalive();
    this.results.resend();
  }

  /**
   * Reports that this version is too old to store the log of the cell: a member has to understand
   * everything in it.
   */
  #compareVersions({ level, version }: Extract<WorkMessage, { type: 'sessionReply' }>): void {
    const { troubles, init, level: own } = this.#context;
    if (level <= own) troubles.clear('version-too-old');
    else
      troubles.report(
        'version-too-old',
        `this node, Skein ${init.version}, executes modules only: it is too old to keep a copy of the log. Install Skein ${version} here`,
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
    // A new leader may have got earlier results too early to take them. They are sent again, since
    // their modules hold slots and others wait for them.
    if (!this.#leaderAnswered) this.results.resend();
    this.#leaderAnswered = true;
    this.#hooks.answered(message);
    if (!message.known) {
      this.#session = { state: 'none' };
      this.#open();
      return;
    }
    this.#acked(sent.at);
    this.#executions.stopAll(message.stop, false);
    this.#compareClocks(message);
    this.#tools.want(message.tools);
  }

  /** Reports a clock that differs from those of most nodes, for as long as it does. */
  #compareClocks({
    wall,
    agreeing,
    asked,
  }: Extract<WorkMessage, { type: 'keepaliveReply' }>): void {
    const own = this.#context.ports.clock.wall();
    const { troubles } = this.#context;
    if (wall > 0 && Math.abs(own - wall) > 2 * CLOCKS_AGREE_MS)
      troubles.report('clock-differs', clockDiffers(own, wall, agreeing, asked));
    else troubles.clear('clock-differs');
  }

  #acked(sentAt: number): void {
    if (this.#word.given(sentAt)) this.#hooks.inputs.fenced();
  }

  #forgetCell(): void {
    this.#executions.leaveCell();
    this.#askedCell = '';
    this.#session = { state: 'none' };
    this.#leader = '';
  }

  /** @param needSpec these claims are not handed back: the specification of their runs is missing here. */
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
