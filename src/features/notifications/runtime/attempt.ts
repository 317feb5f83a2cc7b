/** Makes one attempt to send a notification, and computes the delay before the next one. */
import type { CellState } from '../../../core/cell/state/state.ts';
import type { ValueOf } from '../../../core/cell/tables/values.ts';
import { backoffMs } from '../../../core/lib/backoff.ts';
import { SkeinError } from '../../../errors.ts';
import type {
  Notification,
  NotifyTarget,
  SendFailure,
  SendResult,
} from '../../../ports/notifier.ts';
import type { Sealer } from '../../../ports/sealer.ts';
import { SECRET_REFERENCE, type RunReceiver } from '../../../records/automation/notifications.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { openSecret } from '../../../runtime/secrets/open-secret.ts';
import { openText } from '../../../runtime/secrets/sealed-text.ts';
import { addressSecret } from '../../../runtime/secrets/trigger-secrets.ts';
import { ATTEMPT_MS_MAX, BACKOFF_FIRST_MS, BACKOFF_MS_MAX, OWED_MS_MAX } from './limits.ts';

/** Decrypts the address of a receiver of the cluster. */
export function clusterTarget(
  sealer: Sealer,
  name: string,
  { sealed, format }: ValueOf<'receivers'>,
): NotifyTarget | SendFailure {
  const url = openText(sealer, { table: 'receivers', key: name }, sealed);
  if (url !== undefined) return { url, format };
  const error = 'the address is encrypted with a cluster key that the sending node does not have';
  return { type: 'retry', error: `${error}; add the receiver again` };
}

/** Fills in the secrets in the address of a receiver that a pipeline lists. */
export function listedTarget(
  sealer: Sealer,
  state: CellState,
  { url, format }: RunReceiver,
): NotifyTarget | SendFailure {
  let failure: SendFailure | undefined;
  const filled = url.replaceAll(SECRET_REFERENCE, (_reference, name: string) => {
    const secret = openSecret(sealer, addressSecret(state, name, url));
    if (!(secret instanceof SkeinError)) return secret.value;
    failure ??= { type: 'retry', error: secret.message };
    return '';
  });
  return failure ?? { url: filled, format };
}

/**
 * Sends a notification within a time limit, and calls `done` once in a later turn.
 * @param target A failure to determine the target is passed on as the result.
 * @returns A function that aborts the attempt, after which `done` is not called.
 */
export function attempt(
  context: NodeContext,
  target: NotifyTarget | SendFailure,
  notification: Omit<Notification, 'cluster'>,
  done: (result: SendResult) => void,
): () => void {
  const { notifier } = context.ports;
  if ('error' in target) return limitedAttempt(context, target, done);
  const cluster = context.init.clusterName;
  const send: Send =
    notifier === undefined
      ? { type: 'refused', error: 'this node cannot send notifications' }
      : (sent) => notifier.send(target, { ...notification, cluster }, sent);
  return limitedAttempt(context, send, done);
}

/** Starts a request and returns a function that aborts it, or says why there can be none. */
export type Send = SendFailure | ((done: (result: SendResult) => void) => () => void);

/** Makes any request under the rules of `attempt`. */
export function limitedAttempt(
  context: NodeContext,
  send: Send,
  done: (result: SendResult) => void,
): () => void {
  if (typeof send !== 'function') {
    const timer = context.after(0, () => done(send));
    return () => timer.cancel();
  }
  let isOver = false;
  const end = (): void => {
    isOver = true;
    timer.cancel();
    forgetStop();
  };
  const abort = (): void => {
    if (isOver) return;
    end();
    abortSend();
  };
  const timer = context.after(ATTEMPT_MS_MAX, () => {
    abort();
    done({ type: 'retry', error: `no answer within ${ATTEMPT_MS_MAX / 1000} s` });
  });
  const forgetStop = context.onStop(abort);
  const abortSend = send((result) => {
    if (isOver) return;
    end();
    done(result);
  });
  return abort;
}

/** @param failures The number of consecutive failed attempts, at least 1. */
export function retryDelayMs(failures: number, afterMs = 0): number {
  const fullMs = backoffMs(BACKOFF_FIRST_MS, BACKOFF_MS_MAX, failures - 1);
  return afterMs > fullMs ? Math.min(afterMs, OWED_MS_MAX) : fullMs;
}
