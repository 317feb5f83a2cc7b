/** Small parts that all views are made of. */
import type { ComponentChildren } from 'preact';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { useAnswer } from '../api/use-query.ts';
import { follow } from '../route.ts';
import type { State } from '../run/run-model.ts';
import { sharesOf } from './progress-shares.ts';
import { amount, grouped, leftText, stateSigns } from './format.ts';

const LEFT_EVERY_MS = 3000;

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

/** State = sign, word and colour. */
export function Badge({ state, count }: { state: keyof typeof stateSigns; count?: number }) {
  const [sign, word] = stateSigns[state];
  return (
    <span class={`badge ${state}`}>
      <span aria-hidden="true">{sign}</span>{' '}
      {count === undefined ? word : `${grouped(count)} ${word}`}
    </span>
  );
}

/** Why a run did not succeed, or for which other one it waits, which is no fault. */
export function Reason({ run: { reason, concurrency } }: { run: RunSummaryJson }) {
  const waits = (concurrency?.waitsFor ?? '') !== '';
  return reason === '' ? null : <p class={waits ? 'soft' : 'reason'}>{reason}</p>;
}

/** How long a run that is under way still takes, where the leader can tell. */
export function Left({ run }: { run: string }) {
  return <>{leftText(useAnswer('progress', [run], LEFT_EVERY_MS)?.etaMs ?? null)}</>;
}

export function stateOfRun({ phase }: Pick<RunSummaryJson, 'phase'>): keyof typeof stateSigns {
  if (phase === 'queued') return 'waiting';
  return phase === 'succeeded' ? 'done' : phase;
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

/** How much is done, by state. */
export function Bar({ counts }: { counts: Readonly<Record<State, number>> }) {
  const shown = sharesOf(counts);
  const total = shown.reduce((sum, { state }) => sum + counts[state], 0);
  const text = shown.map(({ state }) => `${counts[state]} ${stateSigns[state][1]}`).join(', ');
  return (
    <svg
      class="bar"
      role="img"
      aria-label={`${amount(total, 'module')}: ${text}`}
      viewBox="0 0 100 1"
      preserveAspectRatio="none"
    >
      {shown.map(({ state, x, width }) => (
        <rect key={state} class={state} x={x} width={width} height="1" />
      ))}
    </svg>
  );
}

/** Text of the node, in which what stands between backquotes is code. */
export function Worded({ text }: { text: string }) {
  return (
    <>
      {text.split('`').map((part, at) =>
        // Every second part stands between two of them.
        at % 2 === 1 ? <code key={at}>{part}</code> : part,
      )}
    </>
  );
}
