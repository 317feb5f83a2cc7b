/**
 * Drives scheduling on the leader. The planner (`src/core/plan`) chooses a node for each ready
 * module. This class decides when to plan, proposes the claims, reports their outcome to the
 * planner and sends granted claims to their nodes.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import type { CellEvent, ClaimItem, Command, ResultItem } from '../../core/cell/spec/types.ts';
import { fenceAt } from '../../core/cell/state/lineage/lineage.ts';
import { mayBeAssigned } from '../../core/cell/streams/receivers.ts';
import type { Fence, LogIndex, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { STEPS_PER_SLICE } from '../../core/lib/slice.ts';
import type { FileSources } from '../../core/plan/batches/file-sources.ts';
import type { PlacementSource } from '../../core/plan/explain/placement.ts';
import type { FailingNode } from '../../core/plan/failing-nodes.ts';
import { Planner, type PlannableSession } from '../../core/plan/planner.ts';
import type { Spreads } from '../../core/plan/spread/spreads.ts';
import type { NodeContext } from '../context.ts';
import type { ProposalDone } from '../member/proposals.ts';
import type { Replica } from '../member/replica.ts';
import type { Assigner } from './claims/assigner.ts';
import type { LeaderSessions } from './sessions/leader-sessions.ts';
import { RestartDelay } from './restart-delay.ts';
import { coarse, plannable } from './plannable.ts';
import { isResting } from '../../core/cell/tables/sleepers.ts';
import { Recalls } from './ahead/recalls.ts';
import { startedSpecOf, type TaskOf } from './ahead/started-spec.ts';

/**
 * The maximum number of claims in one log entry. An entry is applied, and its claims are sent and
 * started, in one turn, which takes about 0.1 ms for each claim.
 */
const CLAIMS_PER_ENTRY = 512;

export interface PlanningInit {
  readonly context: NodeContext;
  readonly replica: Replica;
  readonly sessions: LeaderSessions;
  readonly assigner: Assigner;
  readonly originOf: FileSources['originOf'];
  readonly readSizes: FileSources['readSizes'];
  readonly taskOf: TaskOf;
  /** Claims modules for the polls of HTTP workers, after each plan for the nodes. */
  dispatch(planner: Planner, now: number): void;
}

export class Planning {
  readonly #init: PlanningInit;
  readonly #planner: Planner;
  readonly spreads: Spreads;
  readonly #lookAround: RestartDelay;
  readonly #recalls: Recalls;
  #isDue = false;
  #slicing = false;
  /**
   * The next time, on the log's clock, at which a module becomes ready without an event, for
   * example because a retry is due.
   */
  #wakeAt = Infinity;
  #rateTimer: { readonly at: number; readonly timer: { cancel(): void } } | undefined;
  #stopped = false;

