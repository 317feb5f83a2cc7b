/**
 * Decides as the leader which ready modules are claimed for which nodes, and sends granted claims to them. The planner
 * (`src/core/plan`) chooses; this class says when, proposes its claims for the log, and tells it what became of them.
 */
import { openNeeds } from '../../core/cell/state/accessors.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { CellEvent, ClaimItem, Command, ResultItem } from '../../core/cell/spec/types.ts';
import { fenceAt } from '../../core/cell/state/lineage.ts';
import type { Fence, LogIndex } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { PlacementSource } from '../../core/plan/explain/placement.ts';
import type { FailingNode } from '../../core/plan/failing-nodes.ts';
import { Planner, type PlannableSession } from '../../core/plan/planner.ts';
import type { NodeContext } from '../context.ts';
import type { ProposalDone } from '../member/proposals.ts';
import type { Replica } from '../member/replica.ts';
import type { Assigner } from './assigner.ts';
import type { LeaderSessions } from './leader-sessions.ts';
import { LookAround } from './look-around.ts';
import { plannable } from './plannable.ts';

/** Claims in one ClaimBatch entry: about 12 bytes each, far below the entry limit. */
const CLAIMS_PER_ENTRY = 2048;

export interface PlanningInit {
  readonly context: NodeContext;
  readonly replica: Replica;
  readonly sessions: LeaderSessions;
  readonly assigner: Assigner;
}

export class Planning {
  readonly #init: PlanningInit;
  readonly #planner = new Planner();
  readonly #lookAround: LookAround;
  #isDue = false;
  #slicing = false;
  /** The log's time at which a module may become ready by itself, such as one that waits for its retry. */
  #wakeAt = Infinity;
  #stopped = false;

  constructor(init: PlanningInit) {
    this.#init = init;
    this.#lookAround = new LookAround(init.context, init.replica);
  }

  stop(): void {
    this.#stopped = true;
  }

  get #state(): CellState {
    return this.#init.replica.state;
  }

  rebuild(): void {
    this.#planner.rebuild(this.#state);
  }

  onEvents(events: readonly CellEvent[]): void {
    this.#planner.onEvents(this.#state, events);
    this.planSoon();
  }

  /** Plans with results that are on their way into the log, so that what they make possible is claimed right behind them. */
  foresee(items: readonly ResultItem[]): void {
    this.#planner.foresee(this.#state, items);
    this.#plan();
  }

  /** These results were applied, or never will be. */
  heardOf(items: readonly ResultItem[]): void {
    this.#planner.heardOf(this.#state, items);
  }

  /** @param stamp the log's time now. */
  tick(stamp: number): void {
    if (stamp >= this.#wakeAt || !this.#lookAround.isOver) this.planSoon();
  }

  /** Claims the first modules of a run that is on its way into the log, as its entry `index`. */
  planFirst(submit: Extract<Command, { type: 'submit' }>, index: LogIndex): void {
    if (!this.#lookAround.isOver) return;
    this.#proposeClaims(
      'claimBatch',
      this.#planner.planFirst(this.#state, submit, index, this.plannable(), CLAIMS_PER_ENTRY),
      submit.now,
    );
  }

  /** Plans when the present turn is over, once for everything that it changes. */
  planSoon(): void {
    if (this.#isDue || this.#stopped) return;
    this.#isDue = true;
    this.#init.context.defer(() => {
      this.#isDue = false;
      this.#plan();
    });
  }

  /** Sessions that can be given work now. */
  plannable(): PlannableSession[] {
    const heardAfter =
      this.#init.context.now() - this.#init.sessions.ttlMs(this.#init.context.timing.sessionTtlMs);
    return plannable(this.#init.sessions, this.#init.context.self, heardAfter);
  }

  /** Nodes that get few modules or none, since those fail there. */
  failingNodes(): FailingNode[] {
    return this.#planner.failingNodes(this.#init.replica.stamp());
  }

  readonly placements = (): PlacementSource =>
    this.#planner.placements(this.#state, this.#init.replica.stamp(), this.plannable());

  #plan(): void {
    if (this.#stopped || !this.#init.replica.mayPlan() || !this.#lookAround.isOver) return;
    const now = this.#init.replica.stamp();
    const sessions = this.plannable();
    const claims = this.#planner.plan(this.#state, now, sessions, CLAIMS_PER_ENTRY);
    this.#maybeSlice();
    this.#proposeClaims('claimBatch', claims, now);
    if (claims.length === CLAIMS_PER_ENTRY) this.planSoon();
    else
      this.#proposeClaims(
        'hedgeBatch',
        this.#planner.planHedges(this.#state, now, sessions, CLAIMS_PER_ENTRY),
        now,
      );
    this.#wakeAt = this.#planner.nextWakeAt(now);
  }

  /** Sessions without the failing nodes, for the simulator's checkers. */
  #wellPlannable(): PlannableSession[] {
    const failing = new Set(this.failingNodes().map(({ nodeId }) => nodeId));
    return this.plannable().filter(
      ({ session }) =>
        !failing.has(this.#state.sessions.get(session)?.nodeId ?? this.#init.context.self),
    );
  }

  #proposeClaims(
    type: 'claimBatch' | 'hedgeBatch',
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
    this.#init.replica.propose({ type, now, claims }, (answer) => this.#claimed(claims, answer));
  }

  /**
   * Goes on in the next turn when the planner has not finished a large graph, so that heartbeats
   * and results pass between two slices.
   */
  #maybeSlice(): void {
    if (!this.#planner.busy || this.#slicing) return;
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
    // A claim was refused because the state had changed since it was planned, so the plan is made anew.
    if (answer.reply.fences.includes(0)) this.planSoon();
  }

  /**
   * Sends granted claims to their nodes. With two machines the commit may come late, and the claim
   * can have ended by then, for example because it was cancelled.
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
      if (openNeeds(module) === 0) this.#init.assigner.assign(this.#state, session, module, fence);
    }
  }

  /**
   * Sends claims before they are granted, under the fences that they will have. Only a test switches this on, and it cannot
   * do it from outside: `#assign` would find that an early answer is not true yet.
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
