/** Holds the open polls of HTTP workers on the leader, and claims a module for each. */
import type { Requirement } from '../../../core/cell/spec/matching.ts';
import { moduleAt, type ModuleRecord } from '../../../core/cell/state/state.ts';
import {
  answerDueUntil,
  claimsOfWorker,
  workerHasRoom,
  workerLacks,
  workerOf,
} from '../core/registrations.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { Planner } from '../../../core/plan/planner.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { DeskReplica } from './claim-calls.ts';
import type { CallOf } from './calls.ts';
import { claimIdOf } from './claim-id.ts';
import { POLLS_WAITING_MAX } from './limits.ts';
import type { Presence } from './presence.ts';

/** How long after its end a request still waits for the planner to consider it. */
const PLAN_WAIT_MS = 1000;

/** One request of a poll. `done` receives a claim's ID, null, or undefined to have it repeated. */
interface Request {
  readonly poll: string;
  readonly via: NodeId;
  readonly until: number;
  readonly done: (claim: string | null | undefined) => void;
}

/** The open requests with one key. They all get the same claim. */
interface OpenPoll {
  requests: Request[];
  /** The requirement of the module whose claim has been proposed for this poll. */
  claiming: { readonly requirement: Requirement } | undefined;
}

export interface PollsInit {
  readonly context: NodeContext;
  readonly replica: DeskReplica;
  readonly presence: Presence;
  planSoon(): void;
  release(modules: readonly ModuleRecord[], reason: 'lost' | 'released'): void;
}

export class Polls {
  readonly #init: PollsInit;
  /** The polls by worker and key. The worker that has waited longest comes first. */
  readonly #open = new Map<string, Map<string, OpenPoll>>();
  #requests = 0;

  constructor(init: PollsInit) {
    this.#init = init;
  }

  has(worker: string): boolean {
    return this.#open.has(worker);
  }