  constructor(init: PlanningInit) {
    this.#init = init;
    this.#planner = new Planner(STEPS_PER_SLICE, {
      originOf: init.originOf,
      ratesOf: (node) => {
        const session = init.sessions.ofNode(node);
        return (
          session && {
            send: coarse(session.sendBytesPerSecond),
            receive: coarse(session.receiveBytesPerSecond),
          }
        );
      },
      readSizes: (list, holders, done) =>
        init.readSizes(list, holders, (sizes) => {
          done(sizes);
          this.planSoon();
        }),
    });
    this.spreads = this.#planner.spreads;
    this.#lookAround = new RestartDelay(init.context, init.replica);
    this.#recalls = new Recalls(init.context, init.replica.cell);
  }

  stop(): void {
    this.#stopped = true;
    this.#rateTimer?.timer.cancel();
  }

  get #state(): CellState {
    return this.#init.replica.state;
  }

  /** Whether the leader still waits, after a restart, to learn if it has been replaced. */
  get isDelayed(): boolean {
    return !this.#lookAround.isOver;
  }

  rebuild(): void {
    this.#planner.rebuild(this.#state);
  }

  /** @param areThinned Whether `notableEvents` has left out some of the entry's events. */
  onEvents(events: readonly CellEvent[], areThinned = false): void {
    this.#planner.onEvents(this.#state, events);
    if (areThinned) this.#planner.unclaimedItemsEnded();
    this.planSoon();
  }

  /**
   * Plans ahead using results that are proposed but not yet committed. Claims for the dependent
   * modules can then be appended directly after those results.
   */
  resultsProposed(items: readonly ResultItem[]): void {
    this.#planner.resultsProposed(this.#state, items);
    this.#plan();
  }

  /** Informs the planner that these results have been applied or never will be. */
  resultsSettled(items: readonly ResultItem[]): void {
    this.#planner.resultsSettled(this.#state, items);
  }

  /**
   * Tells the planner of the run that a client's command starts, if any.
   * @returns the function to call once the command has been applied or never will be.
   */
  commandProposed(command: Command): () => void {
    const spec = startedSpecOf(this.#state, command, this.#init.taskOf);
    if (spec === undefined) return () => undefined;
    const settle = this.#planner.runProposed(spec);
    return () => {
      settle();
      this.planSoon();
    };
  }

  /** @param stamp The current log time. */
  tick(stamp: number): void {
    if (stamp >= this.#wakeAt || !this.#lookAround.isOver) this.planSoon();
  }

  /** Claims the first modules of a run whose submission is being appended at `index`. */
  planFirst(submit: Extract<Command, { type: 'submit' }>, index: LogIndex): void {
    if (!this.#lookAround.isOver) return;
    this.#proposeClaims(
      'claimBatch',
      this.#planner.planFirst(this.#state, submit, index, this.plannable(), CLAIMS_PER_ENTRY),
      submit.now,
    );
  }

  /** Schedules one planning pass for the end of the current turn. */
  planSoon(): void {
    if (this.#isDue || this.#stopped) return;
    this.#isDue = true;
    this.#init.context.defer(() => {
      this.#isDue = false;
      this.#plan();
    });
  }

  /** Returns the sessions that can be assigned work now. */
  plannable(): PlannableSession[] {
    const heardAfter =
      this.#init.context.now() - this.#init.sessions.ttlMs(this.#init.context.timing.sessionTtlMs);
    const { sessions, context } = this.#init;
    const canQueue = (node: NodeId): boolean => context.isConnected(node);
    const all = plannable(sessions, context.self, heardAfter, canQueue);
    if (this.#state.tables.sleepers.rows.size === 0 || mutant(context.init, 'works-while-resting'))
      return all;
    return all.filter(({ session }) => !isResting(this.#state, sessions.get(session)!.node));
  }

  /** Returns the nodes that get few or no modules because modules keep failing on them. */
  failingNodes(): FailingNode[] {
    return this.#planner.failingNodes(this.#init.replica.stamp());
  }

  readonly placements = (): PlacementSource =>
    this.#planner.placements(this.#state, this.#init.replica.stamp(), this.plannable());

  #plan(): void {
    if (this.#stopped || !this.#init.replica.mayPlan()) return;
    if (this.isDelayed) {
      // No event marks the end of the delay, so every tick tries again.
      this.#wakeAt = 0;
      return;
    }
    // No claim could be granted before the memos are filled anyway.
    if (this.#init.replica.isPreparing) return this.#planInNextTurn();
    const now = this.#init.replica.stamp();
    const sessions = this.plannable();
    const claims = this.#planner.plan(this.#state, now, sessions, CLAIMS_PER_ENTRY);
    if (this.#planner.busy) this.#planInNextTurn();
    this.#proposeClaims('claimBatch', claims, now);
    if (claims.length === CLAIMS_PER_ENTRY) this.planSoon();
    else {
      const hedges = this.#planner.planHedges(this.#state, now, sessions, CLAIMS_PER_ENTRY);
      this.#proposeClaims('hedgeBatch', hedges, now);
      const ahead = this.#planner.planAhead(this.#state, now, sessions, CLAIMS_PER_ENTRY);
      this.#proposeClaims('ahead', ahead.claims, now);
      this.#recalls.send(ahead.recalls);
    }
    this.#init.dispatch(this.#planner, now);
    this.#wakeAt = this.#planner.nextWakeAt(now);
    this.#awaitRate(now);
  }

  /** Plans as soon as a rate admits a module. Waiting for a tick would lengthen every period. */
  #awaitRate(now: number): void {
    const at = this.#planner.nextRateAt;
    if (at === (this.#rateTimer?.at ?? Infinity)) return;
    this.#rateTimer?.timer.cancel();
    this.#rateTimer = undefined;
    if (at === Infinity) return;
    const timer = this.#init.context.after(Math.max(1, at - now), () => {
      this.#rateTimer = undefined;
      this.planSoon();
    });
    this.#rateTimer = { at, timer };
  }

  /** Returns the plannable sessions without the failing nodes, for the simulator's checkers. */
  #wellPlannable(): PlannableSession[] {
    const failing = new Set(this.failingNodes().map(({ nodeId }) => nodeId));
    return this.plannable().filter(
      ({ session }) =>
        !failing.has(this.#state.sessions.get(session)?.nodeId ?? this.#init.context.self),
    );
  }

  #proposeClaims(
    kind: 'claimBatch' | 'hedgeBatch' | 'ahead',
    claims: readonly ClaimItem[],
    now: number,
  ): void {
    if (claims.length === 0) return;
    this.#init.context.init.probe?.planned?.(
      this.#init.context.self,
      claims,
      this.#wellPlannable(),
    );
    this.#planner.proposed(claims);
    if (mutant(this.#init.context.init, 'assign-before-commit')) this.#assignUnclaimed(claims);
    this.#init.replica.propose(
      kind === 'ahead'
        ? { type: 'claimBatch', now, claims, ahead: true }
        : { type: kind, now, claims },
      (answer) => this.#claimed(claims, answer),
    );
  }

  /** Lets heartbeats and results be handled between the slices of a large graph. */
  #planInNextTurn(): void {
    if (this.#slicing) return;
    this.#slicing = true;
    this.#init.context.after(0, () => {
      this.#slicing = false;
      this.planSoon();
    });
  }

  #claimed(claims: readonly ClaimItem[], answer: Parameters<ProposalDone>[0]): void {
    this.#planner.settled(this.#state, claims);
    if (answer === undefined || answer.reply.type !== 'claims' || this.#stopped) return;
    this.#assign(claims, answer.reply.fences);
    // A claim was rejected because the state changed after planning, so plan again.
    if (answer.reply.fences.includes(0)) this.planSoon();
  }

  /**
   * Sends granted claims to their nodes. In a two-node cluster the commit can be reported late, so
   * a claim may already have ended, for example by cancellation.
   */
  #assign(claims: readonly ClaimItem[], fences: readonly Fence[]): void {
    for (const [position, claim] of claims.entries()) {
      const fence = fences[position] ?? 0;
      const session = this.#init.sessions.get(claim.session);
      const module = this.#state.runs.get(claim.run)?.modules[claim.module];
      if (
        fence === 0 ||
        session === undefined ||
        module === undefined ||
        this.#state.sessions.get(claim.session)?.claims.get(fence) !== module
      )
        continue;
      if (mayBeAssigned(module)) this.#init.assigner.assign(this.#state, session, module, fence);
    }
  }

  /**
   * Deliberately sends claims before they are granted, with their predicted fences. Only a mutation
   * test enables this fault. The test cannot inject it from outside, because `#assign` checks the
   * state.
   */
  #assignUnclaimed(claims: readonly ClaimItem[]): void {
    for (const [position, { session: id, run, module: index }] of claims.entries()) {
      const session = this.#init.sessions.get(id);
      const module = this.#state.runs.get(run)?.modules[index];
      if (session === undefined || module === undefined) continue;
      const fence = fenceAt(this.#state, this.#init.replica.nextIndex, position);
      this.#init.assigner.assign(this.#state, session, module, fence);
    }
  }
}
