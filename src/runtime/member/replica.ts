/**
 * One member's replica of a cell. It drives the Raft core, persists the log and applies committed
 * entries to the reducer. It enforces the ordering rule that nothing is sent, counted or
 * acknowledged before the write it depends on is synced. Planning, sessions and clients use the
 * state through the hooks.
 */
import { assert } from '../../core/lib/assert.ts';
import type { CellId, LogIndex, MemberId, Term } from '../../core/lib/ids.ts';
import type { Applied, CellState } from '../../core/cell/cell.ts';
import type { CellEvent, Command } from '../../core/cell/spec/types.ts';
import { isRemoved, soleVoterOf } from '../../core/raft/config.ts';
import { SKIPPED_TERMS_MAX } from '../../core/raft/limits.ts';
import { recordTerm } from '../../core/cell/state/lineage/lineage.ts';
import { Raft } from '../../core/raft/raft.ts';
import type {
  Config,
  Entry,
  LinkState,
  RaftEffect,
  RaftInput,
  RaftMessage,
  Role,
  SnapshotMeta,
} from '../../core/raft/types.ts';
import type { Timer } from '../../ports/clock.ts';
import { isSkeinError, SkeinError, type ErrorCode } from '../../errors.ts';
import {
  commandType,
  decodeCommand,
  encodeCommand,
  partsOf,
  commandAtLevel,
} from '../../protocol/command-codec.ts';
import { ENTRY_DATA_BYTES_MAX } from '../../protocol/limits.ts';
import { AckGate } from './ack-gate.ts';
import { Applier, type BetweenEntriesTask } from './applier.ts';
import type { NodeContext } from '../context.ts';
import { CommitMark } from './commit-mark.ts';
import { LogClock } from './log-clock.ts';
import { RunAges } from './run-ages.ts';
import { PendingReads, type ReadDone } from './pending-reads.ts';
import { Proposals, type ProposalDone } from './proposals.ts';
import { readBackWhole, restoreSnapshot, SnapshotImage, type Restored } from './snapshot-image.ts';
import type { Bytes } from '../../core/lib/patched-bytes.ts';
import type { Snapshot } from '../storage/snapshot-file.ts';
import { SectionPreparer } from './section-preparer.ts';
import { SnapshotPace } from './snapshot-pace.ts';
import { establishesCell } from '../storage/inspect.ts';
import type { LogStore } from '../storage/log-store.ts';
import type { Recovered } from '../storage/recover.ts';
import { ParkedCheck } from './parked-check.ts';
import { withLookups } from '../../core/cell/lookups/lookups.ts';
import { isDivisible } from '../../core/cell/packs/parts.ts';
import type { VoterReport } from '../../core/raft/leader-poll.ts';
import { describeUnstorable } from '../../protocol/read-back.ts';
import { commandOfEntry } from '../../protocol/logged-command.ts';
import { runToCompletion, type Slice } from '../../core/lib/slice.ts';
import { writeEvidence, type Evidence } from '../../upgrade/replay/evidence-file.ts';
import { MissedEffects } from '../../upgrade/replay/missed-effects.ts';
import type { OldLog } from '../../upgrade/replay/old-log.ts';
import { OldReplica } from '../../upgrade/replay/old-replica.ts';
import { inTurns } from '../turns.ts';
import { hasDeadlines } from '../../core/cell/backlog/job-run.ts';
import type { Encoding } from './backlog-image.ts';
import { isBatch, withShift } from '../../core/cell/batches/commands.ts';
import { shiftOf } from '../../core/cell/state/lineage/run-numbers.ts';

export interface ReplicaHooks {
  send(to: MemberId, message: RaftMessage): void;
  applied(index: LogIndex, events: readonly CellEvent[]): void;
  /** Called when the state was replaced without any events, as by a leader's snapshot. */
  replaced(state: CellState): void;
  role(role: Role, term: Term, leader: MemberId | '', isSameLeader: boolean): void;
  /** Called when the log has got a new configuration, which is in effect at once. */
  configured(): void;
  redial(peer: MemberId): void;
  sendSnapshot(to: MemberId): void;
  alarm(member: MemberId, reason: string): void;
  /** Called when a leader's log lacks an entry that is committed here. */
  contradicted(leader: MemberId): void;
}

export interface ReplicaInit {
  readonly context: NodeContext;
  readonly self: MemberId;
  readonly cell: CellId;
  readonly log: LogStore;
  readonly recovered: Recovered;
  /** The recovered snapshot, if the caller has restored it already. */
  readonly restored?: Restored | undefined;
  /** Whether this process has just created the log. */
  readonly isNewLog?: boolean;
  readonly hooks: ReplicaHooks;
}

