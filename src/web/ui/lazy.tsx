/** Lazy loading of code chunks. */
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect } from 'preact/hooks';

/**
 * Returns a component that calls `load` when it is first mounted and passes the loaded chunk to its
 * child function.
 */
export function lazy<Part>(
  load: () => Promise<Part>,
): (props: { readonly children: (part: Part) => ComponentChildren }) => ComponentChildren {
  const state = signal<{ readonly part: Part } | 'loading' | 'failed'>('loading');
  return function Late({ children }) {
    useLayoutEffect(() => {
      if (typeof state.peek() === 'object') return;
      state.value = 'loading';
      void load().then(
        (part) => (state.value = { part }),
        () => (state.value = 'failed'),
      );
    }, []);
    if (state.value === 'failed')
      return (
        <p class="reason load-failed" role="alert">
          This view failed to load. The node may be down or may have been upgraded. Reload the page.
        </p>
      );
    return state.value === 'loading' ? <p aria-busy="true" /> : children(state.value.part);
  };
}
