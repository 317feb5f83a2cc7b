/** Finds the receivers of a notification: those of the cluster, and those that a run lists. */
import type { EventName, Owed, RunReceiver } from '../../../records/automation/notifications.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { valueOf } from './rows.ts';

export interface Receiver extends Omit<Owed, 'occurrence'> {
  readonly on: readonly EventName[];
}

/** A run, or one that a trigger could not start. */
export interface Subject {
  readonly spec: Pick<RunSpec, 'name' | 'notify'>;
  /** The name of a followed repository's pipeline, if `spec` only has that of the trigger. */
  readonly standsFor?: string | undefined;
}

/** Whether any receiver might want to hear of this run. It takes constant time. */
export function hasReceivers({ tables }: CellState, { spec }: Subject): boolean {
  return tables.receivers.rows.size > 0 || spec.notify !== undefined;
}

/** Returns the receivers for the events of `run`, or for those of the cluster if it is undefined. */
export function receiversOf(state: CellState, run: Subject | undefined): Receiver[] {
  const found = new Map<string, Receiver>();
  for (const [name, rows] of state.tables.receivers.rows)
    for (const row of rows) {
      const { on, pipeline } = valueOf('receivers', row);
      const isNamed = pipeline === run?.spec.name || pipeline === run?.standsFor;
      if (run === undefined || pipeline === '' || isNamed)
        found.set(row.id, { receiver: row.id, name, on });
    }
  for (const listed of run?.spec.notify ?? []) {
    const receiver = listedId(run!.spec.name, listed);
    const on = [...(found.get(receiver)?.on ?? []), ...listed.on];
    found.set(receiver, { receiver, name: '', listed, on });
  }
  return [...found.values()];
}

export function listedId(pipeline: string, { url, format }: RunReceiver): string {
  return new Hasher().text(pipeline).text(url).text(format).hex().slice(0, 16);
}

/** Returns the row of a receiver of the cluster, or undefined if it was removed. */
export function receiverRow(state: CellState, name: string, id: string): Row | undefined {
  return state.tables.receivers.rows.get(name)?.find((row) => row.id === id);
}

/**
 * Returns the scheme and host of an address. The user, password, path and query are left out,
 * because any of them may be a credential. A reference to a secret is shown as it is written.
 */
export function displayAddress(url: string): string {
  const [, scheme = '', authority = ''] = /^([a-z][a-z\d+.-]*:\/\/)?([^/?#]*)/i.exec(url)!;
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const isHost = scheme !== '' && /^(?:[^:]+|\[[\da-f:.]+\])(?::\d+)?$/i.test(host);
  const isSecret = /^\$\{\{[^}]*\}\}$/.test(host);
  return clip(`${scheme}${isHost || isSecret ? host : '…'}`, NAME_LENGTH_MAX);
}
