/** Keys that work on every view. */
import { signal } from '@preact/signals';

/** What lies over the page: the search for anything by name, the list of keys, or nothing. */
export const overlay = signal<'find' | 'keys' | ''>('');

addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return;
  const wanted = ({ '/': 'find', '?': 'keys' } as const)[event.key];
  if (wanted === undefined || isTyping(event.target)) return;
  event.preventDefault();
  overlay.value = wanted;
});

/** Both are letters where something is written. */
function isTyping(target: EventTarget | null): boolean {
  return target instanceof Element && target.matches('input, textarea, select, [contenteditable]');
}
