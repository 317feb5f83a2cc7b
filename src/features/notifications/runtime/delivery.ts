/**
 * Delivers the outbox while this node leads, and retries what fails. Each receiver gets its
 * notifications one at a time and in order, independently of all other receivers. A notification
 * leaves the outbox only when its result is committed, so the next leader sends it again if this
 * one dies in between.
 */
import { parseKey } from '../core/outbox.ts';
import { receiverRow } from '../core/receivers.ts';
import { read, valueOf } from '../core/rows.ts';
import { shownError } from '../../../core/cell/spec/sentences.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { fullSpecOf } from '../../../core/cell/rules/reopen.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type {
  Notification,
  NotifyTarget,
  SendFailure,
  SendResult,
} from '../../../ports/notifier.ts';
import type { Occurrence, Owed } from '../../../records/automation/notifications.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { Duty, Holds } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import type { Replica } from '../../../runtime/member/replica.ts';
import { attempt, clusterTarget, listedTarget, retryDelayMs } from './attempt.ts';
import { DELIVERY_ATTEMPTS_MAX, OWED_MS_MAX } from './limits.ts';
import { failureReason } from './shown-reasons.ts';
import { execCommandOf, isGeneratedRun } from '../../../core/cell/state/names/exec-names.ts';
import { findRun } from '../../../core/cell/state/accessors.ts';
import { programOf } from '../../../core/text/generated-runs.ts';
import { hasOtherFiles } from '../../triggers/runtime/other-files.ts';

/** The progress of the deliveries to one receiver. */
interface Lane {
  /** The version of the receiver's row. A new one ends the backoff, since the address may differ. */
  readonly version: string;
  /** The key of the latest notification, and the number of attempts to deliver it. */
  key: string;
  attempts: number;
  /** The number of consecutive failed attempts, across notifications. */
  failures: number;
  /** When the next attempt may start, in monotonic ms. */
  notBefore: number;
  /** Aborts the attempt. It is set until the attempt's result is committed. */
  abort: (() => void) | undefined;
  /** The number of dropped notifications that have been logged. */
  dropped: number;
}

