/** Holds all checkers and forwards the nodes' events to them through `probe`. */
import type { RunRecord } from '../../src/core/cell/state/state.ts';
import type { CellEvent, Command, Reply } from '../../src/core/cell/spec/types.ts';
import type { CellId, Cid, LogIndex, MemberId, NodeId, Term } from '../../src/core/lib/ids.ts';
import type { Entry } from '../../src/core/raft/types.ts';
import type { RaftEnvelope } from '../../src/protocol/raft-codec.ts';
import type { Probe } from '../../src/runtime/init.ts';
import type { Ledger } from '../ledger.ts';
import type { LogStep } from '../ports/process-disk.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';
import { AgeChecker } from './ages.ts';
import { FailedJobChecker } from './failed-jobs.ts';
import { AuditChecker } from './audit.ts';
import { ChainChecker } from './chains.ts';
import { ClaimChecker } from './scheduling/claims.ts';
import { PartitionChecker } from './partitions.ts';
import type { Conditions } from './clocks.ts';
import { ConditionChecker } from './scheduling/conditions.ts';
import { CopyChecker } from './files/copies.ts';
import { ElectionChecker } from './consensus/election.ts';
import { GroupChecker } from './scheduling/groups.ts';
import { HousekeepingChecker } from './files/housekeeping.ts';
import { Receivers } from './files/receivers.ts';
import { HttpWorkerChecker } from './scheduling/http-workers.ts';
import { IdempotencyChecker } from './idempotency.ts';
import { LogRetentionChecker } from './consensus/log-retention.ts';
import { LeaseChecker } from './scheduling/leases.ts';
import { LevelChecker } from './consensus/levels.ts';
import { LimitChecker } from './limits.ts';
import { LogChecker } from './consensus/log.ts';
import { Logs } from './consensus/logs.ts';
import { MembershipChecker } from './consensus/membership.ts';
import { CancelChecker } from './merge/cancels.ts';
import { Confirmations } from './merge/confirmations.ts';
import { DuplicateChecker } from './merge/duplicates.ts';
import { FailureChecker } from './merge/failures.ts';
import { Knowledge } from './merge/knowledge.ts';
import { RemovalChecker } from './merge/removals.ts';
import { RestoreChecker } from './merge/restores.ts';
import { WithdrawnTimeChecker } from './merge/withdrawn-times.ts';
import { MergeChecker } from './merges.ts';
import { NotificationChecker } from './automation/notifications.ts';
import { HistoryChecker } from './files/history.ts';
import { PackChecker } from './files/packs.ts';
import { PolicyChecker } from './scheduling/policies.ts';
import { QuorumChecker } from './consensus/quorums.ts';
import { ReadChecker } from './consensus/reads.ts';
import { RequestChecker } from './requests.ts';
import { RetryChecker } from './scheduling/retries.ts';
import { ReservationChecker } from './scheduling/reservations.ts';
import { PinChecker } from './files/pins.ts';
import { GpuChecker } from './scheduling/gpus.ts';
import { SecretLimitChecker } from './automation/secret-limits.ts';
import { SecretChecker } from './automation/secrets.ts';
import { StabilityChecker } from './consensus/stability.ts';
import { StateChecker } from './state.ts';
import { SyncChecker } from './consensus/sync.ts';
import { TableChecker } from './tables.ts';
import { TimingChecker } from './timing.ts';
import { DeliveryChecker } from './automation/deliveries.ts';
import { TriggerChecker } from './automation/triggers.ts';
import { WriteChecker } from './writes.ts';
import { WaitChecker } from './automation/waits.ts';
import { QueueChecker } from './scheduling/queues.ts';
import { checkPinned } from './scheduling/every-node.ts';
import { SuspectChecker } from './scheduling/suspects.ts';
import { JobChecker } from './automation/jobs.ts';
import { RowChecker } from './scheduling/rows.ts';

