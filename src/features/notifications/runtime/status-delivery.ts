/**
 * Delivers commit statuses while this node leads, one at a time for each trigger. Unlike notifications
 * they have no order, so results go first and a failing status holds up no other.
 */
import { parseKey } from '../core/outbox.ts';
import { deliveryKey, statusAt, statusDueAt } from '../core/statuses.ts';
import { leavesSchedules } from '../../../core/cell/occasions/rows.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { SkeinError } from '../../../errors.ts';
import type { SendResult } from '../../../ports/notifier.ts';
import { isPending, type CommitStatus } from '../../../records/automation/commit-status.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { Duty, Holds } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import type { Replica } from '../../../runtime/member/replica.ts';
import { openSecret } from '../../../runtime/secrets/open-secret.ts';
import { secretFor } from '../../../runtime/secrets/trigger-secrets.ts';
import { limitedAttempt, retryDelayMs, type Send } from './attempt.ts';
import { FORGE_BACKOFF_MS_MAX, GITHUB_SPACING_MS, STATUS_OWED_MS_MAX } from './limits.ts';
import { statusReason } from './shown-reasons.ts';

interface Backoff {
  /** The number of consecutive failed attempts. */
  failures: number;
  /** When the next attempt may start, in monotonic ms. */
  notBefore: number;
}

interface Lane extends Backoff {
  /** Aborts the attempt. It is set until the attempt's result is committed. */
  abort?: (() => void) | undefined;
}

/** What an attempt can send, most urgent first. A check repeats a status that was delivered. */
const PURPOSES = ['result', 'pending', 'check'] as const;
type Purpose = (typeof PURPOSES)[number];

/** A status that is due. */
interface Candidate {
  readonly key: string;
  readonly failures: number;
  readonly purpose: Purpose;
}

const COMMIT_LENGTH_SHOWN = 7;

function purposeOf({ rounds, state }: CommitStatus): Purpose {
  if (rounds > 0) return 'check';
  return isPending(state) ? 'pending' : 'result';
}

/** The status that has failed less often goes first, so that a failing one holds up no other. */
function goesBefore(a: Candidate, b: Candidate): boolean {
  if (a.failures !== b.failures) return a.failures < b.failures;
  return PURPOSES.indexOf(a.purpose) < PURPOSES.indexOf(b.purpose);
}

