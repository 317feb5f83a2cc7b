/** The icons, the logo, and the shape, word and colour of each status. */

const shapes = {
  approval: (
    <>
      <rect
        x="2.2"
        y="2.2"
        width="11.6"
        height="11.6"
        rx="2.4"
        transform="rotate(45 8 8)"
        fill="currentColor"
        stroke="none"
      />
      <path class="knockout" d="M6.5 5.9v4.2M9.5 5.9v4.2" />
    </>
  ),
  asc: <path d="M8 13V3M4 7l4-4 4 4" />,
  bell: (
    <path d="M3 11.5c.8-1 1.2-2 1.2-4.7a3.8 3.8 0 0 1 7.6 0c0 2.7.4 3.7 1.2 4.7zM6.7 13.8h2.6" />
  ),
  box: <path d="M8 1.8 13.5 4.8v6.4L8 14.2 2.5 11.2V4.8zM2.7 5 8 8l5.3-3M8 8v6" />,
  browser: (
    <>
      <rect x="1.8" y="2.8" width="12.4" height="10.4" rx="2" />
      <path d="M1.8 6.2h12.4" />
    </>
  ),
  calendar: (
    <>
      <rect x="2.2" y="3.2" width="11.6" height="10.6" rx="2" />
      <path d="M2.2 6.8h11.6M5.3 1.8v2.5M10.7 1.8v2.5" />
    </>
  ),
  cancelled: (
    <>
      <circle cx="8" cy="8" r="6.2" />
      <path d="m3.8 12.2 8.4-8.4" />
    </>
  ),
  check: <path d="m3 8.5 3.2 3.2L13 4.5" />,
  clock: (
    <>
      <circle cx="8" cy="8" r="6.2" />
      <path d="M8 4.6V8l2.3 1.5" />
    </>
  ),
  close: <path d="m4 4 8 8M12 4l-8 8" />,
  code: <path d="M5.2 4.5 1.8 8l3.4 3.5M10.8 4.5 14.2 8l-3.4 3.5" />,
  commit: (
    <>
      <circle cx="8" cy="8" r="2.6" />
      <path d="M1.5 8h3.9M10.6 8h3.9" />
    </>
  ),
  copy: (
    <>
      <rect x="5.5" y="5.5" width="8" height="8" rx="1.6" />
      <path d="M10.5 3.2c0-.4-.4-.7-.8-.7H4A1.5 1.5 0 0 0 2.5 4v5.7c0 .4.3.8.7.8" />
    </>
  ),
  desc: <path d="M8 3v10M4 9l4 4 4-4" />,
  down: <path d="m4.5 6.5 3.5 3.5 3.5-3.5" />,
  download: <path d="M8 2.5v7.5M5 7.2l3 3 3-3M2.8 13.3h10.4" />,
  failed: (
    <>
      <rect x="1.4" y="1.4" width="13.2" height="13.2" rx="3" fill="currentColor" stroke="none" />
      <path class="knockout" d="m5.6 5.6 4.8 4.8M10.4 5.6l-4.8 4.8" />
    </>
  ),
  file: (
    <path d="M9 1.8H4.7a1.5 1.5 0 0 0-1.5 1.5v9.4a1.5 1.5 0 0 0 1.5 1.5h6.6a1.5 1.5 0 0 0 1.5-1.5V5.6zM9 1.8v3.8h3.8" />
  ),
  fit: <path d="M2.5 6V2.5H6M10 2.5h3.5V6M13.5 10v3.5H10M6 13.5H2.5V10" />,
  flask: (
    <path d="M5.8 2h4.4M6.5 2v4.2L2.9 12.3A1.1 1.1 0 0 0 3.9 14h8.2a1.1 1.1 0 0 0 1-1.7L9.5 6.2V2M4.4 10h7.2" />
  ),
  folder: (
    <path d="M2 4.3C2 3.6 2.6 3 3.3 3h2.8l1.5 1.8h5.1c.7 0 1.3.6 1.3 1.3v5.6c0 .7-.6 1.3-1.3 1.3H3.3C2.6 13 2 12.4 2 11.7z" />
  ),
  hook: <path d="M9 1.8 3.3 9h4.2L7 14.2 12.7 7H8.5z" />,
  info: (
    <>
      <circle cx="8" cy="8" r="6.2" />
      <path d="M8 7.5V11M8 5.1v.1" />
    </>
  ),
  key: (
    <>
      <circle cx="5.2" cy="10.8" r="2.9" />
      <path d="m7.3 8.7 6-6M11 5l2 2" />
    </>
  ),
  left: <path d="m9.5 4.5-3.5 3.5 3.5 3.5" />,
  lock: (
    <>
      <rect x="3" y="7" width="10" height="7" rx="1.7" />
      <path d="M5.3 7V5a2.7 2.7 0 0 1 5.4 0v2" />
    </>
  ),
  minus: <path d="M3 8h10" />,
  moon: <path d="M13.5 9.6A5.8 5.8 0 0 1 6.4 2.5a5.8 5.8 0 1 0 7.1 7.1z" />,
  more: (
    <g fill="currentColor" stroke="none">
      <circle cx="3.2" cy="8" r="1.2" />
      <circle cx="8" cy="8" r="1.2" />
      <circle cx="12.8" cy="8" r="1.2" />
    </g>
  ),
  nodes: (
    <>
      <rect x="2" y="2.5" width="12" height="4.5" rx="1.4" />
      <rect x="2" y="9" width="12" height="4.5" rx="1.4" />
      <path d="M4.6 4.75h.1M4.6 11.25h.1" />
    </>
  ),
  offline: (
    <>
      <path d="M5.1 1h5.8L15 5.1v5.8L10.9 15H5.1L1 10.9V5.1z" fill="currentColor" stroke="none" />
      <path class="knockout" d="M8 4.6v3.9M8 11.2v.1" />
    </>
  ),
  online: (
    <>
      <circle cx="8" cy="8" r="7" opacity=".18" fill="currentColor" stroke="none" />
      <circle cx="8" cy="8" r="3.6" fill="currentColor" stroke="none" />
    </>
  ),
  overview: (
    <>
      <rect x="2" y="2" width="5" height="7" rx="1.3" />
      <rect x="9.5" y="2" width="4.5" height="3.5" rx="1.2" />
      <rect x="9.5" y="8" width="4.5" height="6" rx="1.3" />
      <rect x="2" y="11.5" width="5" height="2.5" rx="1.1" />
    </>
  ),
  pause: <path d="M5.5 3.5v9M10.5 3.5v9" />,
  pending: <circle cx="8" cy="8" r="6.2" stroke-dasharray="1.9 2.97" />,
  pipeline: <path d="M1.8 6h4v4h-4zM10.2 2.2h4v4h-4zM10.2 9.8h4v4h-4zM5.8 8H8m2.2-3.8H8v7.6h2.2" />,
  play: <path d="M4.5 2.8v10.4L13 8z" />,
  plus: <path d="M8 3v10M3 8h10" />,
  queue: <path d="M2.5 3.5h11M2.5 8h8M2.5 12.5h5" />,
  queued: (
    <>
      <circle cx="8" cy="8" r="6.2" />
      <path d="M8 4.8V8l2 1.4" />
    </>
  ),
  rerun: <path d="M13.3 9A5.4 5.4 0 1 1 12.5 5M13 2v3.4H9.6" />,
  right: <path d="m6.5 4.5 3.5 3.5-3.5 3.5" />,
  running: (
    <>
      <circle cx="8" cy="8" r="6" stroke-width="2" opacity=".25" />
      <path stroke-width="2" d="M8 2a6 6 0 0 1 6 6" />
      <circle cx="8" cy="8" r="2.2" fill="currentColor" stroke="none" />
    </>
  ),
  runs: (
    <>
      <circle cx="8" cy="8" r="6.2" />
      <path d="M6.7 5.6v4.8L10.5 8z" />
    </>
  ),
  search: (
    <>
      <circle cx="7" cy="7" r="4.5" />
      <path d="m10.4 10.4 3.3 3.3" />
    </>
  ),
  settings: (
    <>
      <path d="M2 4.5h6M12 4.5h2M2 11.5h2M8 11.5h6" />
      <circle cx="10" cy="4.5" r="1.9" />
      <circle cx="6" cy="11.5" r="1.9" />
    </>
  ),
  skipped: <path d="m3.5 4 4 4-4 4M8.8 4l4 4-4 4" />,
  sort: <path d="m5 6 3-3 3 3M5 10l3 3 3-3" />,
  succeeded: (
    <>
      <circle cx="8" cy="8" r="7" fill="currentColor" stroke="none" />
      <path class="knockout" d="m5.1 8.2 2 2 3.8-4.2" />
    </>
  ),
  terminal: (
    <>
      <rect x="1.8" y="2.8" width="12.4" height="10.4" rx="2" />
      <path d="m4.7 6.2 2 1.8-2 1.8M8.7 10h2.5" />
    </>
  ),
  trash: <path d="M2.5 4.2h11M6 4V2.3h4V4M3.8 4.4l.7 9.3h7l.7-9.3" />,
  up: <path d="m4.5 9.5 3.5-3.5 3.5 3.5" />,
  upload: <path d="M8 10.3V2.7M5 5.5l3-3 3 3M2.8 13.3h10.4" />,
  warning: (
    <>
      <path
        d="M6.7 2.1a1.5 1.5 0 0 1 2.6 0l5.7 10a1.5 1.5 0 0 1-1.3 2.2H2.3A1.5 1.5 0 0 1 1 12.1z"
        fill="currentColor"
        stroke="none"
      />
      <path class="knockout" d="M8 5.7v3M8 11.4v.1" />
    </>
  ),
};

