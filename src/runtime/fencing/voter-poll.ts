/**
 * Keeps the lease of exclusive modules valid during an election. While the leader is silent, the
 * node asks the voters for their terms. If these show that no other node is leading, nobody can be
 * counting down its session, because each new leader starts that time again.
 */
import { type CellId, isMemberOf, type NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { excludesOtherLeaders, type VoterReport } from '../../core/raft/leader-poll.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';
import type { WorkerLease } from './worker-lease.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';

type Poll = Extract<WorkMessage, { type: 'pollVoter' }>;
type Report = Extract<WorkMessage, { type: 'voterReport' }>;

const POLLS_PER_KEEPALIVE = 4;
/** The polls start when the leader has not replied for this many keepalive intervals. */
const OVERDUE_INTERVALS = 1.25;

export interface VoterPollHooks {
  /** Returns the cell that this node works for. */
  cell(): CellId | '';
  /** Returns the nodes that vote in that cell, or may have come to vote. */
  members(): readonly NodeId[];
  runsExclusive(): boolean;
  checkSuspended(): void;
}

export class VoterPoll {
  readonly #context: NodeContext;
  readonly #lease: WorkerLease;
  readonly #hooks: VoterPollHooks;
  readonly #routine: Routine;
  readonly #polls: PendingRequests<Report>;
  /** Polls that were sent up to this time do not count. */
  #clearedAt = -Infinity;

  constructor(context: NodeContext, lease: WorkerLease, hooks: VoterPollHooks) {
    this.#context = context;
    this.#lease = lease;
    this.#hooks = hooks;
    this.#polls = new PendingRequests(context, { timeoutMs: context.timing.selfFenceMs });
    this.#routine = context.routine(
      () => context.timing.keepaliveMs / POLLS_PER_KEEPALIVE,
      () => {
        if (!hooks.runsExclusive()) return false;
        this.#pollIfOverdue();
        return true;
      },
    );
  }

  /** Watches the lease for as long as this node runs exclusive modules. */
  watch(): void {
    if (!mutant(this.#context.init, 'election-fences')) this.#routine.wake();
  }

  /** Forgets the polls in progress, whose send times mean nothing after a suspend. */
  clear(): void {
    this.#clearedAt = this.#context.now();
  }

  #pollIfOverdue(): void {
    const { timing } = this.#context;
    const cell = this.#extensibleCell();
    const isOverdue =
      this.#lease.grantedMs < timing.selfFenceMs - OVERDUE_INTERVALS * timing.keepaliveMs;
    if (cell === '' || !isOverdue) return;
    const sentAt = this.#context.now();
    const reports: VoterReport[] = [];
    this.#polls.start({
      to: this.#hooks.members().filter((node) => this.#context.isConnected(node)),
      send: (id, node) => this.#context.sendWork(node, { type: 'pollVoter', id, cell }),
      onReply: (report, from) => {
        if (isMemberOf(report.member, from)) reports.push(report);
        if (excludesOtherLeaders(reports) || mutant(this.#context.init, 'any-voter-extends'))
          this.#extend(cell, sentAt);
        return 'final';
      },
      done: () => undefined,
    });
  }

  receive(from: NodeId, report: Report): void {
    this.#polls.receive(from, report);
  }

  #extend(cell: CellId, sentAt: number): void {
    this.#hooks.checkSuspended();
    if (sentAt > this.#clearedAt && cell === this.#extensibleCell()) this.#lease.extend(sentAt);
  }

  /**
   * Returns the cell whose voters can extend the lease, or ''. A leader can act for a moment after
   * it was deposed, so that must have happened some time before the lease ends.
   */
  #extensibleCell(): CellId | '' {
    const { cell, remainingMs } = this.#lease;
    const isInTime = remainingMs > this.#context.timing.plannerLeaseMs / 2;
    return isInTime && cell === this.#hooks.cell() ? cell : '';
  }
}

/** Answers a poll. An active leader counts it as contact with the node, like a keepalive. */
export function answerPoll(
  context: NodeContext,
  { replica, leader }: Pick<CellHost, 'replica' | 'leader'>,
  from: NodeId,
  { id, cell }: Poll,
): void {
  const report = replica?.cell === cell ? replica.voterReport() : undefined;
  if (report === undefined || leader?.prolongSession(from) === false) return;
  context.sendWork(from, { type: 'voterReport', id, cell, ...report });
}
