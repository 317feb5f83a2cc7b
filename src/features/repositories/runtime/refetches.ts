/**
 * Plans further attempts for the refs whose fetch has given up. They follow a listing that has
 * worked, so an outage of any length causes none.
 */
import { allKnownRefs, partOf } from '../core/known-refs.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { backoffMs } from '../../../core/lib/backoff.ts';
import type { KnownRef } from '../../../records/automation/build-queue.ts';
import { inPieces, type Listed, type Report } from './findings.ts';

const PAUSE_MS = 30_000;
/** A listing may work while a fetch never does, as when a submodule is gone. */
const PAUSE_MS_MAX = 3_600_000;

export class Refetches {
  readonly #row: Row;
  readonly #attempts = new Map<string, { readonly count: number; readonly nextAt: number }>();
  #checkAt = 0;

  constructor(row: Row) {
    this.#row = row;
  }

  /** Whether to list the repository although no poll is due. */
  needsListing(state: CellState, now: number): boolean {
    if (now < this.#checkAt) return false;
    this.#checkAt = now + PAUSE_MS;
    return this.#due(state, now).length > 0;
  }

  /** Returns the reports that queue the heads of the due refs, and counts them as attempts. */
  begin(state: CellState, now: number, { parts, revisions }: Listed): Report[] {
    const due = this.#due(state, now).filter(({ ref }) => parts.includes(partOf(ref)));
    if (due.length === 0) return [];
    for (const key of due.map(attemptKey)) {
      const count = this.#attempts.get(key)?.count ?? 0;
      const nextAt = now + backoffMs(PAUSE_MS, PAUSE_MS_MAX, count);
      this.#attempts.set(key, { count: count + 1, nextAt });
    }
    const changes = due.map(({ ref }) => ({ revision: revisions.get(ref) ?? { ref, commit: '' } }));
    return inPieces({ from: 'poll', changes });
  }

  #due(state: CellState, now: number): KnownRef[] {
    const refs = allKnownRefs(state, this.#row).filter(({ unfetched }) => unfetched !== undefined);
    const keys = new Set(refs.map(attemptKey));
    for (const key of this.#attempts.keys()) if (!keys.has(key)) this.#attempts.delete(key);
    return refs.filter((known) => (this.#attempts.get(attemptKey(known))?.nextAt ?? 0) <= now);
  }
}

function attemptKey({ ref, commit }: KnownRef): string {
  return `${ref}@${commit}`;
}
