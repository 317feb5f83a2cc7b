/**
 * The outbox holds the notifications that are owed. The entry that causes one adds its row, and the
 * command `notified` deletes it. The row's ID depends only on the notification's ID, so its
 * tombstone keeps a merge from bringing a delivered notification back.
 */
import {
  occurrence as occurrenceShape,
  type Occurrence,
  type Owed,
} from '../../../records/automation/notifications.ts';
import { atLevel } from '../../../records/level.ts';
import {
  NOTIFICATION_TEXT_LENGTH_MAX,
  OWED_MAX,
  OWED_PER_RECEIVER_MAX,
} from '../../../records/limits.ts';
import { tables } from '../../../records/tables.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { ValueOf } from '../../../core/cell/tables/values.ts';
import { displayAddress, receiverRow, type Receiver } from './receivers.ts';
import { erase, read, valueOf, write } from './rows.ts';

type Undelivered = ValueOf<'undelivered'>;
type Change = (before: Undelivered) => Partial<Undelivered>;

/** Identifies and describes a receiver that has a delivery problem. */
export interface Problem extends Pick<Undelivered, 'name' | 'pipeline' | 'display' | 'trigger'> {
  readonly receiver: string;
}

/** @param occasion Names what happened, in terms that are the same in every cell. */
export function notificationId(occasion: string, receiver: string): string {
  return new Hasher().text(occasion).text(receiver).hex();
}

/** Splits a key of the outbox. */
export function parseKey(key: string): { readonly receiver: string; readonly id: string } {
  const [receiver = '', id = ''] = key.split(' ');
  return { receiver, id };
}

/** Returns the keys of the notifications that are owed to a receiver, oldest first. */
export function owedTo(state: CellState, receiver: string): string[] {
  return [...state.tables.outbox.rows.keys()].filter((key) => key.startsWith(receiver));
}

/** Adds a notification to the outbox, unless it is owed already or was settled before. */
export function owe(
  state: CellState,
  { on: _on, ...to }: Receiver,
  occasion: string,
  occurrence: Occurrence,
): void {
  const { rows } = state.tables.outbox;
  const salt = mutant(state.hooks, 'notification-id-of-cell') ? state.cellId : '';
  const id = notificationId(occasion + salt, to.receiver);
  const key = `${to.receiver} ${id}`;
  if (rows.has(key)) return;
  const known = atLevel(occurrenceShape, state.level)(occurrence);
  write(state, 'outbox', key, { ...to, occurrence: known }, id);
  if (rows.size <= OWED_PER_RECEIVER_MAX) return;
  for (const oldest of owedTo(state, to.receiver).slice(0, -OWED_PER_RECEIVER_MAX))
    drop(state, oldest);
  while (rows.size > OWED_MAX) drop(state, oldestOfLongest(state));
}

/** Returns the oldest notification of the receiver that is owed the most. */
function oldestOfLongest(state: CellState): string {
  const queues = Map.groupBy(state.tables.outbox.rows.keys(), (key) => parseKey(key).receiver);
  return [...queues.values()].reduce((a, b) => (b.length > a.length ? b : a))[0]!;
}

function drop(state: CellState, key: string): void {
  recordProblem(state, problemOf(state, read(state, 'outbox', key)!), countDrop);
  erase(state, 'outbox', key);
}

/** Applies the command `notified`. A notification that is no longer owed is ignored. */
export function notified(state: CellState, command: CommandOf<'notified'>): Applied {
  const { key, result } = command;
  const owed = read(state, 'outbox', key);
  if (owed === undefined) return { reply: ok, events: [] };
  if (result !== 'retrying') erase(state, 'outbox', key);
  if (result === 'delivered') {
    // Dropped notifications stay visible until the receiver has caught up.
    const dropped = read(state, 'undelivered', owed.receiver)?.dropped ?? 0;
    if (dropped === 0 || owedTo(state, owed.receiver).length === 0)
      erase(state, 'undelivered', owed.receiver);
  } else if (!mutant(state.hooks, 'failed-delivery-hidden'))
    recordProblem(state, problemOf(state, owed), countFailure(command));
  return { reply: ok, events: [] };
}

export const countDrop: Change = ({ dropped }) => ({ dropped: dropped + 1 });

export function countFailure({ result, error }: CommandOf<'notified'>): Change {
  return ({ failed }) => ({
    error: clip(error, NOTIFICATION_TEXT_LENGTH_MAX),
    isFinal: result === 'failed',
    failed: result === 'failed' ? failed + 1 : failed,
  });
}

function problemOf(state: CellState, { receiver, name, listed, occurrence }: Owed): Problem {
  const row = receiverRow(state, name, receiver);
  return {
    receiver,
    name,
    pipeline:
      listed === undefined ? '' : ((occurrence.run ?? occurrence.unstarted)?.pipeline ?? ''),
    display: row ? valueOf('receivers', row).display : displayAddress(listed?.url ?? ''),
  };
}

export function recordProblem(
  state: CellState,
  { receiver, ...names }: Problem,
  change: Change,
): void {
  const none = { error: '', isFinal: false, failed: 0, dropped: 0 };
  const before: Undelivered = { ...(read(state, 'undelivered', receiver) ?? none), ...names };
  write(state, 'undelivered', receiver, { ...before, ...change(before) });
  const { rows } = state.tables.undelivered;
  for (const key of rows.keys()) {
    if (rows.size <= tables.undelivered.keysMax) return;
    if (read(state, 'undelivered', key)!.name === '') erase(state, 'undelivered', key);
  }
}

/** Deletes the notifications and delivery problems of receivers that were removed. */
export function forgetRemovedReceivers(state: CellState): [] {
  const { tombstones } = state.tables.receivers;
  for (const table of ['outbox', 'burstSummaries', 'undelivered'] as const)
    for (const key of state.tables[table].rows.keys())
      if (tombstones.has(parseKey(key).receiver)) erase(state, table, key);
  return [];
}
