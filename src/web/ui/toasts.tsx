/** Short messages that report the outcome of an action. */
import { signal } from '@preact/signals';
import { Icon, statuses, StatusIcon } from './icon.tsx';

const SUCCESS_MS = 5000;
const TOASTS_MAX = 3;

interface Toast {
  readonly text: string;
  readonly state: 'succeeded' | 'warning' | 'failed';
}

const toasts = signal<readonly Toast[]>([]);

/** Shows a message. A success disappears by itself; other messages stay until they are dismissed. */
export function toast(text: string, state: Toast['state'] = 'succeeded'): void {
  const added = { text, state };
  toasts.value = [...toasts.peek().filter((one) => one.text !== text), added].slice(-TOASTS_MAX);
  if (state === 'succeeded') setTimeout(() => dismiss(added), SUCCESS_MS);
}

function dismiss(gone: Toast): void {
  toasts.value = toasts.peek().filter((one) => one !== gone);
}

export function Toasts() {
  return (
    <div class="toasts" aria-live="polite">
      {toasts.value.map((one) => (
        <div
          key={one.text}
          class={`toast ${statuses[one.state][1]}`}
          role={one.state === 'succeeded' ? undefined : 'alert'}
        >
          <StatusIcon state={one.state} label="" />
          <span class="grow">{one.text}</span>
          <button
            type="button"
            class="button square small quiet"
            aria-label="Dismiss"
            onClick={() => dismiss(one)}
          >
            <Icon name="close" />
          </button>
        </div>
      ))}
    </div>
  );
}
