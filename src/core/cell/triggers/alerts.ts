/**
 * Records the problems that the leader finds with triggers, and notifies of each once. Because they
 * are in the log, every node shows the same ones, and a new leader does not report them again.
 */
import {
  problemCodes,
  type ProblemCode,
  type TriggerAlert,
} from '../../../records/automation/trigger-problems.ts';
import { Hasher } from '../../lib/hash.ts';
import { mutant } from '../../lib/mutants.ts';
import { describe } from '../notifications/occurrences.ts';
import { owe } from '../notifications/outbox.ts';
import { receiversOf, type Receiver } from '../notifications/receivers.ts';
import type { CommandOf } from '../spec/commands.ts';
import { ok, type Applied } from '../spec/reply.ts';
import type { CellState } from '../state/state.ts';
import { copiesAt } from '../tables/combined.ts';
import { storeLatest } from '../tables/latest.ts';
import type { Row } from '../tables/table.ts';
import { outlineOf } from './outline.ts';
import { triggerRow } from '../occasions/rows.ts';

const HOUR_MS = 3_600_000;

/**
 * The least time between two notifications of a trigger's problem. One that returns sooner is
 * notified once that time has passed. The other codes are notified elsewhere: `elsewhere` as
 * `stalled`, and the rest by the command `fire`.
 */
const QUIET_MS: Partial<Record<ProblemCode, number>> = {
  unplaceable: HOUR_MS,
  stuck: HOUR_MS,
  'watch-failed': HOUR_MS,
  unwatched: HOUR_MS,
  // Anyone who can reach the webhook can cause this one.
  'bad-signatures': 12 * HOUR_MS,
  'secret-unavailable': HOUR_MS,
  overdue: HOUR_MS,
};

function alertOf(state: CellState, id: string, code: ProblemCode): TriggerAlert | undefined {
  return copiesAt(state, 'triggerAlerts', `${id}/${code}`)[0];
}

/** Returns the current problems of a trigger. */
export function openAlertsOf(state: CellState, id: string): TriggerAlert[] {
  if (state.tables.triggerAlerts.rows.size === 0) return [];
  return problemCodes.flatMap((code) => alertOf(state, id, code) ?? []).filter(isOpen);
}

/** Returns the current problems of all triggers, oldest first. */
export function openAlerts(state: CellState): TriggerAlert[] {
  return [...state.tables.triggerAlerts.rows.keys()]
    .map((key) => copiesAt(state, 'triggerAlerts', key)[0]!)
    .filter(isOpen)
    .sort((a, b) => a.since - b.since);
}

function isOpen(alert: TriggerAlert): boolean {
  return alert.isOpen;
}

/** Applies the log command `triggerAlert`. Applying it again has no effect. */
export function recordAlert(state: CellState, command: CommandOf<'triggerAlert'>): Applied {
  const { name: trigger, row: id, code, message, wall } = command;
  const row = triggerRow(state, trigger, id);
  if (row === undefined || message === '') {
    closeAlerts(state, id, wall, [code]);
    return { reply: ok, events: [] };
  }
  const before = alertOf(state, id, code);
  const isNew = before?.isOpen !== true || mutant(state.hooks, 'trigger-alert-repeated');
  const alert: TriggerAlert = {
    ...(before ?? { trigger, code, notified: '', notifiedAt: 0, audience: '' }),
    isOpen: true,
    message: message.toWellFormed(),
    since: isNew ? wall : before.since,
  };
  const due = dueNotification(state, row, alert, wall);
  const unstarted = { trigger, triggerId: id, pipeline: outlineOf(row).spec.name, occasion: code };
  const details = { reason: alert.message, unstarted, problem: code };
  for (const receiver of due?.receivers ?? [])
    owe(state, receiver, due!.record.notified, describe('failure', state.now, details));
  storeLatest(state, 'triggerAlerts', `${id}/${code}`, { ...alert, ...due?.record }, wall);
  return { reply: ok, events: [] };
}

interface DueNotification {
  readonly receivers: readonly Receiver[];
  readonly record: Pick<TriggerAlert, 'notified' | 'notifiedAt' | 'audience'>;
}

/**
 * Returns the notification that an open problem is due, if any. It is due again when the receivers
 * change, so that a new one learns of the problem. The outbox leaves out those that have had it.
 */
export function dueNotification(
  state: CellState,
  row: Row,
  alert: TriggerAlert,
  wall: number,
): DueNotification | undefined {
  const { code, since, message } = alert;
  const quietMs = mutant(state.hooks, 'trigger-alert-repeated') ? 0 : QUIET_MS[code];
  if (quietMs === undefined) return undefined;
  if (code === 'unwatched' && mutant(state.hooks, 'unwatched-not-notified')) return undefined;
  const receivers = receiversOf(state, outlineOf(row)).filter(
    ({ on }) => on.includes('failure') && !(code === 'unplaceable' && on.includes(code)),
  );
  if (receivers.length === 0) return undefined;
  const digest = (...parts: unknown[]): string => new Hasher().text(JSON.stringify(parts)).hex();
  // Another message from a watcher may be about another file.
  const notified = digest(row.id, code, since, code === 'watch-failed' ? message : '');
  const audience = digest(...receivers.map(({ receiver }) => receiver).sort());
  const isDue =
    notified === alert.notified
      ? audience !== alert.audience
      : Math.abs(wall - alert.notifiedAt) >= quietMs;
  return isDue ? { receivers, record: { notified, notifiedAt: wall, audience } } : undefined;
}

export function closeAlerts(
  state: CellState,
  id: string,
  wall: number,
  codes: readonly ProblemCode[] = problemCodes,
): void {
  for (const code of codes) {
    const alert = alertOf(state, id, code);
    if (alert?.isOpen !== true) continue;
    const closed = { ...alert, isOpen: false, message: '' };
    storeLatest(state, 'triggerAlerts', `${id}/${code}`, closed, wall);
  }
}
