/**
 * Finds the node that can serve a request. Each round of the retry loop asks the endpoints in turn
 * for a node that has the majority, and settles for one without it only if there is no other.
 */
import type { IncomingMessage } from 'node:http';
import { QUORUM_HEADER, QUORUM_LOST } from '../../api/quorum.ts';
import type { Endpoint } from '../connection/endpoints.ts';
import type { Target } from '../connection/exchange.ts';
import { Fallback } from '../connection/fallback.ts';
import { EndpointOrder } from './endpoint-order.ts';
import { classifyFailure } from './failure.ts';
import { nextStep, type Route } from './next-step.ts';
import {
  pause,
  resultOf,
  retrying,
  streamOf,
  type Patience,
  type WaitCause,
} from './retry-loop.ts';
import { RoundFailures } from './round-failures.ts';

/** How long a connection may take to open if the client has other endpoints. */
const CONNECT_MS = 5000;
/** The last endpoint of a new client gets longer, because its failure ends the command. */
const LAST_CONNECT_MS = 15_000;
/** How often a client that follows a stream on a minority looks for the majority. */
const RECHECK_MS = 5000;

export interface FailoverInit {
  readonly endpoints: () => readonly Endpoint[];
  /** Whether a connection to the endpoint is open and idle. */
  readonly hasIdle: (endpoint: Endpoint) => boolean;
  /** Is called with each response that comes from a node. */
  readonly onResponse: (response: IncomingMessage) => void;
  readonly warn?: ((warning: string) => void) | undefined;
}

/** A request, a transfer or a stream, with the rules for repeating it. */
export interface Plan extends Route {
  readonly patience: Patience;
  readonly signal?: AbortSignal | undefined;
  /** Replaces `signal` for a write. It has no effect once a node may have received the write. */
  readonly signalUntilSent?: AbortSignal | undefined;
  /** Set if the request may use an idle connection. */
  readonly isPooled?: boolean;
  /** Set to send the request to a node whether or not that has the majority. */
  readonly acceptsMinority?: boolean;
  /** Set to send the request only to the nodes that are known to lack the majority. */
  readonly fromMinority?: boolean;
  /** Set if the body is too large to be sent again only to learn whether a majority is back. */
  readonly isBulky?: boolean;
  /** Set if only the node that has the first part of the work can continue it. */
  readonly resumesOnSameNode?: boolean;
  /** Returns true once the request cannot be sent again, because its body has been consumed. */
  readonly isSpent?: () => boolean;
}

/** One attempt's endpoint. */
export interface Turn extends Target {
  /** Whether the node lacks the majority, and is used because no other can help. */
  readonly isLastResort: boolean;
  /** Whether the node may have carried out the request, which must therefore go to no other. */
  readonly isPinned: boolean;
  /** Reports that the attempt has got further than any before it, which renews the deadline. */
  progressed(): void;
}

/** What is known about a request from its attempts so far. */
interface History {
  mayBeDelivered: boolean;
  /** The only endpoint that may receive the request from now on. */
  pinned?: Endpoint;
}

interface Round {
  readonly plan: Plan;
  readonly history: History;
  readonly failures: RoundFailures;
  /** The names of the nodes that have refused the request, because they lack the majority. */
  readonly refusers: Set<string>;
  /** Set once only the nodes without the majority are left to try. */
  skipsMajority: boolean;
  /** Set once a node has responded, which rules out the fallback. */
  hasResponse: boolean;
}

interface Candidate {
  readonly endpoint: Endpoint;
  readonly purpose: 'any' | 'majority' | 'minority';
  readonly connectMs?: number | undefined;
}

export class Failover {
  readonly #init: FailoverInit;
  readonly #fallback: Fallback;
  readonly #order = new EndpointOrder();
  readonly #explainedWaits = new Set<WaitCause>();
  /** The names of the endpoints at which a node has responded. */
  readonly #reached = new Set<string>();
  /** Whether the user has named several nodes. The local ones may belong to different clusters. */
  #canChoose = false;
  /** Whether there is more than one endpoint of any kind. */
  #hasSeveral = false;
  /** Set to treat every request as if it had `acceptsMinority`. */
  acceptsMinority = false;

  constructor(init: FailoverInit) {
    this.#init = init;
    this.#fallback = new Fallback(init.warn);
  }