  add({ worker, key, poll, via, holdMs, holding }: CallOf<'poll'>, done: Request['done']): void {
    const { context, replica, presence } = this.#init;
    const held = this.#heldFor(worker, key);
    if (held !== undefined) return done(claimIdOf(held, held.fence));
    if (this.#requests >= POLLS_WAITING_MAX) return done(undefined);
    const polls = this.#open.get(worker) ?? new Map<string, OpenPoll>();
    const open = polls.get(key) ?? { requests: [], claiming: undefined };
    this.#open.set(worker, polls.set(key, open));
    open.requests.push({ poll, via: via as NodeId, until: context.now() + holdMs, done });
    this.#requests++;
    const count = [...polls.values()].filter((one) => this.#isWaiting(one)).length;
    const dropped = presence.dropped(
      replica.state,
      worker,
      workerOf(replica.state, worker)!,
      count,
    );
    const unlisted = holding === null ? [] : presence.unlisted(replica.state, worker, holding);
    this.#init.release([...new Set([...dropped, ...unlisted])], 'lost');
    this.#init.planSoon();
  }

  /** Withdraws a poll, and releases its claim unless the worker has it from another poll. */
  abandon({ worker, key, poll }: CallOf<'abandon'>): void {
    this.#answer(worker, key, null, (request) => request.poll === poll);
    const held = this.#heldFor(worker, key);
    if (held === undefined) return;
    const claim = this.#init.presence.claim(held.fence);
    claim.polls.delete(poll);
    if (claim.polls.size === 0 && claim.stage !== 'used') this.#init.release([held], 'released');
  }

  /** Claims modules for the open polls, and answers those that have waited long enough. */
  dispatch(planner: Planner, stamp: number): void {
    if (this.#open.size === 0) return;
    const { context, replica } = this.#init;
    if (planner.hasWorkerModules(replica.state, stamp))
      for (const [worker, polls] of this.#open)
        for (const [key, open] of polls)
          if (this.#isWaiting(open)) this.#claim(planner, stamp, worker, key, open);
    if (!planner.busy) this.#expire(context.now());
  }

  tick(): void {
    const now = this.#init.context.now();
    if (this.#expire(now - PLAN_WAIT_MS) <= now) this.#init.planSoon();
  }

  /** Answers the polls that have waited long enough, without planning for them. */
  expire(): void {
    this.#expire(this.#init.context.now());
  }

  stop(): void {
    for (const [worker, polls] of this.#open)
      for (const key of polls.keys()) this.#answer(worker, key, undefined);
  }

  /** Whether a poll has no claim yet, and one could still reach its worker. */
  #isWaiting({ claiming, requests }: OpenPoll): boolean {
    return (
      claiming === undefined && requests.some(({ via }) => this.#init.context.isConnected(via))
    );
  }

  #heldFor(worker: string, key: string): ModuleRecord | undefined {
    const held = claimsOfWorker(this.#init.replica.state, worker);
    return held.find(({ workerClaim }) => workerClaim?.key === key);
  }

  #claim(planner: Planner, now: number, id: string, key: string, open: OpenPoll): void {
    const { replica, presence } = this.#init;
    const worker = workerOf(replica.state, id);
    if (worker === undefined) return this.#answer(id, key, undefined);
    const returned = this.#heldFor(id, key);
    if (returned !== undefined) return this.#answer(id, key, claimIdOf(returned, returned.fence));
    const proposed = [...this.#open.get(id)!.values()].flatMap(({ claiming }) => claiming ?? []);
    const held = [...claimsOfWorker(replica.state, id), ...proposed];
    const item = planner.planForWorker(replica.state, now, {
      fits: (wanted) =>
        workerHasRoom(worker, held, wanted) && workerLacks(worker, wanted).length === 0,
      isBarred: (module) => answerDueUntil(replica.state, module, id, worker) > now,
    });
    if (item === undefined) return;
    const module = moduleAt(replica.state, item.run, item.module)!;
    open.claiming = { requirement: module.requirement };
    planner.proposed([item]);
    const command = { now, run: item.run, module: item.module, worker: id, key };
    replica.propose({ type: 'workerClaim', ...command }, (answer) => {
      planner.settled(replica.state, [item]);
      open.claiming = undefined;
      const [fence = 0] = answer?.reply.type === 'claims' ? answer.reply.fences : [];
      if (fence === 0) {
        // A cell that is merging refuses every claim, so planning again at once would spin.
        if (answer?.reply.type === 'claims') this.#init.planSoon();
        return this.#answer(id, key, null, () => false);
      }
      const claim = presence.claim(fence);
      if (claim.polls.size === 0 && claim.stage === 'sent') claim.stage = 'granted';
      const isWithdrawn = open.requests.length === 0 && claim.stage === 'granted';
      if (isWithdrawn && module.fence === fence) this.#init.release([module], 'released');
      this.#answer(id, key, claimIdOf(module, fence));
    });
  }

  /**
   * Answers the requests that ended before `time` without a claim.
   * @returns The earliest end among the others.
   */
  #expire(time: number): number {
    let next = Infinity;
    for (const [worker, polls] of this.#open)
      for (const [key, open] of polls) {
        if (open.claiming !== undefined) continue;
        if (open.requests.some(({ until }) => until <= time))
          this.#answer(worker, key, null, ({ until }) => until <= time);
        for (const { until } of open.requests) next = Math.min(next, until);
      }
    return next;
  }

  #answer(
    worker: string,
    key: string,
    claim: string | null | undefined,
    isDue: (request: Request) => boolean = () => true,
  ): void {
    const polls = this.#open.get(worker);
    const open = polls?.get(key);
    if (polls === undefined || open === undefined) return;
    const due = open.requests.filter(isDue);
    open.requests = open.requests.filter((request) => !due.includes(request));
    this.#requests -= due.length;
    if (open.requests.length === 0 && open.claiming === undefined) polls.delete(key);
    if (polls.size === 0) this.#open.delete(worker);
    for (const { done } of due) done(claim);
  }
}
