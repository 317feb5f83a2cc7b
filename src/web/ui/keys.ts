/** Keyboard shortcuts that work on every page. */
import { signal } from '@preact/signals';

/** The open dialog: search, keyboard shortcuts, the phone's menu, or '' for none. */
export const overlay = signal<'find' | 'keys' | 'more' | ''>('');

addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return;
  const wanted = ({ '/': 'find', '?': 'keys' } as const)[event.key];
  if (wanted === undefined || isTyping(event.target)) return;
  event.preventDefault();
  overlay.value = wanted;
});

/** Whether the target is a form field, where `/` and `?` are ordinary characters. */
function isTyping(target: EventTarget | null): boolean {
  return target instanceof Element && target.matches('input, textarea, select, [contenteditable]');
}
