/** Formats durations, sizes, counts and states for display. */
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import type { State } from '../run/run-model.ts';

/** The symbol and label of each state, so that no state is conveyed by colour alone. */
export const stateSigns: Readonly<Record<State | 'paused', readonly [sign: string, word: string]>> =
  {
    failed: ['✗', 'failed'],
    running: ['▶', 'running'],
    ready: ['◦', 'ready'],
    waiting: ['·', 'waiting'],
    done: ['✓', 'done'],
    skipped: ['↷', 'skipped'],
    cancelled: ['■', 'cancelled'],
    paused: ['⏸', 'paused'],
  };

/**
 * Formats a duration with at most two units, such as `850 ms`, `4.2 s`, `3 min 20 s` or `3 d 4 h`.
 */
export function duration(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 59_950) return `${(ms / 1000).toFixed(1).replace('.0', '')} s`;
  const seconds = Math.round(ms / 1000);
  const parts: readonly (readonly [number, string])[] = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'min'],
    [seconds % 60, 's'],
  ];
  const first = parts.findIndex(([amount]) => amount > 0);
  return parts
    .slice(first, first + 2)
    .filter(([amount]) => amount > 0)
    .map(([amount, unit]) => `${amount} ${unit}`)
    .join(' ');
}

/** Formats a past time as `12 s ago`, or as a date if it is more than a day old. */
export function ago(at: string | null, now: number): string {
  const ms = now - Date.parse(at ?? '');
  if (Number.isNaN(ms)) return '';
  if (ms < 5000) return 'just now';
  return ms < 86_400_000
    ? `${duration(Math.floor(ms / 1000) * 1000)} ago`
    : new Date(at!).toLocaleString();
}

/**
 * Formats how long a run has been in progress or, for a finished run, its duration and when it
 * finished.
 */
export function lengthOf(
  { submittedAt, finishedAt }: Pick<RunSummaryJson, 'submittedAt' | 'finishedAt'>,
  now: number,
): string {
  const end = finishedAt === null ? now : Date.parse(finishedAt);
  const took = Math.max(0, end - Date.parse(submittedAt ?? ''));
  return finishedAt === null
    ? `for ${duration(Math.floor(took / 1000) * 1000)}`
    : `in ${duration(took)} · ${ago(finishedAt, now)}`;
}

/**
 * Formats an estimate such as `, about 6 min left`, rounded to seconds or minutes. Returns '' if
 * there is no estimate.
 */
export function leftText(ms: number | null): string {
  if (ms === null || ms < 1000) return '';
  const unit = ms < 90_000 ? 1000 : 60_000;
  return `, about ${duration(Math.round(ms / unit) * unit)} left`;
}

export function bytes(count: number): string {
  const units = ['B', 'KB', 'MB', 'GB', 'TB'];
  const power = Math.min(
    units.length - 1,
    Math.max(0, Math.floor(Math.log10(Math.max(1, count)) / 3)),
  );
  const amount = count / 1000 ** power;
  return `${power === 0 || amount >= 100 ? Math.round(amount) : amount.toFixed(1)} ${units[power]}`;
}

/**
 * Formats a number as `1,234,567`. The browser's locale formatting is avoided because its first
 * call takes about 100 ms.
 */
export function grouped(count: number): string {
  return String(count).replaceAll(/\B(?=(?:\d{3})+$)/g, ',');
}

export function amount(count: number, one: string, many = `${one}s`): string {
  return `${grouped(count)} ${count === 1 ? one : many}`;
}

/**
 * Formats a module's condition and failure policy, such as `if always() · allowed to fail`. Returns
 * '' if neither is set.
 */
export function termsText(
  terms: { readonly if?: string; readonly continueOnError?: boolean } = {},
): string {
  return [
    ...(terms.if === undefined ? [] : [`if ${terms.if}`]),
    ...(terms.continueOnError === true ? ['allowed to fail'] : []),
  ].join(' · ');
}