export class Replica {
  /** Set by the leader. It returns true to hold a command back until it calls `proceed`. */
  delays: ((command: Command, proceed: () => void) => boolean) | undefined;
  readonly raft: Raft;
  readonly self: MemberId;
  readonly cell: CellId;
  /** Tracks how long finished runs have been retained. */
  readonly ages: RunAges;
  readonly commitMark: CommitMark;
  missedEffects: MissedEffects;
  readonly #context: NodeContext;
  readonly #log: LogStore;
  readonly #hooks: ReplicaHooks;
  readonly #gate: AckGate;
  readonly #image: SnapshotImage;
  readonly preparer: SectionPreparer;
  readonly #logClock: LogClock;
  readonly #parked = new ParkedCheck();
  readonly #applier: Applier;
  readonly #proposals: Proposals;
  readonly #reads = new PendingReads();
  /** Undefined once the log is known to have a level that today's reducer may apply. */
  #old: OldReplica | undefined;
  /** Whether the log found at startup has been synced to disk. */
  #ready = false;
  #timer: Timer | undefined;
  #timerAt = Infinity;
  #isSnapshotting = false;
  /** The shift of run numbers after the last batch that this member has proposed. */
  #proposedShift = 0;
  #isWritingEvidence = false;
  readonly #pace: SnapshotPace;
  #stopped = false;
  #installing = false;
  /**
   * A snapshot received from the leader and already on disk. It is set only while the Raft core
   * handles the `snapshotArrived` input.
   */
  #arrived:
    | {
        readonly meta: SnapshotMeta;
        readonly sections: readonly Uint8Array[];
        readonly restored: Restored;
      }
    | undefined;
  #lastRole: Role = 'follower';
  #lastLeader: MemberId | '' = '';
  /** The last term in which this process was the leader. */
  #ledTerm: Term | undefined;
  /** The term of the last no-op that was applied, or else of the first entry after the snapshot. */
  #shownTerm: Term = 0;
  #noopTerm: Term | undefined;
  /** The highest term on this member's disk. */
  #syncedTerm: Term;
  /** The last entry of the log at startup. */
  readonly #lastAtStartup: { readonly index: LogIndex; readonly term: Term };
  #caughtUp = false;
  #hasFollowed = false;