export type IconName = keyof typeof shapes;

/** Selects the colours of an icon, badge, banner or bar. Each tone is also a CSS class. */
export type Tone = 'ok' | 'bad' | 'run' | 'warn' | 'ask' | 'idle';

/** The icon, tone and label of each status. `done`, `ready` and `waiting` are module states. */
export const statuses = {
  succeeded: ['succeeded', 'ok', 'Succeeded'],
  done: ['succeeded', 'ok', 'Succeeded'],
  cached: ['succeeded', 'ok', 'Cached'],
  failed: ['failed', 'bad', 'Failed'],
  running: ['running', 'run', 'Running'],
  executing: ['running', 'run', 'Executing'],
  readyJob: ['queued', 'idle', 'Ready'],
  delayed: ['calendar', 'idle', 'Delayed'],
  rerun: ['rerun', 'idle', 'Was rerun'],
  repaired: ['check', 'idle', 'Repaired'],
  replaced: ['skipped', 'idle', 'Replaced'],
  approval: ['approval', 'ask', 'Needs approval'],
  queued: ['queued', 'idle', 'Queued'],
  ready: ['queued', 'idle', 'Queued'],
  pending: ['pending', 'idle', 'Pending'],
  waiting: ['pending', 'idle', 'Pending'],
  skipped: ['skipped', 'idle', 'Skipped'],
  cancelled: ['cancelled', 'idle', 'Cancelled'],
  paused: ['pause', 'warn', 'Paused'],
  blocked: ['warning', 'warn', 'Blocked'],
  online: ['online', 'ok', 'Online'],
  offline: ['offline', 'bad', 'Offline'],
  asleep: ['moon', 'idle', 'Asleep'],
  away: ['moon', 'idle', 'Away'],
  warning: ['warning', 'warn', 'Warning'],
  info: ['info', 'run', 'Note'],
} as const satisfies Record<string, readonly [IconName, Tone, string]>;

