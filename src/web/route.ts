/**
 * Client-side routing. Selections and filters are stored in the URL, so that any view can be shared
 * as a link.
 */
import { computed, signal } from '@preact/signals';

const current = signal(new URL(location.href));

export const path = computed(() => current.value.pathname);

/** Returns false if the user wants to stay on the current page. */
let mayLeave: (() => boolean) | undefined;

addEventListener('popstate', () => {
  if (mayLeave?.() === false) history.pushState(null, '', current.value);
  else current.value = new URL(location.href);
});

/** Lets a page ask before the user leaves it. The returned function ends that. */
export function guardLeaving(check: () => boolean): () => void {
  mayLeave = check;
  return () => {
    if (mayLeave === check) mayLeave = undefined;
  };
}

/** Returns a query parameter, or '' if it is absent. */
export function query(name: string): string {
  return current.value.searchParams.get(name) ?? '';
}

/**
 * Navigates to another page.
 * @param parts Query parameters to set. An empty value removes the parameter.
 */
export function go(to: string, parts: Readonly<Record<string, string>> = {}): void {
  if (mayLeave?.() !== false) show(new URL(to, location.origin), parts, true);
}

/**
 * Updates query parameters; an empty value removes one. A history entry is added only if `isStep`
 * is true, so typing in a filter does not fill the history.
 */
export function setQuery(parts: Readonly<Record<string, string>>, isStep = false): void {
  // The selected log line and the log search belong to one module, so clear them when the module
  // changes.
  const ofModule = 'module' in parts ? { line: '', text: '' } : {};
  show(new URL(current.value), { ...ofModule, ...parts }, isStep);
}

function show(url: URL, parts: Readonly<Record<string, string>>, isStep: boolean): void {
  for (const [name, value] of Object.entries(parts))
    if (value === '') url.searchParams.delete(name);
    else url.searchParams.set(name, value);
  if (url.href === current.value.href) return;
  history[isStep ? 'pushState' : 'replaceState'](null, '', url);
  current.value = url;
}

/**
 * Whether this is a left click without modifier keys. Other clicks on links are left to the
 * browser.
 */
export function isUnmodifiedClick({
  button,
  ctrlKey,
  metaKey,
  shiftKey,
  altKey,
}: MouseEvent): boolean {
  return button === 0 && !ctrlKey && !metaKey && !shiftKey && !altKey;
}

/** The click handler for internal links, which navigates without reloading the page. */
export function follow(event: MouseEvent): void {
  const link = event.currentTarget as HTMLAnchorElement;
  if (!isUnmodifiedClick(event)) return;
  event.preventDefault();
  const from = location.pathname;
  go(link.href);
  if (link.pathname !== from) document.querySelector('.page')?.scrollTo(0, 0);
}
