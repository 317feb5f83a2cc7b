/**
 * Checks the audit log. It covers the writes with an ID from `auditedWriteId`, whose entries have
 * that ID as their target. A workload must send fewer than a cell remembers.
 *
 * @invariant S180 In every state of every replica, an accepted write that carries an audit entry
 *   has exactly one, and no entry exists without its write.
 */
import type { CellState } from '../../src/core/cell/state/state.ts';
import { writeIdOf } from '../../src/core/cell/state/requests/writes.ts';
import type { Applied, Checker, Report } from './checker.ts';

const PREFIX = 'audited:';

export function auditedWriteId(serial: number): string {
  return `${PREFIX}${serial}`;
}

export class AuditChecker implements Checker {
  readonly #report: Report;
  /** The writes that any cell has accepted. Another cell may have refused a copy of one. */
  readonly #accepted = new Set<string>();
  /** A state that is not in this set comes from a restart, a snapshot or a takeover. */
  readonly #checked = new WeakSet<CellState>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, command }: Applied): void {
    const state = node.replica?.state;
    if (state === undefined) return;
    const isAudited = command !== undefined && writeIdOf(command)?.startsWith(PREFIX) === true;
    if (!isAudited && this.#accepted.size === 0) return;
    const addsEntries = isAudited || command?.type === 'adopt' || command?.type === 'audit';
    if (addsEntries || !this.#checked.has(state)) this.#check(node.name, state);
  }

  #check(name: string, state: CellState): void {
    this.#checked.add(state);
    const { writes, audit } = state;
    const all = [...audit.admin.values(), ...audit.other.values()];
    const entries = Map.groupBy(all, ({ target }) => target);
    for (const [write, reply] of writes) {
      if (!write.startsWith(PREFIX) || reply.type === 'error') continue;
      this.#accepted.add(write);
      if (!entries.has(write)) this.#report('S180', `${name} has ${write} without an audit entry`);
    }
    for (const [write, { length }] of entries) {
      if (!write.startsWith(PREFIX)) continue;
      if (length > 1) this.#report('S180', `${name} has ${length} audit entries for ${write}`);
      if (!writes.has(write) || !this.#accepted.has(write))
        this.#report('S180', `${name} has an audit entry for ${write} without the change`);
    }
  }
}
