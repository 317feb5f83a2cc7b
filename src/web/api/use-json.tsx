/** A hook that loads one API response and reports why it could not be loaded. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { errorText } from '../ui/toasts.tsx';
import { apiFetch } from './api.ts';

interface Loaded<Json> {
  readonly value?: Json;
  readonly problem?: string;
}

/**
 * Returns an empty object until the response arrives.
 * @param version A change repeats the request. The previous value stays until the new one arrives.
 */
export function useJson<Json>(path: string, version: string | number = ''): Loaded<Json> {
  const loaded = useSignal<Loaded<Json> & { readonly path: string }>({ path });
  useEffect(() => {
    const wanted = new AbortController();
    void apiFetch(path, { signal: wanted.signal })
      .then(async (response) => ({ value: (await response.json()) as Json }))
      .catch((error: unknown) => ({ problem: errorText(error) }))
      .then((result) => wanted.signal.aborted || (loaded.value = { path, ...result }));
    return () => wanted.abort();
  }, [path, version]);
  return loaded.value.path === path ? loaded.value : {};
}
