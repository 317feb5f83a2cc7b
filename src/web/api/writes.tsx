/** Sends writes so that repeating one is harmless, and shows the warning of a write during a partition. */
import { signal } from '@preact/signals';
import { uuidV7 } from '../../core/lib/uuid-v7.ts';
import type { WarningJson } from '../../io/http/views/common.ts';
import { nodeNow, ApiError, apiPost } from './api.ts';

/** A click after this long is a new request, because somebody may have undone the first one. */
const REPEAT_MS = 120_000;

const warning = signal('');

/**
 * The latest write to each target while its outcome is unknown. Clicking again repeats it under the
 * same key. Another write to that target replaces it, so that a later pause is not taken for an
 * earlier one.
 */
const unconfirmed = new Map<
  string,
  { readonly request: string; readonly key: string; readonly at: number }
>();

/**
 * @param path `TARGET:VERB`, such as `runs/RUN:cancel`.
 * @param intent distinguishes requests that look the same, such as a first and a second cancel.
 * @throws Refusal, TypeError
 */
export async function write(path: string, body?: unknown, intent = ''): Promise<unknown> {
  const target = path.slice(0, path.lastIndexOf(':'));
  const request = JSON.stringify([path, body, intent]);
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
    const answer = (await apiPost(path, body, { 'idempotency-key': key })) as WarningJson;
    settle();
    warning.value = answer.warning?.message ?? '';
    return answer;
  } catch (error) {
    if (error instanceof ApiError && error.status < 500) settle();
    throw error;
  }
}

export function PartitionWarning() {
  if (warning.value === '') return null;
  return (
    <p role="alert" class="warning row notice">
      {warning.value}
      <button type="button" onClick={() => (warning.value = '')}>
        Dismiss
      </button>
    </p>
  );
}
