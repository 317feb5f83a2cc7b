/**
 * Keeps the gateway's unanswered requests. It resends each to the current leader until it is answered
 * or times out. ./gateway.ts decides how a request is sent, and what its response means.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { TURN_MS_MAX } from '../../core/lib/slice.ts';
import { SkeinError } from '../../errors.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';
import type { Admission } from './admission/admission.ts';
import type { RequestTimer } from './request-timer.ts';

/** The maximum number of requests in flight from this node, without those that await admission. */
const REQUESTS_MAX = 10_000;
const RETRY_MS = 100;
/** After an election, all requests are due at once. */
const RESENDS_PER_TURN_MAX = 100;

export interface AttemptsHooks {
  /** Returns this node's cell and its last known leader. */
  target(): { readonly cell: CellId | ''; readonly node: NodeId | '' };
  /**
   * Whether this node has been without a quorum for so long that timeouts are reported as
   * NO_QUORUM.
   */
  stalled(): boolean;
  /** Returns why this node may not convert its old log yet, or ''. */
  upgradeWait(): string;
  /** Returns the cut-off member that stands in for the leader, or ''. */
  standIn(): NodeId | '';
}

export type Answer = Extract<WorkMessage, { type: 'forwardReply' | 'readReply' }>;

/**
 * The state of a request after a response. `finished`: it is complete. `waiting`: more of the
 * response is expected. `again`: the target cannot answer now, so the request is retried.
 */
type Progress = 'finished' | 'waiting' | 'again';

interface Attempt {
  /** Sends the request. Returns false if it cannot be sent now. */
  send(id: number, node: NodeId, cell: CellId): boolean;
  /** Whether the request may go to a member that stands in for the leader. */
  readonly isFromClient: boolean;
  /** Handles a response. */
  answered(from: NodeId, message: WorkMessage): Progress;
  fail(error: SkeinError): void;
  readonly timer: RequestTimer;
  /** The nodes that the request was sent to. Responses from any other node are ignored. */
  readonly asked: Set<NodeId>;
  /** The node that has the request now, or '' if none has. It is '' or one of `asked`. */
  node: NodeId | '';
  /** Whether the request may not be sent yet. While it is set, `asked` is empty. */
  awaitsAdmission: boolean;
}

export type NewAttempt = Omit<Attempt, 'node' | 'asked' | 'awaitsAdmission'>;

export class Attempts {
  readonly #context: NodeContext;
  readonly #hooks: AttemptsHooks;
  readonly #admission: Admission;
  /** The unanswered requests by their IDs. It stays empty once `#stopped` is set. */
  readonly #attempts = new Map<number, Attempt>();
  readonly #retries: Routine;
  /**
   * The IDs of the requests to resend, in this turn or the next ones. Some may have ended since, but
   * none awaits admission.
   */
  readonly #due = new Set<number>();
  /** The last ID that was given out. It only rises, so a late response matches no newer request. */
  #id: number;
  #stopped = false;