export class Checkers {
  readonly logs: Logs;
  readonly partitionChecker: PartitionChecker;
  readonly confirmations: Confirmations;
  readonly removals: RemovalChecker;
  readonly ages: AgeChecker;
  readonly failedJobs: FailedJobChecker;
  readonly elections: ElectionChecker;
  readonly membership: MembershipChecker;
  readonly quorums: QuorumChecker;
  readonly disks: SyncChecker;
  readonly leases: LeaseChecker;
  readonly chains: ChainChecker;
  readonly claims: ClaimChecker;
  readonly receivers = new Receivers();
  readonly copies: CopyChecker;
  readonly packs: PackChecker;
  readonly history: HistoryChecker;
  readonly groups: GroupChecker;
  readonly housekeeping: HousekeepingChecker;
  readonly conditions: ConditionChecker;
  readonly policies: PolicyChecker;
  readonly queues: QueueChecker;
  readonly requests: RequestChecker;
  readonly restores: RestoreChecker;
  readonly retries: RetryChecker;
  readonly reservations: ReservationChecker;
  readonly states: StateChecker;
  readonly logRetention: LogRetentionChecker;
  readonly levels: LevelChecker;
  readonly limits: LimitChecker;
  readonly stability: StabilityChecker;
  readonly timing: TimingChecker;
  readonly triggers: TriggerChecker;
  readonly jobs: JobChecker;
  readonly merges: MergeChecker;
  readonly notifications: NotificationChecker;
  readonly tables: TableChecker;
  readonly secrets: SecretChecker;
  readonly httpWorkers: HttpWorkerChecker;
  /**
   * The checkers that implement each hook. Precomputed because most hooks fire often and few
   * checkers use them.
   */
  #calls: Calls;
  readonly #all: Checker[];
  /** The checkers that continue after a fork, and what their exemptions need. */
  readonly #afterFork: readonly Checker[];
  readonly #watchers: Checker[] = [];
  readonly #nodeOf: (id: NodeId) => NodeView | undefined;
  readonly #applied = new Map<CellId, number>();

