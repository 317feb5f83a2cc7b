/** Small components shared by all views. */
import type { ComponentChildren } from 'preact';
import { grouped, groupedCount } from '../../core/text/count.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { follow } from '../route.ts';
import type { State } from '../run/run-model.ts';
import { sharesOf } from './progress-shares.ts';
import { statuses, StatusIcon, type Status } from './icon.tsx';
import { shownState, type RunState } from '../../core/text/run-states.ts';

export function Link({
  to,
  class: look = '',
  children,
}: {
  to: string;
  class?: string;
  children: ComponentChildren;
}) {
  return (
    <a href={to} class={look} onClick={follow}>
      {children}
    </a>
  );
}

/** Shows a status as an icon, a word and a colour. `children` replaces the word. */
export function Badge({
  state,
  count,
  children,
}: {
  state: Status;
  count?: number;
  children?: ComponentChildren;
}) {
  const [, tone, word] = statuses[state];
  return (
    <span class={`badge ${tone}`}>
      <StatusIcon state={state} label="" />
      {children ?? (count === undefined ? word : `${grouped(count)} ${word.toLowerCase()}`)}
    </span>
  );
}

/** Shows parameters as `name=value` chips. Those beyond `max` are only counted. */
export function Params({
  params,
  max = Infinity,
}: {
  params: Readonly<Record<string, unknown>>;
  max?: number;
}) {
  const all = Object.entries(params).map(
    ([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)] as const,
  );
  return (
    <span class="params">
      {all.slice(0, max).map(([name, value]) => (
        <span key={name} class="param" title={`${name}=${value}`}>
          <i>{name}=</i>
          <bdi>{value}</bdi>
        </span>
      ))}
      {all.length > max ? <span class="param">+{all.length - max}</span> : null}
    </span>
  );
}

export function stateOfRun(run: Pick<RunSummaryJson, 'phase' | 'state'>): Status {
  return statusOfState(shownState(run));
}

/** The status `ready` is that of a queued module. */
export function statusOfState(state: RunState): Status {
  return state === 'ready' ? 'readyJob' : state;
}

export function countsOf({ modules }: RunSummaryJson): Record<State, number> {
  return {
    failed: modules.failed,
    running: modules.claimed,
    ready: modules.ready,
    waiting: modules.waiting,
    done: modules.succeeded,
    skipped: modules.skipped,
    cancelled: modules.cancelled,
  };
}

/** A progress bar with one segment per module state. */
export function Bar({
  counts,
  class: look = '',
}: {
  counts: Readonly<Record<State, number>>;
  class?: string;
}) {
  const shown = sharesOf(counts);
  const total = shown.reduce((sum, { state }) => sum + counts[state], 0);
  const text = shown
    .map(({ state }) => `${counts[state]} ${statuses[state][2].toLowerCase()}`)
    .join(', ');
  return (
    <svg class={`bar ${look}`} role="img" aria-label={`${groupedCount(total, 'module')}: ${text}`}>
      {shown
        .filter(({ state }) => state !== 'ready' && state !== 'waiting')
        .map(({ state, x, width }) => (
          <rect
            key={state}
            class={statuses[state][1]}
            x={`${x}%`}
            y="-2"
            width={`${width}%`}
            height="10"
          />
        ))}
    </svg>
  );
}

/** Renders a message from the node, formatting text between backticks as code. */
export function InlineCodeText({ text }: { text: string }) {
  return (
    <>
      {text.split('`').map((part, at) =>
        // Parts at odd indexes were between backticks.
        at % 2 === 1 ? <code key={at}>{part}</code> : part,
      )}
    </>
  );
}

/** Renders nothing if `children` is false. */
export function Fact({
  name,
  class: look,
  children,
}: {
  name: string;
  class?: string;
  children: ComponentChildren;
}) {
  return children === false ? null : (
    <div class={look}>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** The link to the list that precedes the title of a run or a pipeline. */
export function Crumb({ to, children }: { to: string; children: string }) {
  return (
    <>
      <Link class="crumbs" to={to}>
        {children}
      </Link>
      <span class="crumbs" aria-hidden="true">
        /
      </span>
    </>
  );
}
