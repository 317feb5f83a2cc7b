/** A hook that polls for data, reports errors, and can be refreshed after a write. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { errorText } from '../ui/toasts.tsx';

/** The delay after a request is at least this many times its duration, which bounds the load. */
const REST_FACTOR = 10;
const REST_MS_MAX = 15_000;

export interface Polled<T> {
  /** The latest response. It is kept when a later request fails. */
  readonly value: T | undefined;
  /** Why the latest request failed, or '' if it succeeded. */
  readonly error: string;
  readonly refresh: () => void;
}

/**
 * Calls `load` again `everyMs` after each response, so that slow requests never pile up.
 * @param key A change of this value causes an immediate request.
 */
export function usePolled<T>(load: () => Promise<T>, everyMs: number, key = ''): Polled<T> {
  const value = useSignal<T | undefined>(undefined);
  const error = useSignal('');
  const refreshes = useSignal(0);
  useEffect(() => {
    let isWanted = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const poll = async (): Promise<void> => {
      const began = performance.now();
      try {
        const loaded = document.hidden ? value.peek() : await load();
        if (isWanted) [value.value, error.value] = [loaded, ''];
      } catch (failure) {
        if (isWanted) error.value = errorText(failure);
      }
      const restMs = Math.min(REST_FACTOR * (performance.now() - began), REST_MS_MAX);
      if (isWanted) timer = setTimeout(() => void poll(), Math.max(everyMs, restMs));
    };
    void poll();
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [key, everyMs, refreshes.value]);
  return { value: value.value, error: error.value, refresh: () => void (refreshes.value += 1) };
}