  constructor(context: NodeContext, hooks: AttemptsHooks, admission: Admission) {
    this.#context = context;
    this.#hooks = hooks;
    this.#admission = admission;
    this.#id = context.firstId();
    this.#retries = context.routine(
      () => RETRY_MS,
      () => this.#retry(),
    );
  }

  newId(): number {
    return ++this.#id;
  }

  has(id: number): boolean {
    return this.#attempts.has(id);
  }

  /** Forgets a request that the caller will complete. Returns false if it has already ended. */
  delete(id: number): boolean {
    return this.#attempts.delete(id);
  }

  /** Returns the request's ID, or undefined if it has failed. Its timeout runs from now on. */
  register(attempt: NewAttempt): number | undefined {
    if (this.#stopped) {
      attempt.fail(stopping());
      return undefined;
    }
    if (this.#attempts.size - this.#admission.waiting >= REQUESTS_MAX) {
      attempt.fail(
        new SkeinError(
          'LIMIT_EXCEEDED',
          `too many requests are in progress on this node (the limit is ${REQUESTS_MAX}); try again later`,
        ),
      );
      return undefined;
    }
    const id = this.newId();
    this.#attempts.set(id, { ...attempt, node: '', asked: new Set(), awaitsAdmission: true });
    this.#retries.wake();
    return id;
  }

  /** Sends a registered request, which needs no admission or has been admitted. */
  sendFirst(id: number): void {
    const attempt = this.#attempts.get(id);
    if (attempt === undefined) return;
    attempt.awaitsAdmission = false;
    this.#try(id, attempt);
  }

  #targetOf({ isFromClient }: Attempt): ReturnType<AttemptsHooks['target']> {
    const target = this.#hooks.target();
    const standIn = this.#hooks.standIn();
    return standIn === '' ? target : { cell: target.cell, node: isFromClient ? standIn : '' };
  }

  #try(id: number, attempt: Attempt): void {
    const { cell, node } = this.#targetOf(attempt);
    attempt.node = '';
    attempt.timer.attempted();
    // Wait until the leader is connected, because its protocol level determines which requests it
    // supports.
    if (cell === '' || node === '' || !this.#context.isConnected(node)) return;
    attempt.node = node;
    attempt.asked.add(node);
    if (!attempt.send(id, node, cell)) attempt.node = '';
  }

  /** Marks a request for the next retry round, after its target could not handle it. */
  again(id: number): void {
    const attempt = this.#attempts.get(id);
    if (attempt !== undefined) attempt.node = '';
  }

  /** Resends or times out pending requests. Returns whether any remain. */
  #retry(): boolean {
    // A wait for the cluster key that has lasted this long needs the user, who should learn of it.
    const { keyWait, startedAt, timing } = this.#context;
    const isStuck = keyWait.isWaiting && this.#context.now() - startedAt > timing.stalledMs;
    const isResending = this.#due.size > 0;
    this.#admission.failOverdue();
    for (const [id, attempt] of this.#attempts) {
      const isPending = this.#isPending(attempt);
      if (isStuck || attempt.timer.hasExpired(isPending)) this.timeOut(id);
      else if (!attempt.awaitsAdmission && (!isPending || attempt.timer.isResendDue))
        this.#due.add(id);
    }
    if (!isResending) this.#resend();
    return this.#attempts.size > 0;
  }

  /** Whether the current leader has the request, and has not rejected it. */
  #isPending(attempt: Attempt): boolean {
    return attempt.node !== '' && attempt.node === this.#targetOf(attempt).node;
  }

  #resend(): void {
    const endsAt = this.#context.now() + TURN_MS_MAX;
    let sent = 0;
    for (const id of this.#due) {
      if (sent === RESENDS_PER_TURN_MAX || this.#context.now() > endsAt)
        return void this.#context.after(0, () => this.#resend());
      this.#due.delete(id);
      const attempt = this.#attempts.get(id);
      if (attempt === undefined) continue;
      this.#try(id, attempt);
      if (attempt.node !== '') sent++;
    }
  }

  timeOut(id: number): void {
    const attempt = this.#attempts.get(id);
    this.#attempts.delete(id);
    attempt?.timer.cancel();
    attempt?.fail(this.#gaveUp());
  }

  #gaveUp(): SkeinError {
    if (this.#context.keyWait.isWaiting) return this.#context.keyWait.refusal();
    const upgradeWait = this.#hooks.upgradeWait();
    if (this.#hooks.stalled() && upgradeWait !== '')
      return new SkeinError('NO_QUORUM', `no quorum: the upgrade waits, because ${upgradeWait}`, {
        hint: 'Stop every old node, install the new version on it, and start it again.',
      });
    if (this.#hooks.stalled())
      return new SkeinError(
        'NO_QUORUM',
        'no quorum: a majority of the voters is unreachable, so writes cannot be committed; retry with the same request key',
      );
    return new SkeinError(
      'NO_LEADER',
      'no leader responded in time, so the request may or may not have been recorded; retry with the same request key',
      // Clients then keep repeating the request, as they do after a refusal.
      this.#admission.isOverloaded ? { retryable: true } : {},
    );
  }

  answered(from: NodeId, message: Answer): void {
    const attempt = this.#attempts.get(message.id);
    if (attempt === undefined || !attempt.asked.has(from)) return;
    const progress = attempt.answered(from, message);
    if (progress === 'finished') this.#attempts.delete(message.id);
    else if (progress === 'again') attempt.node = '';
    if (progress !== 'waiting') attempt.timer.cancel();
  }

  stop(): void {
    this.#stopped = true;
    for (const attempt of this.#attempts.values()) attempt.fail(stopping());
    this.#attempts.clear();
  }
}

export function stopping(): SkeinError {
  return new SkeinError('NODE_STOPPING', 'the node is shutting down');
}
