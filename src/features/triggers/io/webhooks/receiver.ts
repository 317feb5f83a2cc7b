/**
 * Turns webhook deliveries into runs. Senders wait only a few seconds and rarely retry, so the work
 * continues after they hang up, and every verified delivery that fails is recorded with its trigger.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { usesShares } from '../../../../core/cell/spec/shares/uses-shares.ts';
import { errorMessage, isSkeinError, SkeinError, type ErrorCode } from '../../../../errors.ts';
import type { Observer } from '../../../../ports/observer.ts';
import type { RunSpec } from '../../../../core/cell/spec/types.ts';
import { isObjectId } from '../../../../pipeline/text/ref-names.ts';
import type { Forge } from '../../../../records/automation/repository.ts';
import type { WebhookSettings } from '../../../../records/automation/webhook.ts';
import { COMPILE_RETRY_MS_MAX } from '../../../../records/automation/trigger-limits.ts';
import type { FireAnswer, FireRequest, TriggerApi, TriggerView } from '../../../../runtime/api.ts';
import type { SecretReader } from '../../../../runtime/secrets/trigger-secrets.ts';
import { recompile } from '../recompile.ts';
import type { NodeBlobs } from '../../../../io/blobs/node-blobs.ts';
import { revisionsOfDelivery, textOf } from '../../../repositories/io/forges/revisions.ts';
import {
  authenticate,
  notAuthenticated,
  type Authenticated,
  type AuthenticateInit,
} from './authenticate.ts';
import { payloadOf, type Delivery } from './delivery.ts';
import { DELIVERIES_PENDING_MAX, DELIVERY_ANSWER_MS, DELIVERY_RETRY_MS_MAX } from './limits.ts';
import {
  eventOf,
  parse,
  pushedRefOf,
  readDelivery,
  type Push,
  type WantedDelivery,
} from './read-delivery.ts';
import { SignatureRecord } from './signature-record.ts';
import { isCheckedEachRun } from '../../core/outline.ts';
import { isSameRef } from '../../../../core/cell/occasions/replacement.ts';

export interface ReceiverInit {
  readonly triggers: TriggerApi;
  readonly blobs: NodeBlobs;
  readonly observer: Observer;
  /** The name of this node. */
  readonly node: string;
  /** @throws SkeinError SECRET_UNAVAILABLE */
  readonly secretOf: SecretReader;
}

export type DeliveryAnswer =
  | { readonly status: 'started' | 'duplicate'; readonly runId: string }
  | { readonly status: 'ignored' | 'pending'; readonly reason: string };

/**
 * The deliveries for one trigger that this node is working on, oldest first. Each promise is
 * fulfilled when the later ones need not wait for its delivery.
 */
type Queue = Set<Promise<void>>;

/** The errors that end when the cluster has a leader again. */
const passing: ReadonlySet<ErrorCode> = new Set(['NO_LEADER', 'NO_QUORUM', 'CELL_CLOSED']);
const RETRY_MS = 250;
/** The errors for which a recorded delivery is prepared again. */
const retried: ReadonlySet<ErrorCode> = new Set([
  'SOURCE_FETCH_FAILED',
  'SHARE_UNAVAILABLE',
  'BLOB_DISK_FULL',
]);
const PREPARE_RETRY_MS = 5000;
/** A delivery starts over at most this often because its trigger was edited. */
const RESTARTS_MAX = 3;
/** Strangers can cause some warnings, so at most one of them is logged in this time. */
const WARNING_EVERY_MS = 10_000;

export class WebhookReceiver {
  readonly #init: ReceiverInit;
  readonly #closing = new AbortController();
  /** The queues by trigger ID. */
  readonly #queues = new Map<string, Queue>();
  readonly #signatures: SignatureRecord;
  #warnedAtMs = -Infinity;

  constructor(init: ReceiverInit) {
    this.#init = init;
    this.#signatures = new SignatureRecord(init.triggers);
  }