export class Delivery implements Duty {
  /** It has no hold for `restart`, because the events in an old outbox have really happened. */
  readonly holds: Holds = {
    rehearsal: 'The receivers belong to the real cluster.',
    closed: 'The result of a delivery cannot be recorded, and the merge target has the outbox.',
  };
  readonly #leadership: Leadership;
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #lanes = new Map<string, Lane>();
  /** The outbox is scanned again when the tables change, or at this monotonic time. */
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
    if (tables.outbox.rows.size + this.#lanes.size === 0) return;
    const now = this.#context.now();
    if (sharedRevision === this.#revision && now < this.#dueAt) return;
    if (!this.#replica.mayPlan()) return;
    this.#revision = sharedRevision;
    this.#dueAt = Infinity;
    const queues = Map.groupBy(tables.outbox.rows.keys(), (key) => parseKey(key).receiver);
    for (const [receiver, [oldest]] of queues) this.#advance(oldest!, receiver, now);
    for (const [receiver, { abort, notBefore }] of this.#lanes)
      if (!queues.has(receiver) && abort === undefined && notBefore <= now)
        this.#lanes.delete(receiver);
  }

  #advance(key: string, receiver: string, now: number): void {
    const { state } = this.#replica;
    const owed = read(state, 'outbox', key)!;
    const lane = this.#laneOf(owed);
    const { dropped = 0, display = '' } = read(state, 'undelivered', receiver) ?? {};
    if (dropped > 0 && lane.dropped === 0)
      this.#warn(`the outbox is full; dropping the oldest notifications for ${display}`);
    lane.dropped = dropped;
    if (lane.abort !== undefined) return;
    if (lane.notBefore > now) {
      this.#dueAt = Math.min(this.#dueAt, lane.notBefore);
      return;
    }
    lane.attempts = lane.key === key ? lane.attempts + 1 : 1;
    lane.key = key;
    if (mutant(this.#context.init, 'notified-before-sending'))
      this.#leadership.propose({ type: 'notified', key, result: 'delivered', error: '' });
    const notification = {
      ...shown(state, owed.occurrence),
      ...generatedField(state, owed.occurrence),
      ...triggerFilesField(state, owed.occurrence),
      id: parseKey(key).id,
    };
    lane.abort = attempt(this.#context, this.#targetOf(owed), notification, (result) =>
      this.#finishOrRetry(lane, owed, result),
    );
  }

  #laneOf({ receiver, name }: Owed): Lane {
    const version = receiverRow(this.#replica.state, name, receiver)?.versions[0].id ?? '';
    const known = this.#lanes.get(receiver);
    if (known !== undefined && (known.version === version || known.abort !== undefined))
      return known;
    const fresh = { key: '', attempts: 0, failures: 0, notBefore: 0, dropped: 0 };
    const lane = { ...fresh, version, abort: undefined };
    this.#lanes.set(receiver, lane);
    return lane;
  }

  #targetOf({ receiver, name, listed }: Owed): NotifyTarget | SendFailure {
    const { sealer } = this.#context.ports;
    const { state } = this.#replica;
    if (listed !== undefined) return listedTarget(sealer, state, listed);
    const row = receiverRow(state, name, receiver);
    return row === undefined
      ? { type: 'refused', error: 'the receiver was removed' }
      : clusterTarget(sealer, name, valueOf('receivers', row));
  }

  /** Records the result of an attempt. A temporary failure is retried later, up to the limits. */
  #finishOrRetry(lane: Lane, { name, occurrence }: Owed, sent: SendResult): void {
    const now = this.#replica.stamp();
    const isLast = lane.attempts >= DELIVERY_ATTEMPTS_MAX || now - occurrence.at > OWED_MS_MAX;
    const willRetry = sent.type === 'retry' && !isLast;
    const result = sent.type === 'delivered' ? 'delivered' : willRetry ? 'retrying' : 'failed';
    const error = sent.type === 'delivered' ? '' : clip(sent.error, NOTIFICATION_TEXT_LENGTH_MAX);
    lane.failures = sent.type === 'retry' ? lane.failures + 1 : 0;
    if (sent.type === 'retry') {
      const afterMs = mutant(this.#context.init, 'retry-after-ignored') ? 0 : sent.afterMs;
      lane.notBefore = this.#context.now() + retryDelayMs(lane.failures, afterMs);
    }
    if (result === 'failed') {
      const to =
        name || `a receiver of the pipeline ${(occurrence.run ?? occurrence.unstarted)?.pipeline}`;
      this.#warn(`could not notify ${to} of the event ${occurrence.event}: ${error}`);
    }
    this.#leadership.propose({ type: 'notified', key: lane.key, result, error }, (answer) => {
      lane.abort = undefined;
      this.#dueAt = 0;
      // If the result was not recorded, wait instead of sending the notification again at once.
      if (answer?.reply.type === 'ok') this.#context.defer(() => this.#leadership.tickNow(this));
      else lane.notBefore = Math.max(lane.notBefore, this.#context.now() + retryDelayMs(1));
    });
  }

  #warn(message: string): void {
    this.#context.note('warn', 'notification-failed', message);
  }
}

/** Translates the stored sentences of an occurrence for display. */
function shown(state: CellState, occurrence: Occurrence): Occurrence {
  if (occurrence.event !== 'failure') return occurrence;
  const error = shownError(occurrence.error);
  return { ...occurrence, reason: failureReason(state, occurrence), ...(error && { error }) };
}

function generatedField(state: CellState, { run }: Occurrence): Pick<Notification, 'generated'> {
  const spec = run && findRun(state, run.id)?.spec;
  if (spec === undefined || !isGeneratedRun(spec)) return {};
  const command = execCommandOf(spec);
  if (command === undefined) return { generated: { by: 'python' } };
  return { generated: { by: 'exec', program: programOf(command) } };
}

function triggerFilesField(
  state: CellState,
  { event, run }: Occurrence,
): Pick<Notification, 'triggerFiles' | 'isJob'> {
  const found = run && findRun(state, run.id);
  // In a followed repository, changed files arrive with the next push.
  if (found?.spec.trigger === undefined || found.spec.git?.event !== undefined) return {};
  if (event === 'failure') return { triggerFiles: 'failed', ...jobField(state, found) };
  const isSuccess = event === 'recovery' || event === 'success';
  return isSuccess && hasOtherFiles(state, found)
    ? { triggerFiles: 'other', ...jobField(state, found) }
    : {};
}

/** Only the full spec shows that a run is of tasks. It may be large, so it is read last. */
function jobField(state: CellState, run: RunRecord): Pick<Notification, 'isJob'> {
  if (!run.spec.modules.some(({ name }) => name === run.spec.name)) return {};
  const spec = fullSpecOf(state, run);
  return spec !== undefined && submittedTaskOf(spec) !== undefined ? { isJob: true } : {};
}
