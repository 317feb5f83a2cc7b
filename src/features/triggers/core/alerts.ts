/**
 * Records the problems that the leader finds with triggers, and notifies of each once. Because they
 * are in the log, every node shows the same ones, and a new leader does not report them again.
 */
import {
  problemCodes,
  type ProblemCode,
  type TriggerAlert,
} from '../../../records/automation/trigger-problems.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { describe } from '../../notifications/core/occurrences.ts';
import { owe } from '../../notifications/core/outbox.ts';
import { receiversOf, type Receiver } from '../../notifications/core/receivers.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { copiesAt } from '../../../core/cell/tables/combined.ts';
import { storeLatest } from '../../../core/cell/tables/latest.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { liveRunsOf } from '../../../core/cell/state/trigger-runs.ts';
import { LIVE_RUNS_PER_TRIGGER_MAX } from '../../../records/automation/trigger-limits.ts';
import { repositoryOf } from '../../repositories/core/known-refs.ts';
import { pipelineNameOf } from './occasions/pipeline-name.ts';
import { outlineOf } from './outline.ts';
import { isTriggerPaused, triggerRow } from '../../../core/cell/occasions/rows.ts';

const HOUR_MS = 3_600_000;

type Route =
  /** The entry that records the problem notifies of it. */
  | {
      readonly via: 'alert';
      /**
       * The least time between two notifications. A problem that returns sooner is notified once
       * that time has passed, even if it has ended again.
       */
      readonly quietMs: number;
    }
  /** The occasions that are lost are notified (`notifications/core/unstarted.ts`). */
  | { readonly via: 'occasion' }
  /** Each node sends the event `stalled` (`notifications/runtime/stall-watch.ts`). */
  | { readonly via: 'stall' };

/** How each kind of problem reaches the receivers. */
const ROUTES: Readonly<Record<ProblemCode, Route>> = {
  missed: { via: 'occasion' },
  blocked: { via: 'occasion' },
  replaced: { via: 'occasion' },
  unplaceable: { via: 'alert', quietMs: HOUR_MS },
  stuck: { via: 'alert', quietMs: HOUR_MS },
  'watch-failed': { via: 'alert', quietMs: HOUR_MS },
  unwatched: { via: 'alert', quietMs: HOUR_MS },
  // Anyone who can reach the webhook can cause this one.
  'bad-signatures': { via: 'alert', quietMs: 12 * HOUR_MS },
  'secret-unavailable': { via: 'alert', quietMs: HOUR_MS },
  overdue: { via: 'alert', quietMs: HOUR_MS },
  elsewhere: { via: 'stall' },
  'poll-failed': { via: 'alert', quietMs: HOUR_MS },
  'many-failures': { via: 'alert', quietMs: HOUR_MS },
  'failures-full': { via: 'alert', quietMs: HOUR_MS },
};

/** At its limit of runs, a followed repository keeps its commits queued, so no occasion is lost. */
const FULL_REPOSITORY: Route = { via: 'alert', quietMs: HOUR_MS };

/** Returns the least time between two notifications, or undefined if this file sends none. */
function quietMsOf(state: CellState, row: Row, code: ProblemCode): number | undefined {
  const isFullRepository =
    code === 'blocked' &&
    repositoryOf(row) !== undefined &&
    liveRunsOf(state, row.id).length >= LIVE_RUNS_PER_TRIGGER_MAX;
  const route = isFullRepository ? FULL_REPOSITORY : ROUTES[code];
  if (route.via !== 'alert') return undefined;
  return route.quietMs;
}

/** A receiver may be limited to a followed repository by the name of its trigger or its pipeline. */
function receiversOfTrigger(state: CellState, row: Row): Receiver[] {
  return receiversOf(state, { spec: outlineOf(row).spec, standsFor: pipelineNameOf(state, row) });
}

function alertOf(state: CellState, id: string, code: ProblemCode): TriggerAlert | undefined {
  return copiesAt(state, 'triggerAlerts', `${id}/${code}`)[0];
}

/** Returns the current problems of a trigger. */
export function openAlertsOf(state: CellState, id: string): TriggerAlert[] {
  if (state.tables.triggerAlerts.rows.size === 0) return [];
  return problemCodes.flatMap((code) => alertOf(state, id, code) ?? []).filter(isOpen);
}

/** Whether the leader has recorded that a task's failed jobs fill its share, so that it takes no more. */
export function isFullOfFailures(state: CellState, id: string): boolean {
  if (state.failedJobs.size === 0) return false;
  return alertOf(state, id, 'failures-full')?.isOpen === true;
}

