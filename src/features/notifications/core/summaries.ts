/**
 * Collects the failures of a burst that are not reported separately, and sends one summary of them
 * when its hour is over. A cell adds only to its own summary, so a merge has no counts to combine.
 */
import {
  SUMMARY_NAMES_MAX,
  type SummarisedFailure,
} from '../../../records/automation/notifications.ts';
import { BURST_MS } from '../../../records/automation/trigger-limits.ts';
import { tables } from '../../../records/tables.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { describe } from './occurrences.ts';
import { owe } from './outbox.ts';
import type { Receiver } from './receivers.ts';
import { erase, valueOf, write } from './rows.ts';

export interface Burst {
  readonly pipeline: string;
  readonly trigger: string;
  /** The log time of its first failure. */
  readonly since: number;
}

export function addToSummary(
  state: CellState,
  { on, ...to }: Receiver,
  { pipeline, trigger, since }: Burst,
  { occasion, label }: SummarisedFailure,
): void {
  if (!on.includes('failure') || mutant(state.hooks, 'burst-not-summarised')) return;
  const burst = new Hasher().text(JSON.stringify([state.cellId, pipeline, trigger, since])).hex();
  const key = `${to.receiver} ${burst}`;
  const { rows } = state.tables.burstSummaries;
  const row = latestRow(state, key);
  const { count = 0, named = [] } = row ? valueOf('burstSummaries', row).summary : {};
  if (named.some((one) => one.occasion === occasion)) return;
  if (row === undefined && rows.size >= tables.burstSummaries.keysMax)
    send(state, rows.keys().next().value!);
  const failure = { occasion, label: clip(label, NAME_LENGTH_MAX) };
  const summary = {
    count: count + 1,
    since,
    named: [...named, failure].slice(0, SUMMARY_NAMES_MAX),
  };
  const names = { pipeline: clip(pipeline, NAME_LENGTH_MAX), trigger };
  write(state, 'burstSummaries', key, { ...to, ...names, summary });
}

/** A merge can bring back an earlier copy of a summary whose tombstone was forgotten. */
function latestRow(state: CellState, key: string): Row | undefined {
  const countOf = (row: Row): number => valueOf('burstSummaries', row).summary.count;
  return state.tables.burstSummaries.rows
    .get(key)
    ?.reduce((a, b) => (countOf(b) > countOf(a) ? b : a));
}

/** Returns the keys of the summaries whose hour is over at the log time `now`. */
export function dueSummaries(state: CellState, now: number): string[] {
  return [...state.tables.burstSummaries.rows.keys()].filter((key) => {
    const { since } = valueOf('burstSummaries', latestRow(state, key)!).summary;
    return Math.abs(now - since) >= BURST_MS;
  });
}

/** Applies the command `closeBursts`. Applying it again has no effect. */
export function closeBursts(state: CellState): Applied {
  for (const key of dueSummaries(state, state.now)) send(state, key);
  return { reply: ok, events: [] };
}

function send(state: CellState, key: string): void {
  const row = latestRow(state, key)!;
  const { pipeline, trigger, summary, ...to } = valueOf('burstSummaries', row);
  const unstarted = { trigger, triggerId: '', pipeline, occasion: 'summary' };
  const occurrence = describe('failure', state.now, { unstarted, summary });
  owe(state, { ...to, on: [] }, `summary ${row.id}`, occurrence);
  erase(state, 'burstSummaries', key);
}
