/** Reads and changes the cluster's named resources: triggers, secrets, tokens and receivers. */
import { signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { WarningJson } from '../../http/views/common.ts';
import { errorText } from '../ui/toasts.tsx';
import { apiFetch } from './api.ts';

const ANSWER_MS = 20_000;

/** Counts the changes made in this tab. Each one reloads the resources on screen. */
const changes = signal(0);

export interface Resource<T> {
  /** The latest response, which is kept while later requests fail. */
  readonly value: T | undefined;
  /** Why the latest request failed, or ''. */
  readonly error: string;
}

/**
 * Loads a path, and reloads it periodically while the tab is visible.
 * @param path The API path, or '' to load nothing.
 * @param version A change of this value also reloads the path.
 */
export function useResource<T>(path: string, everyMs: number, version = ''): Resource<T> {
  const state = useSignal<Resource<T> & { path: string }>({ path, value: undefined, error: '' });
  const current = (): Resource<T> =>
    state.value.path === path ? state.value : { value: undefined, error: '' };
  useEffect(() => {
    let isWanted = path !== '';
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async (): Promise<void> => {
      const next = await apiFetch(path, { signal: AbortSignal.timeout(ANSWER_MS) })
        .then(async (response) => ({ value: (await response.json()) as T, error: '' }))
        .catch((error: unknown) => ({ value: current().value, error: errorText(error) }));
      if (!isWanted) return;
      state.value = { path, ...next };
      wait();
    };
    const wait = (): void => {
      timer = setTimeout(() => (document.hidden ? wait() : void load()), everyMs);
    };
    if (isWanted) void load();
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [path, everyMs, version, changes.value]);
  return current();
}

export function reloadResources(): void {
  changes.value++;
}

/**
 * Sends a change, and then reloads the resources, because even a failed request may have had effect.
 * @throws ApiError on an error response, or TypeError if the node does not respond.
 */
export async function change<T = WarningJson>(
  method: 'POST' | 'PUT' | 'DELETE',
  path: string,
  body?: object,
): Promise<T> {
  const content = body && {
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  const response = await apiFetch(path, { method, ...content }).finally(reloadResources);
  return (await response.json()) as T;
}