  constructor(init: ReplicaInit) {
    const { context, recovered } = init;
    this.#context = context;
    this.self = init.self;
    this.cell = init.cell;
    this.#log = init.log;
    this.#hooks = init.hooks;
    this.#proposals = context.init.proposals?.(init.cell) ?? new Proposals();
    const { heartbeatMs, electionMs, plannerLeaseMs } = context.timing;
    const { mutants, storage } = context.init;
    this.raft = new Raft({
      self: init.self,
      timing: { heartbeatMs, electionMs, plannerLeaseMs },
      random: () => context.ports.random.float(),
      now: context.now(),
      hard: recovered.hard,
      snapshot: recovered.snapshot?.meta ?? {
        index: 0,
        term: 0,
        config: { voters: [], outgoing: [], standbys: [], removed: [] },
      },
      entries: recovered.entries,
      skippedTermsMax: SKIPPED_TERMS_MAX,
      isNewLog: init.isNewLog === true,
      ...(storage?.tailEntriesMax === undefined ? {} : { tailEntriesMax: storage.tailEntriesMax }),
      ...(mutants === undefined ? {} : { mutants }),
    });
    this.#syncedTerm = recovered.hard.term;
    const { lastIndex } = this.raft;
    this.#lastAtStartup = { index: lastIndex, term: this.raft.termAt(lastIndex) ?? 0 };
    const sections = recovered.snapshot?.sections;
    const restored =
      init.restored ?? runToCompletion((slice) => restoreSnapshot(sections, mutants, slice));
    this.#old = OldReplica.of(context, this.raft, sections, restored);
    this.#applier = new Applier(context, restored.state, this.raft.snapshot.index, {
      entry: (index) => this.raft.entry(index)!,
      command: (entry) => this.#commandOf(entry),
      applyIfOld: (entry, slice) =>
        this.#old?.takes(entry) === true ? this.#applyOld(this.#old, entry, slice) : undefined,
      needsWholeCommands: () => context.init.probe !== undefined,
      applied: (entry, command, applied) => this.#applied(entry, command, applied),
      continued: () => this.#afterStep(),
      leads: () => this.leads,
    });
    this.missedEffects = MissedEffects.load(this.state, context.ports.disk);
    this.#image = new SnapshotImage();
    this.preparer = new SectionPreparer(context, this.#image, () =>
      this.#stopped || this.oldLevel !== undefined ? undefined : this.state,
    );
    this.#pace = new SnapshotPace(storage);
    this.#pace.taken(recovered.snapshot?.sections ?? []);
    this.#logClock = new LogClock(context.ports.clock);
    this.ages = new RunAges(context, this.cell, () => this.logNow);
    this.commitMark = new CommitMark(context, this.cell, this.raft);
    this.raft.step({ type: 'committedEarlier', now: context.now(), index: this.commitMark.index });
    this.#gate = new AckGate(this.raft, context.timing.electionMs);
  }

  /**
   * The state as of `appliedIndex`, which can trail the commit index while a large submission is
   * applied. While the log is old, this is a copy that may be several seconds behind.
   */
  get state(): CellState {
    return this.#applier.state;
  }

  get appliedIndex(): LogIndex {
    return this.#applier.index;
  }

  /**
   * Whether the state includes everything that was in the log at startup. Until then, the state may
   * be very stale. This also becomes true once an entry of a newer term is applied, because any old
   * entries that were overwritten had never been committed.
   */
  get caughtUp(): boolean {
    this.#caughtUp ||=
      this.appliedIndex >= this.#lastAtStartup.index ||
      (this.raft.termAt(this.appliedIndex) ?? 0) > this.#lastAtStartup.term;
    return this.#caughtUp;
  }

  /** Whether this process has followed another leader of the cell. */
  get hasFollowed(): boolean {
    return this.#hasFollowed;
  }

  /**
   * Whether this log ever accepted a run. Uncommitted entries count too, unless the cell has
   * closed.
   */
  get holdsRuns(): boolean {
    const { established, closedFor } = this.state;
    if (established || closedFor !== '') return established;
    const first = Math.max(this.state.appliedIndex + 1, this.raft.firstIndex);
    for (let index = first; index <= this.raft.lastIndex; index += 1)
      if (establishesCell(this.raft.entry(index)!)) return true;
    return false;
  }

  /**
   * The last entry that may have been acknowledged on the strength of this log. Later entries are
   * those that this node appended as the leader and could not commit.
   */
  get acknowledgeableIndex(): LogIndex {
    let index = this.raft.lastIndex;
    while (index > this.raft.commitIndex && this.raft.termAt(index) === this.#ledTerm) index -= 1;
    return index;
  }

  get config(): Config {
    return this.raft.config;
  }

  /** Whether the applied entries have brought the log to a level that today's reducer may apply. */
  get hasChangedOver(): boolean {
    return this.#old === undefined;
  }

  /** The cell's level while the frozen reducer applies its log, and otherwise undefined. */
  get oldLevel(): number | undefined {
    return this.#old?.log?.level;
  }

  /** Whether not even the unapplied entries would make the replica change over. */
  get isOldToItsEnd(): boolean {
    return this.#old?.endsAfter(this.appliedIndex) === false;
  }

  #hasUnappliedClose(): boolean {
    const first = Math.max(this.state.appliedIndex + 1, this.raft.firstIndex);
    for (let index = this.raft.lastIndex; index >= first; index -= 1) {
      const { kind, data } = this.raft.entry(index)!;
      if (kind === 'command' && commandType(data) === 'close') return true;
    }
    return false;
  }

  /** Whether no other member can become the leader, or take part in a commit. */
  get hasOnlyVote(): boolean {
    const { voters, outgoing } = this.config;
    return voters.length === 1 && voters[0] === this.self && outgoing.length === 0;
  }

  /** The current term, without a sole voter's renewals since the last election. It never falls. */
  get electionTerm(): Term {
    const term = soleVoterOf(this.config) === '' ? undefined : this.#noopTerm;
    return (this.#shownTerm = Math.max(this.#shownTerm, term ?? this.raft.term));
  }

  /**
   * Reports what this member has synced. It returns undefined if the cell may have closed, because
   * its leases must then end.
   */
  voterReport(): VoterReport | undefined {
    const mayBeClosed = this.state.closedFor !== '' || this.#hasUnappliedClose();
    if (!this.#ready || mayBeClosed) return undefined;
    const lastIndex = Math.max(this.raft.persistedIndex, this.raft.snapshot.index);
    const { voters, outgoing } = this.raft.configAt(lastIndex);
    return {
      member: this.self,
      term: this.#syncedTerm,
      lastIndex,
      lastTerm: this.raft.termAt(lastIndex) ?? 0,
      ledTerm: this.#ledTerm ?? 0,
      voters,
      outgoing,
    };
  }

  /**
   * Starts the replica. The recovered log may exist only in the page cache, so it is synced before
   * this member handles any Raft message.
   */
  start(): void {
    this.#log.persist({ entries: [] }, () => {
      this.#ready = true;
      this.#schedule();
    });
  }

  /** Calls back once everything that is in the log now is durable. */
  whenSynced(done: () => void): void {
    this.#log.persist({ entries: [] }, done);
  }

  stop(): void {
    this.#stopped = true;
    this.#applier.stop();
    this.ages.stop();
    this.commitMark.stop();
    this.#timer?.cancel();
    this.#log.stop();
    this.#failAll();
  }

  receive(from: MemberId, message: RaftMessage): void {
    if (this.#ready) this.#step({ type: 'message', now: this.#context.now(), from, message });
  }

  link(peer: MemberId, state: LinkState): void {
    this.#step({ type: 'link', now: this.#context.now(), peer, state });
  }

  stepDown(reason: string): void {
    this.#step({ type: 'stepDown', now: this.#context.now(), reason });
  }

  /** Allows this node to stand for election again after `stepDown`. */
  resume(): void {
    this.#step({ type: 'resume', now: this.#context.now() });
  }

  /** Sets the election timeout, which is longer while this node is short of CPU. */
  setPatience(ms: number): void {
    if (ms !== this.raft.patienceMs) this.#step({ type: 'patience', now: this.#context.now(), ms });
  }

  /** Continues to lead in a new term, if this node has the only vote. */
  renewTerm(): void {
    if (!this.hasChangedOver) return;
    const empty = encodeCommand({ type: 'retire', now: this.stamp(), runs: [] });
    this.#step({ type: 'renewTerm', now: this.#context.now(), command: empty });
  }

  transfer(target: MemberId): void {
    this.#step({ type: 'transfer', now: this.#context.now(), target });
  }

  changeConfig(
    voters: readonly MemberId[],
    standbys: readonly MemberId[],
    removed: readonly MemberId[],
  ): void {
    this.#step({ type: 'proposeConfig', now: this.#context.now(), voters, standbys, removed });
  }

  /**
   * Whether the member was permanently removed according to the committed configuration. An
   * uncommitted removal is ignored: the evicted node would wipe its disk, so a rollback would cost
   * the cell a voter.
   * @param member '' for a node that is not a member.
   */
  evicted(member: MemberId | ''): boolean {
    return member !== '' && isRemoved(this.raft.committedConfig, member);
  }

  /** Writes a complete snapshot from the leader to disk, then passes it to the Raft core. */
  installSnapshot(
    from: MemberId,
    term: Term,
    meta: SnapshotMeta,
    sections: readonly Uint8Array[],
    restored: Restored,
  ): void {
    if (meta.index <= this.appliedIndex || this.#installing) return;
    this.#installing = true;
    this.#log.installSnapshot(meta, sections, () => {
      this.#installing = false;
      if (this.#stopped || meta.index <= this.appliedIndex) return;
      this.#arrived = { meta, sections, restored };
      this.#step({ type: 'snapshotArrived', now: this.#context.now(), from, term, meta });
      this.#arrived = undefined;
    });
  }

  /** Whether a snapshot from the leader is being written to disk. */
  get isInstalling(): boolean {
    return this.#installing;
  }

  get leads(): boolean {
    return this.raft.role === 'leader';
  }

  /** See `Applier.isPreparing`. */
  get isPreparing(): boolean {
    return this.#applier.isPreparing;
  }

  mayPlan(): boolean {
    return this.raft.mayPlan(this.#context.now());
  }

  /**
   * Returns the timestamp for the next command, in Unix milliseconds. Timestamps never go
   * backwards, and keep advancing even after one node's clock was badly wrong.
   */
  stamp(): number {
    const { now, runs, finished, unfinished, backlog } = this.state;
    const isIdle =
      runs.size === finished.size ||
      (this.#logClock.needsCorrection && this.#parked.holds(this.state, this.#context.now()));
    // Log time must not jump past the deadline of a stored job.
    const mayJump = isIdle && !(this.#logClock.needsCorrection && hasDeadlines(backlog));
    // A postponed job waits by log time, also as a record.
    const isFree = mayJump && unfinished.size === 0 && backlog.postponedLanes().length === 0;
    return this.#logClock.stamp(now, isFree);
  }

  /**
   * The current time on the log's clock, in Unix milliseconds. Use this instead of the local wall
   * clock to compute the age of a timestamp in the state.
   */
  get logNow(): number {
    return Math.max(this.state.now, this.#logClock.now());
  }

  /** The time of day that most nodes agree on, in Unix milliseconds. It may go backwards. */
  get wall(): number {
    return Math.max(0, this.#logClock.wall);
  }

  /** Accounts for time that the machine slept, which the monotonic clock did not count. */
  slept(ms: number): void {
    this.#logClock.slept(ms);
  }

  /** Records how far the majority of the cluster's clocks is ahead of this node's. */
  clocksAgree(aheadMs: number): void {
    this.#logClock.agreed(aheadMs);
  }

  /**
   * Handles a change of the local wall clock. Followers ignore it, because they take their time
   * from the leader.
   */
  wallSet(): void {
    if (this.leads) this.#logClock.wallSet();
  }

  /**
   * The log index that the next proposed command will get, unless a configuration entry comes
   * first.
   */
  get nextIndex(): LogIndex {
    return this.raft.lastIndex + this.#proposals.queued + 1;
  }

  /** The shift of run numbers at that index. */
  get nextShift(): number {
    return Math.max(this.#proposedShift, shiftOf(this.state));
  }

  /**
   * Appends a command, batched with the others from the same event loop turn. If this node is not
   * the leader, `done` receives undefined. The leader applies what it decodes from the command's
   * bytes, as all other members do, and refuses a command that it cannot decode.
   */
  propose(given: Command, done?: ProposalDone, mayDelay = true): void {
    if (!this.leads || this.#stopped || this.#proposals.full) {
      if (done !== undefined) this.#context.defer(() => done(undefined));
      return;
    }
    const command = commandAtLevel(
      withLookups(this.state, withShift(given, this.nextShift)),
      this.state.level,
    );
    if (mayDelay && this.delays?.(command, () => this.propose(given, done, false))) return;
    if (isBatch(command)) this.#proposedShift = this.nextShift + command.jobs.length - 1;
    let data: Uint8Array;
    let decoded: Command | undefined;
    try {
      data = encodeCommand(command);
      // The reducer of every member, including the leader, decodes a larger command from its parts.
      if (data.length <= ENTRY_DATA_BYTES_MAX) decoded = decodeCommand(data);
    } catch (error) {
      const message = describeUnstorable(command, error);
      this.#context.note('error', 'command-unreadable', message, { command: command.type });
      return this.#refuse('REQUEST_INVALID', message, done);
    }
    if (decoded === undefined) this.#proposeLarge(command, data, done);
    else if (this.#proposals.add(decoded, data, done)) this.#context.defer(() => this.#flush());
  }

  #proposeLarge(command: Command, data: Uint8Array, done: ProposalDone | undefined): void {
    if (!isDivisible(command)) {
      // Reject an oversized command here. Otherwise the Raft core would reject its whole batch.
      const message = `a ${command.type} command of ${data.length} bytes exceeds the log entry limit of ${ENTRY_DATA_BYTES_MAX} bytes`;
      this.#context.note('error', 'command-too-large', message, { command: command.type });
      return this.#refuse('REQUEST_TOO_LARGE', message, done);
    }
    const head = {
      type: 'commandPart',
      now: command.now,
      key: this.#context.newWriteId(),
    } as const;
    for (const part of partsOf(data))
      this.propose({ ...head, ...part }, part.part === part.parts - 1 ? done : undefined);
  }

  #refuse(code: ErrorCode, message: string, done: ProposalDone | undefined): void {
    if (done !== undefined)
      this.#context.defer(() => done({ reply: { type: 'error', code, message }, index: 0 }));
  }

  #flush(): void {
    if (this.#stopped) return;
    this.#step({ type: 'propose', now: this.#context.now(), commands: this.#proposals.take() });
    this.#proposals.refused();
  }

  /**
   * Calls back with the index for a linearizable read, once that index has been applied. Only the
   * leader can do this.
   */
  readIndex(done: ReadDone): void {
    if (!this.leads || this.#stopped) {
      this.#context.defer(() => done(undefined));
      return;
    }
    const id = this.#reads.add(done);
    this.#context.init.probe?.readAsked?.(this.#context.self, this.cell, id);
    this.#step({ type: 'readIndex', now: this.#context.now(), id });
  }

  /**
   * Runs a task that reads the state over several event loop turns. No entry is applied until it
   * finishes.
   */
  betweenEntries(work: BetweenEntriesTask): void {
    this.#applier.between(work);
  }

  /**
   * Captures a snapshot of the state now or shortly after, for example for a lagging follower.
   * `done` is not called if the replica stops. Later entries may have been applied by then.
   * @param atIndex Is called while the state is still that of the snapshot.
   */
  capture(done: (snapshot: Snapshot<Bytes>) => void, atIndex?: (evidence: Evidence) => void): void {
    this.preparer.catchUp(() => this.captureNow(done, atIndex));
  }

  /** Does the same at the current index, even if that holds up later entries for long. */
  captureNow(
    done: (snapshot: Snapshot<Bytes>) => void,
    atIndex?: (evidence: Evidence) => void,
  ): void {
    const [context, image, raft] = [this.#context, this.#image, this.raft];
    const finish = (backlog: Encoding<Bytes>, { meta, sections }: Snapshot<Bytes>): void =>
      inTurns(context, backlog, (pages) => {
        if (!this.#stopped) done({ meta, sections: [...sections, ...pages] });
      });
    const oldLog = (): OldLog | undefined => this.#old?.log;
    const missedEffects = (): MissedEffects => this.missedEffects;
    this.#applier.between(function* (state, index, slice) {
      const startedAt = context.now();
      const old = oldLog();
      const sections = yield* old?.encode(slice) ?? image.encodeRuns(state, slice);
      const evidence = old ? yield* old.evidence(slice) : missedEffects().evidence(state);
      const backlog = image.backlog.freeze(state.backlog);
      const heldMs = Math.round(context.now() - startedAt);
      const message = `capturing the state at log entry ${index} held up later entries for ${heldMs} ms`;
      context.note('debug', 'state-captured', message, { index, heldMs });
      const term = raft.termAt(index);
      assert(term !== undefined, 'the last applied entry must have a term');
      atIndex?.(evidence);
      const meta = { index, term, config: raft.configAt(index) };
      finish(backlog, { meta, sections });
    });
  }

  /**
   * Whether the cell has a single voter and no up-to-date standby, which `status` reports.
   * Undefined unless this node is the leader.
   */
  get oneCopy(): boolean | undefined {
    return this.leads ? this.#gate.oneCopy : undefined;
  }

  /** Whether the replica has no writes in flight, so that its files can be removed after `stop`. */
  get quiet(): boolean {
    return this.#log.quiet && this.commitMark.quiet && !this.#isWritingEvidence;
  }

  get waitsForSpace(): boolean {
    return this.#log.waitsForSpace;
  }

  /** See `LogStore.operation`. */
  get diskOperation(): number | undefined {
    return this.#log.operation;
  }

  /**
   * Whether the oldest write has been waiting for its sync for longer than a healthy disk takes.
   */
  diskStalled(): boolean {
    const since = this.#log.oldestUnsyncedSince();
    return since !== undefined && this.#context.now() - since > this.#context.timing.diskStallMs;
  }

  // ── Steps and effects ──────────────────────────────────────────────────────────────────────────────────────────

  #step(input: RaftInput): void {
    if (this.#stopped) return;
    const effects = this.raft.step(input);
    for (const effect of effects) this.#perform(effect);
    this.#afterStep();
  }

  /**
   * Runs the follow-up work after each Raft step and after each deferred batch of applied entries.
   */
  #afterStep(): void {
    if (this.#stopped) return;
    if (this.#gate.active) this.#gate.check(this.#context.now());
    this.#maybeSnapshot();
    this.#schedule();
    this.#context.init.probe?.stepped?.(this.#context.self);
  }

  #perform(effect: RaftEffect): void {
    switch (effect.type) {
      case 'send':
        return this.#hooks.send(effect.to, effect.message);
      case 'persist':
        return this.#persist(effect);
      case 'commit':
        return this.#applier.commit(effect.index);
      case 'appended':
        this.#proposals.appended(effect.first, effect.term);
        return;
      case 'refused':
        return; // `#flush` fails the commands that were not appended.
      case 'readReady':
        this.#context.init.probe?.readEnded?.(
          this.#context.self,
          this.cell,
          effect.id,
          effect.index,
        );
        return this.#reads.confirmed(effect.id, effect.index, this.appliedIndex);
      case 'readFailed':
        this.#context.init.probe?.readEnded?.(this.#context.self, this.cell, effect.id, undefined);
        return this.#reads.failed(effect.id);
      case 'sendSnapshot':
        return this.#hooks.sendSnapshot(effect.to);
      case 'redial':
        return this.#hooks.redial(effect.peer);
      case 'role':
        return this.#roleChanged(effect.role, effect.term, effect.leader);
      case 'alarm':
        return this.#hooks.alarm(effect.member, effect.reason);
      case 'contradicted':
        return this.#hooks.contradicted(effect.leader);
    }
  }

  #persist(effect: Extract<RaftEffect, { type: 'persist' }>): void {
    if (effect.snapshot !== undefined) this.#replaceState(effect.snapshot);
    if (effect.truncateAfter !== undefined) this.#proposals.failAfter(effect.truncateAfter);
    if (effect.entries.some(({ kind }) => kind === 'config')) this.#hooks.configured();
    const done = (): void => {
      if (this.#stopped) return;
      this.#syncedTerm = Math.max(this.#syncedTerm, effect.hard?.term ?? 0);
      for (const { to, message } of effect.messages) this.#hooks.send(to, message);
      this.#step({ type: 'persisted', now: this.#context.now(), sequence: effect.sequence });
    };
    // A commit waits longer for a follower than for the leader's disk, so entries are sent first.
    if (this.leads && this.config.voters.length > 1) this.#log.persistAfterSends(effect, done);
    else this.#log.persist(effect, done);
  }

  /** Replaces the state with the snapshot received from the leader. */
  #replaceState(meta: SnapshotMeta): void {
    const arrived = this.#arrived;
    assert(
      arrived !== undefined && arrived.meta.index === meta.index,
      'the snapshot to install must be the one that just arrived',
    );
    const { state } = arrived.restored;
    this.#old = OldReplica.of(this.#context, this.raft, arrived.sections, arrived.restored);
    this.#applier.replace(state, meta.index);
    this.#image.clear();
    this.#noopTerm = undefined;
    this.#pace.begun();
    this.#pace.taken(arrived.sections);
    this.missedEffects = new MissedEffects();
    this.#hooks.replaced(state);
  }

  /** Gives an entry to the frozen reducer, and changes over to today's if it ends the old log. */
  *#applyOld(old: OldReplica, entry: Entry, slice: Slice): Generator<undefined, boolean> {
    try {
      const changed = yield* old.apply(entry, slice);
      if (changed === undefined) return true;
      this.#old = undefined;
      this.missedEffects = changed.missedEffects;
      this.#exchangeState(changed.state);
      // With a snapshot, the next start needs no old code.
      this.#pace.hurry();
      const message =
        'converted the data of an older release; only a backup can take this node back';
      this.#context.note('info', 'log-upgraded', message, { index: entry.index });
      return true;
    } catch (error) {
      if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
      this.#context.ports.fatal(error);
      return false;
    }
  }

  /** Brings the copy of an old log's state up to date, if that is due. Call this at each tick. */
  refreshCopy(): void {
    const isBehind = this.state.appliedIndex < this.appliedIndex;
    if (isBehind && this.#old?.claimsCopy() === true)
      this.#applier.between((_state, _index, slice) => this.#copyOldState(slice));
  }

  *#copyOldState(slice: Slice): Generator<undefined, void> {
    const log = this.#old?.log;
    if (log !== undefined) this.#exchangeState(yield* log.copy(this.#context.init.mutants, slice));
  }

  #exchangeState(state: CellState): void {
    this.#applier.exchange(state);
    this.#image.clear();
    this.#hooks.replaced(state);
  }

  /**
   * Decodes an entry's command. If the entry requires a newer version, the process exits with
   * LOG_NEWER, and fails with the same error on restart. This can happen to a node that was offline
   * while the others were upgraded. An entry that cannot be read ends it with LOG_DAMAGED.
   */
  #commandOf(entry: Entry): Command | undefined {
    let command: Command;
    try {
      command = this.#proposals.commandAt(entry.index, entry.term) ?? commandOfEntry(entry);
    } catch (error) {
      if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
      this.#context.ports.fatal(error);
      return undefined;
    }
    if (command.type === 'level' && command.level > this.#context.level)
      this.#context.ports.fatal(
        new SkeinError(
          'LOG_NEWER',
          `The log needs a newer version of Skein from entry ${entry.index} on. The other members have been upgraded; upgrade this node too`,
        ),
      );
    return command;
  }

  #applied(entry: Entry, command: Command | undefined, applied: Applied | undefined): void {
    const { index } = entry;
    // The first command that today's reducer applies to a new log sets its level.
    if (command?.type === 'level') this.#old = undefined;
    if (this.hasChangedOver) recordTerm(this.state, entry, this.raft.configAt(index));
    if (entry.kind === 'noop' || this.#noopTerm === undefined) this.#noopTerm = entry.term;
    this.#pace.applied(entry, applied?.events);
    const pending = this.#proposals.applied(index);
    const isNew = index > this.#lastAtStartup.index && this.oldLevel === undefined;
    if (!this.leads && isNew) this.#logClock.observe(this.state.now);
    const probe = this.#context.init.probe;
    const events = applied?.events ?? [];
    probe?.applied?.(this.#context.self, this.cell, entry, command, applied?.reply, events);
    // A cell's only voter knows that its whole log is committed, so it needs no commit mark.
    const needsMark = this.config.voters.some((voter) => voter !== this.self);
    if (needsMark) this.commitMark.advance(entry.kind === 'config' || createsRun(entry));
    if (command && applied) this.missedEffects.applied(command, applied.reply);
    this.#hooks.applied(index, events);
    this.#reads.applied(index);
    const done = pending?.done;
    if (done === undefined) return;
    if (applied === undefined || pending?.term !== entry.term) {
      done(undefined);
      return;
    }
    const { reply } = applied;
    this.#gate.pass(index, this.#context.now(), () => {
      probe?.acknowledged?.(this.#context.self, this.cell, index, entry.term);
      done({ reply, index });
    });
  }

  #roleChanged(role: Role, term: Term, leader: MemberId | ''): void {
    if (role === 'leader' && this.#lastRole !== 'leader') this.#logClock.elected(this.state.now);
    if (role === 'leader') this.#ledTerm = term;
    else if (leader !== '' && leader !== this.self) this.#hasFollowed = true;
    const lost = this.#lastRole === 'leader' && role !== 'leader';
    const isSameLeader = leader !== '' && leader === this.#lastLeader;
    this.#lastRole = role;
    this.#lastLeader = leader;
    if (lost) this.#failAll();
    this.#hooks.role(role, term, leader, isSameLeader);
  }

  /**
   * Fails all pending proposals and reads. A deposed leader must not acknowledge entries, which may
   * or may not survive.
   */
  #failAll(): void {
    this.#gate.clear();
    this.#proposals.failAll();
    this.#reads.failAll();
  }

  // ── Timer and snapshots ────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Schedules the next Raft tick on a single timer. Firing early is harmless, but firing late is
   * not.
   */
  #schedule(): void {
    const due = Math.min(this.raft.nextTickAt, this.#gate.dueAt);
    if (!this.#ready || this.#stopped || due >= this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = due;
    this.#timer = this.#context.after(Math.max(0, due - this.#context.now()), () => {
      this.#timerAt = Infinity;
      const idle = this.#context.idle.leadsIdleCell;
      this.#step({ type: 'tick', now: this.#context.now(), idle });
    });
  }

  #maybeSnapshot(): void {
    const entries = this.appliedIndex - this.raft.snapshot.index;
    if (this.#isSnapshotting || this.#stopped) return;
    // A snapshot of a log that has applied no command would not show whether the log is old.
    if (!this.hasChangedOver && this.oldLevel === undefined) return;
    if (!this.#pace.isDue(entries)) return;
    this.#isSnapshotting = true;
    this.#pace.begun();
    let evidence: Evidence;
    let isOld: boolean;
    this.capture(
      ({ meta, sections }) => {
        this.#pace.taken(sections);
        inTurns(
          this.#context,
          (slice) =>
            isOld ? readBackWhole(sections, slice) : this.#image.readBack(sections, slice),
          (problem) => this.#snapshotChecked({ meta, sections }, evidence, problem),
        );
      },
      (found) => {
        evidence = found;
        isOld = !this.hasChangedOver;
      },
    );
  }

  /** @param problem Why the snapshot cannot be read back, or ''. The log is then kept instead. */
  #snapshotChecked(snapshot: Snapshot<Bytes>, evidence: Evidence, problem: string): void {
    const { meta } = snapshot;
    if (problem !== '') {
      const message = `a new snapshot cannot be read back, so the log is kept and will grow: ${problem}. Please report this as a bug`;
      this.#context.note('error', 'snapshot-unreadable', message, { index: meta.index });
    }
    if (problem !== '' || !this.#wantsSnapshot(meta)) {
      this.#isSnapshotting = false;
      return;
    }
    this.#isWritingEvidence = true;
    writeEvidence(this.#context.ports.disk, evidence, (error) => {
      this.#isWritingEvidence = false;
      if (error !== undefined) {
        const message = `a snapshot is postponed, because a file beside the log cannot be written: ${error.message}`;
        this.#context.note('warn', 'snapshot-postponed', message, { index: meta.index });
      }
      if (error === undefined && this.#wantsSnapshot(meta)) this.#saveSnapshot(snapshot);
      else this.#isSnapshotting = false;
    });
  }

  #wantsSnapshot({ index }: SnapshotMeta): boolean {
    return !this.#stopped && index > this.raft.snapshot.index;
  }

  #saveSnapshot({ meta, sections }: Snapshot<Bytes>): void {
    this.#log.saveSnapshot(meta, sections, () => {
      this.#isSnapshotting = false;
      if (!this.#wantsSnapshot(meta)) return;
      this.#step({ type: 'compacted', now: this.#context.now(), meta });
      this.#log.dropBefore(meta.index);
    });
  }
}

function createsRun({ kind, data }: Entry): boolean {
  const type = kind === 'command' ? commandType(data) : undefined;
  return type === 'submit' || type === 'submitPart' || type === 'submitJobs' || type === 'rerun';
}