  /** @throws SkeinError UNAUTHORISED, LIMIT_EXCEEDED, or the reason why the run could not start. */
  receive(name: string, delivery: Delivery): Promise<DeliveryAnswer> {
    return new Promise((resolve, reject) => {
      const answerAt = performance.now() + DELIVERY_ANSWER_MS;
      const pending = (work: string): void =>
        resolve({
          status: 'pending',
          reason: `${work}; \`skein trigger view\` shows the outcome`,
        });
      const onRecorded = (work: string): void =>
        void setTimeout(pending, Math.max(0, answerAt - performance.now()), work).unref();
      this.#deliver(name, delivery, onRecorded).then(resolve, reject);
    });
  }

  /** Aborts all fetches. Their deliveries stay in the history of their triggers. */
  close(): void {
    this.#closing.abort();
  }

  /** @param onRecorded Called when the delivery is in the trigger's history, before a fetch. */
  async #deliver(
    name: string,
    delivery: Delivery,
    onRecorded: (work: string) => void,
  ): Promise<DeliveryAnswer> {
    const receivedAtMs = Date.now();
    const init: AuthenticateInit = {
      ...this.#init,
      onProblem: (message) => this.#warnRarely(message),
      onVerdict: (trigger, isValid) => {
        if (!isValid)
          this.#warnRarely(
            `a delivery for trigger ${trigger.name} from ${delivery.address ?? 'this host'} had a bad signature`,
          );
        this.#signatures.note(trigger, isValid);
      },
    };
    for (let restarts = 0; ; restarts++) {
      const hook = await this.#retried(() => authenticate(init, name, delivery, receivedAtMs));
      const { settings } = hook;
      if ('forge' in settings) {
        const reported = await this.#report(hook, settings.forge, delivery).catch(
          (error: unknown) => {
            this.#warn(`a delivery for trigger ${name} was refused: ${errorMessage(error)}`);
            throw error;
          },
        );
        if (reported !== 'changed') return reported;
        if (restarts < RESTARTS_MAX) continue;
        throw new SkeinError('TRIGGER_CHANGED', 'the trigger was edited in the meantime');
      }
      let answer: FireAnswer;
      let push: Push | undefined;
      try {
        const wanted = readDelivery(settings, delivery);
        if (typeof wanted === 'string') return { status: 'ignored', reason: wanted };
        push = wanted.push;
        answer = await this.#enqueue({ ...hook, settings }, wanted, onRecorded);
        if (answer.outcome === 'skipped' && answer.reason === 'changed') {
          if (restarts < RESTARTS_MAX) continue;
          throw new SkeinError('REQUEST_INVALID', answer.message, { status: 409 });
        }
      } catch (error) {
        answer = await this.#recordFailure(hook, push, error);
      }
      return answerOf(answer);
    }
  }

  /** Stores the revisions of a delivery for a followed repository. The leader then builds them. */
  async #report(
    { trigger }: Authenticated,
    forge: Forge,
    delivery: Delivery,
  ): Promise<DeliveryAnswer | 'changed'> {
    const json = parse(payloadOf(delivery));
    const revisions = revisionsOfDelivery(forge, eventOf(forge.kind, delivery, json), json);
    if (typeof revisions === 'string') return { status: 'ignored', reason: revisions };
    // GitLab has its own field for a push to a merge request.
    const before = textOf(json, 'before') || textOf(json, 'object_attributes.oldrev');
    const request = { trigger, revisions, ...(isObjectId(before) && { before }) };
    const answer = await this.#retried(() => this.#init.triggers.report(request));
    if (answer === 'removed') throw notAuthenticated();
    if (answer === 'changed') return answer;
    return answer === 'known'
      ? { status: 'ignored', reason: 'the cluster already knows of this change' }
      : {
          status: 'pending',
          reason: 'the change is queued; `skein trigger view` shows the outcome',
        };
  }

  /** Runs start in the order of their deliveries, so that a slow fetch cannot put an old commit last. */
  #enqueue(
    hook: Authenticated<WebhookSettings>,
    wanted: WantedDelivery,
    onRecorded: (work: string) => void,
  ): Promise<FireAnswer> {
    const { trigger } = hook;
    const queue: Queue = this.#queues.get(trigger.id) ?? new Set();
    if (queue.size >= DELIVERIES_PENDING_MAX)
      throw new SkeinError(
        'LIMIT_EXCEEDED',
        `this node was already working on ${DELIVERIES_PENDING_MAX} deliveries for the trigger`,
        { retryable: true },
      );
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    const turn = { begun: Promise.all(queue), end };
    this.#queues.set(trigger.id, queue.add(ended));
    return this.#start(hook, wanted, turn, onRecorded).finally(() => {
      end();
      queue.delete(ended);
      if (queue.size === 0) this.#queues.delete(trigger.id);
    });
  }

  async #start(
    hook: Authenticated<WebhookSettings>,
    wanted: WantedDelivery,
    turn: { readonly begun: Promise<unknown>; readonly end: () => void },
    onRecorded: (work: string) => void,
  ): Promise<FireAnswer> {
    const { fetches } = hook.settings;
    const givesUpAt = performance.now() + COMPILE_RETRY_MS_MAX;
    const isRecorded = fetches || usesShares(hook.trigger.spec);
    if (isRecorded) {
      // This also spares the fetch for a redelivery, and for a trigger that is full.
      const commit = wanted.push?.commit.slice(0, 12) ?? 'the source';
      const detail = `${this.#init.node} was ${fetches ? `fetching ${commit}` : 'listing a share'}`;
      const answer = await this.#fire(hook, wanted.push, {
        withheld: { reason: 'fetching', detail },
      });
      if (answer.outcome !== 'skipped' || answer.reason !== 'fetching') return answer;
      onRecorded(fetches ? 'the commit is still being fetched' : 'a share is still being listed');
    }
    const { push } = wanted;
    const earlier = isRecorded && push ? await this.#entriesOfRef(hook, push) : [];
    // The retries of a push end once a newer commit has a run, which they must not undo.
    const isOvertaken = async (): Promise<boolean> =>
      push !== undefined && this.#isOvertaken(hook, push, earlier);
    await turn.begun;
    for (let failure: SkeinError | undefined; ;) {
      try {
        const spec = await this.#compile(hook, wanted);
        if (failure === undefined || !(await isOvertaken()))
          return await this.#fire(hook, push, spec && { spec });
      } catch (error) {
        // Only a recorded delivery may wait, because its sender has been answered.
        if (!isRecorded || !isSkeinError(error) || !retried.has(error.code)) throw error;
        failure = error;
      }
      if (performance.now() > givesUpAt || (await isOvertaken())) throw failure;
      // The commit may no longer exist, so later deliveries do not wait for it.
      if (push !== undefined && failure?.code === 'SOURCE_FETCH_FAILED') turn.end();
      await sleep(PREPARE_RETRY_MS, undefined, { signal: this.#closing.signal });
    }
  }

  /** Returns the deliveries for the ref of a push that are in the trigger's history. */
  async #entriesOfRef({ trigger }: Authenticated, push: Push): Promise<TriggerView['history']> {
    const { history } = await this.#retried(() => this.#init.triggers.get(trigger.id));
    const ref = pushedRefOf(push);
    return history.filter(
      ({ kind, subject }) => kind === 'webhook' && subject && isSameRef(subject, ref),
    );
  }

  /** @param earlier The deliveries for its ref that were known when the push was recorded. */
  async #isOvertaken(
    hook: Authenticated,
    push: Push,
    earlier: TriggerView['history'],
  ): Promise<boolean> {
    return (await this.#entriesOfRef(hook, push)).some(
      ({ id, outcome }) => outcome === 'fired' && !earlier.some((one) => one.id === id),
    );
  }

  /** Returns undefined if the delivery changes nothing in the registered run. */
  async #compile(
    { trigger, settings }: Authenticated<WebhookSettings>,
    { payload, params: mapped, plainParams, push }: WantedDelivery,
  ): Promise<RunSpec | undefined> {
    const { blobs, secretOf } = this.#init;
    const { placeholders = [] } = trigger;
    const params = { ...mapped };
    if (settings.payload !== '')
      params[settings.payload] = { cid: (await blobs.putBytes(payload)).cid, name: 'payload.json' };
    const isFixed = !usesShares(trigger.spec) && !isCheckedEachRun(trigger.spec);
    if (placeholders.length + Object.keys(params).length === 0 && isFixed) return undefined;
    const fetch = async ({ secret }: { readonly secret?: string }) => ({
      ...push,
      credentials:
        secret === undefined ? undefined : await this.#retried(() => secretOf(secret, trigger)),
      signal: this.#closing.signal,
    });
    return recompile(trigger, { params, plainParams, fetch }, blobs);
  }

  #fire(
    { trigger, id, hasOwnId, address }: Authenticated,
    push: Push | undefined,
    more: Pick<FireRequest, 'spec' | 'withheld'> = {},
  ): Promise<FireAnswer> {
    const { triggers, node } = this.#init;
    const by = { name: 'webhook', address, node };
    const pushed = push && { push: pushedRefOf(push) };
    const occasion = { kind: 'webhook', id, hasOwnId } as const;
    return this.#retried(() =>
      triggers.fire({ trigger, version: trigger.version, occasion, by, ...pushed, ...more }),
    );
  }

  /**
   * Records why a delivery started no run, and throws the error again. It returns only if the
   * delivery turns out to have a run after all.
   */
  async #recordFailure(
    hook: Authenticated,
    push: Push | undefined,
    error: unknown,
  ): Promise<FireAnswer> {
    const detail = errorMessage(error);
    this.#warn(`a delivery for trigger ${hook.trigger.name} started no run: ${detail}`);
    const withheld = { reason: 'failed', detail } as const;
    const answer = await this.#fire(hook, push, { withheld }).catch(() => undefined);
    if (answer?.outcome === 'duplicate') return answer;
    throw error;
  }

  async #retried<T>(request: () => Promise<T>): Promise<T> {
    const end = performance.now() + DELIVERY_RETRY_MS_MAX;
    for (;;) {
      if (this.#closing.signal.aborted)
        throw new SkeinError('NODE_STOPPING', 'the node is stopping');
      try {
        return await request();
      } catch (error) {
        if (!isSkeinError(error) || !passing.has(error.code)) throw error;
        if (performance.now() > end) {
          this.#warnRarely(`a delivery was dropped: ${error.message}`);
          // The sender may be a stranger, and the message can name nodes.
          throw new SkeinError(error.code, 'The cluster is not available');
        }
      }
      await sleep(RETRY_MS);
    }
  }

  #warn(message: string): void {
    this.#init.observer.notify({ level: 'warn', event: 'webhook-failed', message });
  }

  #warnRarely(message: string): void {
    if (performance.now() - this.#warnedAtMs < WARNING_EVERY_MS) return;
    this.#warnedAtMs = performance.now();
    this.#warn(message);
  }
}

function answerOf(answer: FireAnswer): DeliveryAnswer {
  if (answer.outcome !== 'skipped')
    return { status: answer.outcome === 'fired' ? 'started' : 'duplicate', runId: answer.runId };
  const { reason, message } = answer;
  if (reason === 'removed') throw notAuthenticated();
  // Only a cell that is still at the previous release's level cannot keep a delivery during a pause.
  if (reason === 'full' || reason === 'paused')
    throw new SkeinError('LIMIT_EXCEEDED', message, { retryable: true });
  if (reason === 'refused') throw new SkeinError('REQUEST_INVALID', message, { status: 422 });
  return { status: 'ignored', reason: message };
}
