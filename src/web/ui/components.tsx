/** Small components shared by all views. */
import type { ComponentChildren } from 'preact';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { useQuery } from '../api/use-query.ts';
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

/** Shows a state as a symbol, a label and a colour. */
export function Badge({ state, count }: { state: keyof typeof stateSigns; count?: number }) {
  const [sign, word] = stateSigns[state];
  return (
    <span class={`badge ${state}`}>
      <span aria-hidden="true">{sign}</span>{' '}
      {count === undefined ? word : `${grouped(count)} ${word}`}
    </span>
  );
}

/**
 * Shows why a run did not succeed, or which run it is waiting for. Waiting is not styled as an
 * error.
 */
export function Reason({ run: { reason, concurrency } }: { run: RunSummaryJson }) {
  const waits = (concurrency?.waitsFor ?? '') !== '';
  return reason === '' ? null : <p class={waits ? 'soft' : 'reason'}>{reason}</p>;
}

/** Shows the estimated time left for a run in progress, if the leader has an estimate. */
export function TimeLeft({ run }: { run: string }) {
  return <>{leftText(useQuery('progress', [run], LEFT_EVERY_MS)?.etaMs ?? null)}</>;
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

/** A progress bar with one segment per module state. */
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