/** Returns the problems of a trigger that ended while their notification was put off. */
export function putOffAlertsOf(state: CellState, id: string): TriggerAlert[] {
  if (state.tables.triggerAlerts.rows.size === 0) return [];
  return problemCodes
    .flatMap((code) => alertOf(state, id, code) ?? [])
    .filter((alert) => !alert.isOpen && alert.message !== '');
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
  const before = alertOf(state, id, code);
  if (row !== undefined && message !== '') {
    const isNew = before?.isOpen !== true || mutant(state.hooks, 'trigger-alert-repeated');
    const alert: TriggerAlert = {
      ...(before ?? { trigger, code, notified: '', notifiedAt: 0, audience: '' }),
      isOpen: true,
      message: message.toWellFormed(),
      since: isNew ? wall : before.since,
    };
    storeAlert(state, row, alert, wall);
  } else if (row !== undefined && before !== undefined && isPutOff(state, row, before))
    storeAlert(state, row, { ...before, isOpen: false }, wall);
  else closeAlerts(state, id, wall, [code]);
  return { reply: ok, events: [] };
}

/** Whether a problem has returned since its last notification, and still needs one. */
function isPutOff(state: CellState, row: Row, alert: TriggerAlert): boolean {
  const { message, notified } = alert;
  if (message === '' || notified === '' || isTriggerPaused(state, row.id)) return false;
  return notified !== noticeOf(row, alert);
}

/** Stores a problem, and notifies of it if that is due. One that has ended keeps its message until then. */
function storeAlert(state: CellState, row: Row, alert: TriggerAlert, wall: number): void {
  const { trigger, code, message } = alert;
  const due = dueNotification(state, row, alert, wall);
  const pipeline = outlineOf(row).spec.name;
  const unstarted = { trigger, triggerId: row.id, pipeline, occasion: code };
  const reason = alert.isOpen ? message : `the problem returned, and has ended since: ${message}`;
  const details = { reason, unstarted, problem: code };
  for (const receiver of due?.receivers ?? [])
    owe(state, receiver, due!.record.notified, describe('failure', state.now, details));
  const isSettled = due !== undefined && !alert.isOpen;
  const stored = { ...alert, ...due?.record, ...(isSettled && { message: '' }) };
  storeLatest(state, 'triggerAlerts', `${row.id}/${code}`, stored, wall);
}

interface DueNotification {
  readonly receivers: readonly Receiver[];
  readonly record: Pick<TriggerAlert, 'notified' | 'notifiedAt' | 'audience'>;
}

/**
 * Returns the notification that a problem is due, if any. It is due again when the receivers
 * change, so that a new one learns of the problem. The outbox leaves out those that have had it.
 */
export function dueNotification(
  state: CellState,
  row: Row,
  alert: TriggerAlert,
  wall: number,
): DueNotification | undefined {
  const { code } = alert;
  const quietMs = mutant(state.hooks, 'trigger-alert-repeated') ? 0 : quietMsOf(state, row, code);
  if (quietMs === undefined) return undefined;
  if (code === 'unwatched' && mutant(state.hooks, 'unwatched-not-notified')) return undefined;
  if (code === 'poll-failed' && mutant(state.hooks, 'poll-failure-not-notified')) return undefined;
  const receivers = receiversOfTrigger(state, row).filter(
    ({ on }) => on.includes('failure') && !(code === 'unplaceable' && on.includes(code)),
  );
  if (receivers.length === 0) return undefined;
  const notified = noticeOf(row, alert);
  const audience = digest(...receivers.map(({ receiver }) => receiver).sort());
  const isDue =
    notified === alert.notified
      ? audience !== alert.audience
      : Math.abs(wall - alert.notifiedAt) >= quietMs &&
        (alert.notified === '' || !mutant(state.hooks, 'returning-problem-not-notified'));
  return isDue ? { receivers, record: { notified, notifiedAt: wall, audience } } : undefined;
}

/** Identifies the notification of a problem. Another message from a watcher may be about another file. */
function noticeOf(row: Row, { code, since, message }: TriggerAlert): string {
  return digest(row.id, code, since, code === 'watch-failed' ? message : '');
}

function digest(...parts: unknown[]): string {
  return new Hasher().text(JSON.stringify(parts)).hex();
}

/** Ends problems that a user has dealt with, so a notification that was put off is dropped. */
export function closeAlerts(
  state: CellState,
  id: string,
  wall: number,
  codes: readonly ProblemCode[] = problemCodes,
): void {
  for (const code of codes) {
    const alert = alertOf(state, id, code);
    if (alert === undefined || alert.message === '') continue;
    const closed = { ...alert, isOpen: false, message: '' };
    storeLatest(state, 'triggerAlerts', `${id}/${code}`, closed, wall);
  }
}
