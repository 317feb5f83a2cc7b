/**
 * Sends state-changing requests with an idempotency key, so that repeating one is harmless. It also
 * shows the warning that the node returns for such a request during a network partition.
 */
import type { Method } from '../../api/target.ts';
import { uuidV7 } from '../../core/lib/uuid-v7.ts';
import type { WarningJson } from '../../http/views/common.ts';
import { go } from '../route.ts';
import { toast } from '../ui/toasts.tsx';
import { nodeNow, ApiError, call, urlOf, type AnswerOf, type Fields, type Path } from './api.ts';
import { reloadAll } from './use-query.ts';

/**
 * A repeated click reuses the idempotency key for this long. A later click is a new request,
 * because another user may have undone the first one.
 */
const REPEAT_MS = 120_000;

/**
 * The latest request for each target (such as `runs/RUN`) whose outcome is still unknown. Clicking
 * again resends it with the same idempotency key. A different request for that target replaces the
 * entry, so that in pause, resume, pause the second pause gets a new key.
 */
const unconfirmed = new Map<
  string,
  { readonly request: string; readonly key: string; readonly at: number }
>();

/**
 * Sends a POST request with an idempotency key, and returns the parsed response.
 * @param path `TARGET:VERB`, such as `runs/{run}:cancel`.
 * @param intent Distinguishes requests that look the same, such as a first and a second cancel.
 * @throws ApiError on an error response, or TypeError if the node does not respond.
 */
export async function write<P extends Path<'POST'>>(
  path: P,
  fields: Fields<'POST', P>,
  intent = '',
): Promise<AnswerOf<'POST', P>> {
  const target = urlOf(path.slice(0, path.lastIndexOf(':')), fields);
  const request = JSON.stringify([path, fields, intent]);
  const earlier = unconfirmed.get(target);
  const key =
    earlier?.request === request && Date.now() - earlier.at < REPEAT_MS
      ? earlier.key
      : uuidV7(nodeNow(), crypto.getRandomValues(new Uint8Array(10)));
  unconfirmed.set(target, { request, key, at: Date.now() });
  const settle = (): void => {
    if (unconfirmed.get(target)?.key === key) unconfirmed.delete(target);
  };
  try {
    const answer = await call('POST', path, fields, { headers: { 'idempotency-key': key } });
    settle();
    const { warning } = answer as WarningJson;
    if (warning) toast(warning.message, 'warning');
    return answer;
  } catch (error) {
    if (error instanceof ApiError && error.status < 500) settle();
    throw error;
  }
}

/**
 * Changes a named resource, such as a trigger or a secret. It then reloads the data on screen,
 * because even a failed request may have had effect.
 */
export function change<M extends Method, P extends Path<M>>(
  method: M,
  path: P,
  fields: Fields<M, P>,
): Promise<AnswerOf<M, P>> {
  return call(method, path, fields).finally(reloadAll);
}

/** Starts a new run from an earlier one, and navigates to it. */
export async function rerun(
  run: string,
  body?: Fields<'POST', 'runs/{run}:rerun'>['body'],
): Promise<void> {
  const { runId } = await write('runs/{run}:rerun', { run, body });
  go(`/runs/${runId}`);
}

/** Starts the latest commit of a followed repository's ref, and navigates to its run. */
export async function rebuild(trigger: string, ref: string): Promise<void> {
  const { runId } = await write('triggers/{trigger}:run', { trigger, body: { ref } });
  go(`/runs/${runId}`);
}