export type Status = keyof typeof statuses;

/** Draws an icon. Without a `label`, screen readers skip it. */
export function Icon({
  name,
  class: look = '',
  label = '',
}: {
  name: IconName;
  class?: string;
  label?: string;
}) {
  const meaning =
    label === '' ? { 'aria-hidden': true } : ({ role: 'img', 'aria-label': label } as const);
  return (
    <svg class={`icon ${look}`} viewBox="0 0 16 16" {...meaning}>
      {shapes[name]}
    </svg>
  );
}

/** Draws the icon of a status. Pass `label=""` if the text next to it names the status. */
export function StatusIcon({
  state,
  class: look = '',
  label,
}: {
  state: Status;
  class?: string;
  label?: string;
}) {
  const [name, tone, word] = statuses[state];
  return (
    <Icon
      name={name}
      class={`state ${tone} ${name === 'running' ? 'spin' : ''} ${look}`}
      label={label ?? word}
    />
  );
}

/** Draws the logo. The page must contain a `Sprite`. */
export function Logo() {
  return (
    <svg class="logo" viewBox="0 0 32 32" aria-hidden="true">
      <rect width="32" height="32" rx="8" />
      <use class="goose" href="#goose" transform="translate(10.5 11) scale(0.7)" />
      <use class="goose" href="#goose" transform="translate(10.5 25) scale(0.7)" />
      <use class="goose lead" href="#goose" transform="translate(20 17.8) scale(0.92)" />
    </svg>
  );
}

/** Defines the shapes that other SVG elements refer to: `#goose` and `#hatch`. */
export function Sprite() {
  return (
    <svg class="sprite" aria-hidden="true">
      <defs>
        <path
          id="goose"
          transform="rotate(-8)"
          d="M9-1.2 7.6-1.9C6.9-2.3 6.2-2 5.7-1.5 4.5-1 3.2-.8 1.9-.8 1.7-3.8-.6-6.2-4.6-7.2-3-5.2-2.2-3-2.2-.6L-6.5.3C-4.5 1.9-1.5 2.5.9 1.7 2.7.9 4.5-.1 6.5-.5z"
        />
        <pattern
          id="hatch"
          width="7"
          height="7"
          patternUnits="userSpaceOnUse"
          patternTransform="rotate(45)"
        >
          <rect class="hatch-ground" width="7" height="7" />
          <path class="hatch-line" d="M1 0v7" />
        </pattern>
      </defs>
    </svg>
  );
}
