/** A hook that loads a filtered list of runs and keeps it up to date. */
import { effect, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { RunListJson } from '../../http/views/run-lists.ts';
import { ApiError, nodeNow, errorText, get, type Fields, nonEmpty } from '../api/api.ts';
import { runs } from '../api/cluster.ts';

/** The pause between two requests is at least this many times as long as the last one took. */
const PAUSE_FACTOR = 3;
/** Without any event, the list is reloaded this often, because runs leave its time range. */
const IDLE_MS = 60_000;

interface Loaded {
  /** The latest response. It stays while a changed query is loading, so that nothing flickers. */
  readonly list?: RunListJson | undefined;
  readonly error?: string;
  /** Whether `list` is the response to an earlier query. */
  readonly isOutdated?: boolean;
}

/**
 * @param filter The query parameters of `GET runs`; empty ones are omitted. Undefined loads nothing.
 * @param options `periodMs` limits the list to recent runs, and `pauseMs` spaces the requests.
 */
export function useRunList(
  filter: Fields<'GET', 'runs'> | undefined,
  { periodMs = 0, pauseMs = 500 } = {},
): Loaded {
  const loaded = useSignal<Loaded & { readonly key?: string }>({});
  const key = JSON.stringify([filter, periodMs]);
  useEffect(() => {
    if (filter === undefined) return undefined;
    const ended = new AbortController();
    let isLoading = false;
    let isOutdated = false;
    const load = async (): Promise<void> => {
      isOutdated = true;
      if (isLoading) return;
      isLoading = true;
      while (isOutdated && !ended.signal.aborted) {
        isOutdated = false;
        const began = performance.now();
        const since = periodMs > 0 ? new Date(nodeNow() - periodMs).toISOString() : undefined;
        try {
          const list = await get('runs', nonEmpty({ ...filter, since }), ended.signal);
          loaded.value = { key, list };
        } catch (error) {
          if (ended.signal.aborted) return;
          const isRefused = error instanceof ApiError && error.status < 500;
          isOutdated ||= !isRefused;
          loaded.value = {
            ...loaded.peek(),
            list: isRefused ? undefined : loaded.peek().list,
            error: errorText(error),
          };
        }
        const rest = Math.max(pauseMs, PAUSE_FACTOR * (performance.now() - began));
        await new Promise((resolve) => setTimeout(resolve, rest));
      }
      isLoading = false;
    };
    const timer = setInterval(() => void (document.hidden || load()), IDLE_MS);
    const endWatch = effect(() => {
      void runs.value;
      void load();
    });
    return () => {
      ended.abort();
      endWatch();
      clearInterval(timer);
    };
  }, [key]);
  return filter === undefined ? {} : { ...loaded.value, isOutdated: loaded.value.key !== key };
}