  /** The endpoint in use. */
  get last(): Endpoint | undefined {
    return this.#order.last;
  }

  /** Whether any node has ever responded. */
  get hasReachedNode(): boolean {
    return this.#reached.size > 0;
  }

  get knowsMinority(): boolean {
    return this.#order.knowsMinority;
  }

  get usesMinority(): boolean {
    return this.#order.minorityInUse !== undefined;
  }

  /** Returns the result of the first attempt that succeeds. */
  run<T>(plan: Plan, attempt: (turn: Turn) => Promise<T>): Promise<T> {
    return resultOf(this.stream(plan, (turn) => streamOf(() => attempt(turn))));
  }

  /** Yields what the attempts yield, until one ends. Each must resume where the last one failed. */
  stream<T>(plan: Plan, attempt: (turn: Turn) => AsyncIterable<T>): AsyncGenerator<T, void, void> {
    const history: History = { mayBeDelivered: false };
    return retrying(
      {
        patience: plan.patience,
        signal: () => signalOf(plan, history),
        onWait: (cause, explanation) => this.#explainWait(cause, explanation),
      },
      (progressed) => {
        const round = newRound(plan, history);
        return this.#round(round, this.#candidates(round), attempt, progressed);
      },
    );
  }

  /** Resolves once `attempt` has succeeded on a node with the majority, which is then preferred. */
  async majorityFound(plan: Plan, attempt: (turn: Turn) => Promise<void>): Promise<void> {
    for (;;) {
      await pause(RECHECK_MS, plan.signal);
      const round = newRound(plan, { mayBeDelivered: false });
      const candidates = this.#order
        .sorted(this.#findEndpoints())
        .filter(({ isFallback }) => isFallback !== true)
        .map((endpoint) => ({ endpoint, purpose: 'majority', connectMs: CONNECT_MS }) as const);
      const attempts = this.#round(round, candidates, (turn) => streamOf(() => attempt(turn)));
      try {
        return await resultOf(attempts);
      } catch {
        // The stream on the minority continues, and reports its own problems.
      }
    }
  }

  async *#round<T>(
    round: Round,
    candidates: Iterable<Candidate>,
    attempt: (turn: Turn) => AsyncIterable<T>,
    renewDeadline?: () => void,
  ): AsyncGenerator<T, void, void> {
    const { plan, history, failures } = round;
    for (const candidate of candidates) {
      const { endpoint } = candidate;
      const problem = endpoint.problem || this.#fallback.refusal(endpoint, plan.method, plan.path);
      if (problem !== '') {
        failures.skip(endpoint, problem);
        continue;
      }
      let hasProgressed = false;
      const turn = this.#turn(round, candidate, () => {
        hasProgressed = true;
        renewDeadline?.();
      });
      try {
        return yield* attempt(turn);
      } catch (error) {
        history.mayBeDelivered ||= classifyFailure(error) === 'unknown';
        signalOf(plan, history)?.throwIfAborted();
        if (!this.#noteFailure(round, candidate, error, hasProgressed)) break;
      }
    }
    throw failures.summary(history.mayBeDelivered);
  }

  /** Records a failed attempt, and returns whether the round continues. */
  #noteFailure(
    round: Round,
    { endpoint, purpose }: Candidate,
    error: unknown,
    hasProgressed: boolean,
  ): boolean {
    const { plan, history, failures } = round;
    const step = nextStep(error, plan, this.#canChoose);
    // After a long attempt, the earlier failures of the round say nothing about the present.
    if (hasProgressed) failures.clear();
    failures.add(endpoint, error);
    if (step === 'pin') history.pinned = endpoint;
    if (step === 'minority' && purpose !== 'minority') round.skipsMajority = true;
    const isDemoted =
      step === 'next'
        ? !(hasProgressed && plan.resumesOnSameNode === true)
        : step === 'pin' || plan.patience.alsoRetries?.(error) === true;
    if (isDemoted && this.#canChoose) this.#order.failed(endpoint);
    return (step === 'next' || step === 'minority') && !hasProgressed && plan.isSpent?.() !== true;
  }

  /** Yields the endpoints of one round. What follows depends on the failures so far. */
  *#candidates(round: Round): Generator<Candidate, void, void> {
    const { plan, history, failures } = round;
    const { last } = this.#order;
    if (history.pinned !== undefined)
      return yield { endpoint: history.pinned, purpose: 'any', connectMs: this.#connectMs() };
    // Finding the local nodes takes dozens of system calls, so it is put off while a connection to
    // the last one is open.
    const isOpen = !this.#canChoose && last?.socketPath !== undefined && this.#init.hasIdle(last);
    if (isOpen && plan.isPooled === true) yield { endpoint: last, purpose: 'any' };
    const found = this.#findEndpoints();
    const wantsMajority =
      this.#canChoose && !this.acceptsMinority && !plan.acceptsMinority && !plan.oneNode;
    const settled = plan.isBulky === true ? this.#order.minorityInUse : this.#order.settled;
    if (wantsMajority && settled !== undefined)
      yield { endpoint: settled, purpose: 'minority', connectMs: CONNECT_MS };
    const searchedAt = Date.now();
    const untried = this.#order.sorted(found).filter((endpoint) => !failures.has(endpoint));
    for (const endpoint of untried) {
      if (round.skipsMajority) break;
      if (endpoint.isFallback === true && round.hasResponse) continue;
      const isLastChance = endpoint === untried.at(-1) && !this.hasReachedNode;
      const connectMs = isLastChance && found.length > 1 ? LAST_CONNECT_MS : this.#connectMs();
      yield { endpoint, purpose: wantsMajority ? 'majority' : 'any', connectMs };
    }
    if (!wantsMajority) return;
    const searchMs = Date.now() - searchedAt;
    for (const endpoint of this.#order.minority(found)) {
      if (failures.has(endpoint) && !round.refusers.has(endpoint.shown)) continue;
      if (!round.skipsMajority) this.#order.settle(endpoint, searchMs);
      yield { endpoint, purpose: 'minority', connectMs: CONNECT_MS };
    }
  }

  #findEndpoints(): readonly Endpoint[] {
    const found = this.#init.endpoints();
    const named = found.filter(({ isFallback }) => isFallback !== true);
    this.#canChoose = named.length > 1 && named.some(({ url }) => url !== undefined);
    this.#hasSeveral = found.length > 1;
    return found;
  }

  #connectMs(): number | undefined {
    return this.#hasSeveral ? CONNECT_MS : undefined;
  }

  #turn(round: Round, { endpoint, purpose, connectMs }: Candidate, progressed: () => void): Turn {
    const { plan, history, failures } = round;
    const requiresQuorum = purpose === 'majority';
    return {
      endpoint,
      requiresQuorum,
      hasReachedNode: this.#reached.has(endpoint.shown),
      isLastResort: purpose === 'minority',
      isPinned: history.pinned !== undefined,
      connectMs,
      connectSignal: signalOf(plan, history),
      progressed,
      connected: () => this.#fallback.connected(endpoint, plan.method, plan.path),
      responded: (response) => {
        const { statusCode, headers } = response;
        this.#init.onResponse(response);
        this.#reached.add(endpoint.shown);
        round.hasResponse = true;
        this.#fallback.responded(endpoint, failures.lines);
        const hasMajority = headers[QUORUM_HEADER] !== QUORUM_LOST;
        if (hasMajority || statusCode !== 503)
          return this.#order.responded(endpoint, requiresQuorum ? hasMajority : undefined);
        round.refusers.add(endpoint.shown);
        this.#order.refused(endpoint);
      },
    };
  }

  /** Warns once for each cause, because a command may send hundreds of requests. */
  #explainWait(cause: WaitCause, warning: string): void {
    if (!this.#explainedWaits.has(cause)) this.#init.warn?.(warning);
    this.#explainedWaits.add(cause);
  }
}

function newRound(plan: Plan, history: History): Round {
  const failures = new RoundFailures();
  const skipsMajority = plan.fromMinority === true;
  return { plan, history, failures, refusers: new Set(), skipsMajority, hasResponse: false };
}

/** Returns the signal that ends a pause or an attempt to connect. */
function signalOf(plan: Plan, { mayBeDelivered }: History): AbortSignal | undefined {
  return plan.signal ?? (mayBeDelivered ? undefined : plan.signalUntilSent);
}
