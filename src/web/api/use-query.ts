/** Hooks that load API data into a component, and keep it up to date. */
import { signal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { errorText, get, type AnswerOf, type Fields, type Path } from './api.ts';

const REST_MS_MAX = 15_000;

/** Counts the calls of `reloadAll`. */
const reloads = signal(0);

export interface Loaded<T> {
  /** The latest response, or undefined until one arrives. It is kept while later requests fail. */
  readonly value?: T | undefined;
  /** Why the latest request failed, or ''. */
  readonly error: string;
}

interface LoadOptions {
  /** The delay between a response and the next request. By default, there is only one request. */
  readonly everyMs?: number;
  /** The delay is at least this many times the duration of the request, which bounds the load. */
  readonly restFactor?: number;
  /** A change repeats the request. The previous value stays until the new one arrives. */
  readonly version?: string | number;
}

/** Repeats the requests for everything on screen, after a change. */
export function reloadAll(): void {
  reloads.value++;
}

/**
 * Loads the response of a GET operation.
 * @param fields False loads nothing.
 */
export function useQuery<P extends Path<'GET'>>(
  path: P,
  fields: Fields<'GET', P> | false,
  options: LoadOptions = {},
): Loaded<AnswerOf<'GET', P>> {
  // A poll keeps the usual timeout, so that a request that hangs does not stop the polling.
  const load = async (left: AbortSignal) =>
    fields === false ? undefined : get(path, fields, options.everyMs ? undefined : left);
  return useLoaded(load, { ...options, key: JSON.stringify([path, fields]) });
}

/**
 * Calls `load`, and polls while the tab is visible. Slow requests never pile up.
 * @param options `key` identifies what is loaded. A change discards the previous value.
 */
export function useLoaded<T>(
  load: (left: AbortSignal, previous: T | undefined) => Promise<T | undefined>,
  { key = '', everyMs = 0, restFactor = 0, version }: LoadOptions & { readonly key?: string },
): Loaded<T> {
  const state = useSignal<Loaded<T> & { readonly key: string }>({ key, error: '' });
  const current = (): Loaded<T> => (state.value.key === key ? state.value : { error: '' });
  const latest = useRef(load);
  latest.current = load;
  useEffect(() => {
    const left = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const poll = async (): Promise<void> => {
      const [began, before] = [performance.now(), current()];
      const next = await latest.current(left.signal, before.value).then(
        (value) => ({ key, value, error: '' }),
        (error: unknown) => ({ key, value: before.value, error: errorText(error) }),
      );
      if (left.signal.aborted) return;
      if (next.value !== before.value || next.error !== before.error) state.value = next;
      if (everyMs > 0) wait(Math.min(restFactor * (performance.now() - began), REST_MS_MAX));
    };
    const wait = (restMs = 0): void => {
      timer = setTimeout(() => (document.hidden ? wait() : void poll()), Math.max(everyMs, restMs));
    };
    void poll();
    return () => {
      left.abort();
      clearTimeout(timer);
    };
  }, [key, everyMs, version, reloads.value]);
  return current();
}