export class StatusDelivery implements Duty {
  readonly holds: Holds = {
    rehearsal: 'The statuses on the forge belong to the real cluster.',
    restart: 'An old success could replace a failure that the cell that took over has reported.',
    closed: 'The result of a delivery cannot be recorded, and the merge target has the statuses.',
  };
  readonly #leadership: Leadership;
  readonly #context: NodeContext;
  readonly #replica: Replica;
  /** By the ID of the trigger. */
  readonly #lanes = new Map<string, Lane>();
  /** A row that changes gets a new value, which has no backoff. */
  readonly #retries = new WeakMap<CommitStatus, Backoff>();
  /** The rows are scanned again when the tables change, or at this monotonic time. */
  #dueAt = 0;
  #revision = -1;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#context = leadership.context;
    this.#replica = leadership.replica;
  }

  stop(): void {
    for (const { abort } of this.#lanes.values()) abort?.();
  }

  tick(): void {
    const { tables, sharedRevision } = this.#replica.state;
    if (tables.commitStatuses.rows.size === 0) return;
    const now = this.#context.now();
    if (sharedRevision === this.#revision && now < this.#dueAt) return;
    if (!this.#replica.mayPlan()) return;
    this.#revision = sharedRevision;
    this.#dueAt = Infinity;
    const queues = Map.groupBy(tables.commitStatuses.rows.keys(), (key) => parseKey(key).receiver);
    for (const [id, keys] of queues) {
      const lane = getOrCreate(this.#lanes, id, (): Lane => ({ failures: 0, notBefore: 0 }));
      const key = lane.abort === undefined ? this.#next(lane, keys, now) : undefined;
      if (key !== undefined) this.#send(lane, key);
    }
    for (const [id, { abort }] of this.#lanes)
      if (!queues.has(id) && abort === undefined) this.#lanes.delete(id);
  }

  /** Returns the most urgent status that is due, and notes when the others will be. */
  #next(lane: Lane, keys: readonly string[], now: number): string | undefined {
    const { state } = this.#replica;
    const stamp = this.#replica.stamp();
    const yields = leavesSchedules(state);
    let best: Candidate | undefined;
    for (const key of keys) {
      const status = statusAt(state, key)!;
      const { failures = 0, notBefore = 0 } = this.#retries.get(status) ?? {};
      const purpose = purposeOf(status);
      // The other side of the partition may have a result that this side knows nothing about.
      const heldMs = yields && purpose !== 'result' ? FORGE_BACKOFF_MS_MAX : 0;
      const dueAt = Math.max(
        now + Math.max(statusDueAt(status) - stamp, heldMs),
        notBefore,
        lane.notBefore,
      );
      const candidate = { key, failures, purpose };
      if (dueAt > now) this.#dueAt = Math.min(this.#dueAt, dueAt);
      else if (best === undefined || goesBefore(candidate, best)) best = candidate;
    }
    return best?.key;
  }

  #send(lane: Lane, row: string): void {
    const { state } = this.#replica;
    const { notifier, sealer } = this.#context.ports;
    const status = statusAt(state, row)!;
    if (notifier?.sendStatus === undefined) return;
    const { forge, tokenSecret, webUrl, isTrusted } = status.target;
    const sealed = secretFor(state, tokenSecret, isTrusted ? status.trigger : undefined);
    const token = sealed instanceof SkeinError ? sealed : openSecret(sealer, sealed);
    const shown = { ...status, reason: statusReason(status.reason) };
    const send: Send =
      token instanceof SkeinError
        ? { type: 'retry', error: token.message }
        : (done) => notifier.sendStatus!({ forge, token: token.value, webUrl }, shown, done);
    const key = deliveryKey(state, row);
    lane.abort = limitedAttempt(this.#context, send, (sent) => {
      if (forge.kind === 'github') lane.notBefore = this.#context.now() + GITHUB_SPACING_MS;
      this.#record(lane, key, status, sent);
    });
  }

  #record(lane: Lane, key: string, status: CommitStatus, sent: SendResult): void {
    const now = this.#replica.stamp();
    const failed =
      sent.type === 'retry' && now - status.at <= STATUS_OWED_MS_MAX ? 'retrying' : 'failed';
    const result = sent.type === 'delivered' ? sent.type : failed;
    const text =
      sent.type === 'delivered'
        ? ''
        : `commit ${status.revision.commit.slice(0, COMMIT_LENGTH_SHOWN)}: ${sent.error}`;
    const error = clip(text, NOTIFICATION_TEXT_LENGTH_MAX);
    lane.failures = sent.type === 'retry' ? lane.failures + 1 : 0;
    if (sent.type === 'retry') {
      const failures = (this.#retries.get(status)?.failures ?? 0) + 1;
      const delayMs = Math.min(retryDelayMs(lane.failures), FORGE_BACKOFF_MS_MAX);
      this.#retries.set(status, {
        failures,
        notBefore: this.#context.now() + retryDelayMs(failures),
      });
      lane.notBefore = this.#context.now() + Math.max(delayMs, sent.afterMs ?? 0);
    }
    if (result === 'failed')
      this.#context.note(
        'warn',
        'notification-failed',
        `the trigger ${status.trigger} could not set the status of ${error}`,
      );
    this.#leadership.propose({ type: 'notified', key, result, error }, (answer) => {
      lane.abort = undefined;
      this.#dueAt = 0;
      if (answer?.reply.type === 'ok') this.#context.defer(() => this.#leadership.tickNow(this));
      else lane.notBefore = Math.max(lane.notBefore, this.#context.now() + retryDelayMs(1));
    });
  }
}