  constructor(
    report: Report,
    ledger: Ledger,
    nodeOf: (id: NodeId) => NodeView | undefined,
    conditions: Conditions,
  ) {
    this.#nodeOf = nodeOf;
    this.logs = new Logs(report);
    const knowledge = new Knowledge();
    const confirmations = new Confirmations(knowledge, () => conditions.now());
    const withdrawnTimes = new WithdrawnTimeChecker(report, knowledge);
    this.logs.listen(withdrawnTimes);
    this.confirmations = confirmations;
    this.removals = new RemovalChecker(report, knowledge);
    this.logs.listen(this.removals);
    this.partitionChecker = new PartitionChecker(report, {
      ledger,
      knowledge,
      confirmations,
      conditions,
    });
    this.ages = new AgeChecker(report, conditions);
    this.failedJobs = new FailedJobChecker(report, (runId) => this.ages.expired.has(runId));
    this.elections = new ElectionChecker(report);
    this.membership = new MembershipChecker(report, this.logs, this.elections, nodeOf, conditions);
    this.claims = new ClaimChecker(report, ledger, conditions);
    this.copies = new CopyChecker(report, nodeOf, ledger, this.receivers);
    this.packs = new PackChecker(report);
    this.history = new HistoryChecker(report, (runId) => this.ages.expired.has(runId));
    this.groups = new GroupChecker(report, ledger);
    this.housekeeping = new HousekeepingChecker(
      report,
      nodeOf,
      (node) => confirmations.isConfirmedOff(node),
      this.receivers,
    );
    this.conditions = new ConditionChecker(report);
    this.policies = new PolicyChecker(report, ledger, conditions);
    this.logRetention = new LogRetentionChecker(report, conditions, (runId) =>
      this.removals.has(runId),
    );
    this.leases = new LeaseChecker(report, conditions);
    this.quorums = new QuorumChecker(report, this.logs, nodeOf);
    this.levels = new LevelChecker(report, nodeOf);
    this.limits = new LimitChecker(report);
    this.queues = new QueueChecker(report);
    this.requests = new RequestChecker(report);
    this.restores = new RestoreChecker(report, this.requests.promised);
    this.retries = new RetryChecker(report, () => conditions.now());
    this.reservations = new ReservationChecker(report);
    this.states = new StateChecker(report);
    this.disks = new SyncChecker(report, this.logs, nodeOf);
    // Elections are checked first, so that the leader is known before its commits are checked.
    const reads = new ReadChecker(report, this.logs);
    this.stability = new StabilityChecker(report, this.logs);
    this.timing = new TimingChecker(report, () => conditions.now());
    this.triggers = new TriggerChecker(report, this.logs, () => conditions.now(), confirmations);
    this.merges = new MergeChecker(report, knowledge, ledger);
    this.removals.onRemovedInTakeover = (cell, runId) => this.merges.removed(cell, runId);
    this.notifications = new NotificationChecker(report);
    this.tables = new TableChecker(report);
    const rows = new RowChecker(report);
    this.#all = [
      rows,
      this.elections,
      new LogChecker(report, this.logs),
      this.membership,
      this.quorums,
      this.disks,
      this.leases,
      knowledge,
      confirmations,
      this.triggers,
      this.partitionChecker,
      this.removals,
      this.history,
      this.claims,
      this.copies,
      this.packs,
      this.groups,
      this.housekeeping,
      this.logRetention,
      this.policies,
      this.queues,
      this.conditions,
      this.requests,
      this.merges,
      new CancelChecker(report, knowledge),
      new FailureChecker(report, knowledge, ledger),
      new DuplicateChecker(report, knowledge),
      withdrawnTimes,
      this.notifications,
      this.tables,
      new DeliveryChecker(report),
      new WriteChecker(report),
      new AuditChecker(report),
      new WaitChecker(report),
      new IdempotencyChecker(report, ledger),
      this.retries,
      this.reservations,
      new SuspectChecker(report),
      reads,
      this.states,
      this.limits,
      this.levels,
      this.stability,
      this.timing,
      this.ages,
      this.failedJobs,
    ];
    this.secrets = new SecretChecker(report, ledger);
    this.httpWorkers = new HttpWorkerChecker(report, ledger);
    this.#all.push(this.secrets, new PinChecker(report, ledger), this.httpWorkers);
    this.#all.push(new SecretLimitChecker(report, ledger));
    this.chains = new ChainChecker(report, knowledge, confirmations);
    this.jobs = new JobChecker(report, knowledge, this.removals);
    ledger.watchers.push(this.jobs);
    this.#all.push(this.chains, this.restores, this.jobs);
    const overlaps: Checker = { crashed: (node) => this.claims.crashed(node) };
    this.#afterFork = [knowledge, confirmations, overlaps, this.restores, this.jobs];
    const gpus = new GpuChecker(report);
    ledger.onStarted = (execution, record) => {
      gpus.started(execution, record);
      rows.executed(execution);
      this.chains.executed(execution, record);
      checkPinned(report, execution, nodeOf(record.node)?.name ?? '');
    };
    this.#calls = callsOf(this.#all);
  }

  /** Adds an observer that receives the same hooks as the checkers, after them. */
  watch(watcher: Checker): void {
    this.#all.push(watcher);
    this.#watchers.push(watcher);
    this.#calls = callsOf(this.#all);
  }

  /** Stops calling the checkers that follow the log of each cell, because a cell now has two. */
  forked(): void {
    this.#all.splice(0, Infinity, ...this.#afterFork, ...this.#watchers);
    this.#calls = callsOf(this.#all);
    this.states.forgetHashes();
  }

  readonly probe: Probe = {
    applied: (id, cell, entry, command, reply, events) =>
      this.#entryApplied(id, cell, entry, command, reply, events),
    stepped: (id) => this.#stepped(id),
    sent: (id, envelope) => this.#sent(id, envelope),
    acknowledged: (id, cell, index, term) => {
      const node = this.#nodeOf(id);
      if (node === undefined || this.restores.hasForked) return;
      this.logs.stepped(node);
      for (const checker of this.#calls.acknowledged) checker.acknowledged(node, cell, index, term);
    },
    readAsked: (id, cell, read) => {
      const node = this.#nodeOf(id);
      if (node !== undefined)
        for (const checker of this.#calls.readAsked) checker.readAsked(node, cell, read);
    },
    readEnded: (id, cell, read, index) => {
      const node = this.#nodeOf(id);
      if (node !== undefined)
        for (const checker of this.#calls.readEnded) checker.readEnded(node, cell, read, index);
    },
    sweeping: (id) => {
      const node = this.#nodeOf(id);
      if (node !== undefined) for (const checker of this.#calls.sweeping) checker.sweeping(node);
    },
    planned: (id, claims, sessions) => {
      const node = this.#nodeOf(id);
      if (node !== undefined)
        for (const checker of this.#calls.planned) checker.planned(node, claims, sessions);
    },
    started: (id, session, fence) => {
      const node = this.#nodeOf(id);
      if (node !== undefined)
        for (const checker of this.#calls.started) checker.started(node, session, fence);
    },
  };

  #sent(id: NodeId, envelope: RaftEnvelope): void {
    const { type } = envelope.message;
    const node = this.#nodeOf(id);
    if (node === undefined || type === 'append' || type === 'timeoutNow') return;
    node.synced(envelope.cell);
    for (const checker of this.#calls.raftSent) checker.raftSent(node, envelope);
  }

  /**
   * Records that a fault destroyed this member's synced data, so that the checkers do not blame the
   * node for it.
   */
  diskLost(cell: CellId, member: MemberId, held: (index: LogIndex, term: Term) => boolean): void {
    this.elections.diskLost(cell, member);
    this.disks.diskLost(cell, member, held);
    this.membership.diskLost(cell, member);
  }

  removing(node: NodeView, cid: Cid): void {
    for (const checker of this.#calls.removing) checker.removing(node, cid);
  }

  logStep(node: NodeView, step: LogStep): void {
    if (step !== 'dropping') this.logRetention[step](node);
    else for (const checker of this.#calls.dropping) checker.dropping(node);
  }

  crashed(node: NodeView): void {
    for (const checker of this.#calls.crashed) checker.crashed(node);
  }

  #stepped(id: NodeId): void {
    const node = this.#nodeOf(id);
    if (node === undefined) return;
    // Overlapping effects (S20) are found by the ledger, which follows no log.
    if (this.restores.hasForked) return this.claims.stepped(node);
    this.elections.stepped(node);
    this.logs.stepped(node);
    for (const checker of this.#calls.stepped)
      if (checker !== this.elections) checker.stepped(node);
  }

  #entryApplied(
    id: NodeId,
    cell: CellId,
    entry: Entry,
    command: Command | undefined,
    reply: Reply | undefined,
    events: readonly CellEvent[],
  ): void {
    const newest = this.#applied.get(cell) ?? 0;
    const first = entry.index > newest;
    if (first) this.#applied.set(cell, entry.index);
    const node = this.#nodeOf(id);
    if (node === undefined) return;
    const inherited = first ? inheritedRuns(node, command, newest === 0) : undefined;
    const applied: Applied = {
      node,
      cell,
      entry,
      command,
      reply,
      events,
      first,
      ...(inherited === undefined ? {} : { inherited }),
    };
    for (const checker of this.#calls.applied) checker.applied(applied);
  }
}

function inheritedRuns(
  { replica }: NodeView,
  command: Command | undefined,
  isFirstOfCell: boolean,
): RunRecord[] | undefined {
  if (replica === undefined) return undefined;
  const { runs, appliedIndex, lineage } = replica.state;
  if (isFirstOfCell && lineage.former.length > 0) return [...runs.values()];
  if (command?.type !== 'adopt') return undefined;
  return [...runs.values()].filter(({ revision }) => revision === appliedIndex);
}

type Calls = {
  readonly [Moment in keyof Checker]-?: readonly (Checker & Required<Pick<Checker, Moment>>)[];
};

function callsOf(all: readonly Checker[]): Calls {
  const wanting = <Moment extends keyof Checker>(
    moment: Moment,
  ): readonly (Checker & Required<Pick<Checker, Moment>>)[] =>
    all.filter(
      (checker): checker is Checker & Required<Pick<Checker, Moment>> =>
        checker[moment] !== undefined,
    );
  return {
    stepped: wanting('stepped'),
    applied: wanting('applied'),
    acknowledged: wanting('acknowledged'),
    planned: wanting('planned'),
    started: wanting('started'),
    raftSent: wanting('raftSent'),
    readAsked: wanting('readAsked'),
    readEnded: wanting('readEnded'),
    sweeping: wanting('sweeping'),
    removing: wanting('removing'),
    dropping: wanting('dropping'),
    crashed: wanting('crashed'),
  };
}
