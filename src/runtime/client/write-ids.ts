/**
 * Derives write ids (`core/cell/state/writes.ts`) from the request keys of clients, and finds the writes
 * that a key has already made. An id is a hash of the key and the operation, followed by the run
 * id if the target is a run. The run id stays readable because a repeated request may no longer
 * lead to it: the run may have been removed, or `latest` may name a newer one.
 */
import { TABLES_LEVEL } from '../../core/cell/spec/level.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { Hasher } from '../../core/lib/hash.ts';

/** @param operation its name, followed by whatever identifies a target that is not a run. */
export function writeId(requestKey: string, operation: readonly string[], runId = ''): string {
  const hasher = new Hasher().text(requestKey);
  for (const part of operation) hasher.text(part);
  return `${hasher.hex()}${runId}`;
}

/**
 * Answers the query `acceptedWrites`.
 * @returns the rest of each accepted write's id that begins with `prefix`, oldest first; null if the
 * cell does not record writes yet.
 */
export function acceptedWrites(state: CellState, prefix: string): string[] | null {
  if (state.level < TABLES_LEVEL) return null;
  const found: string[] = [];
  for (const [id, reply] of state.writes)
    if (reply.type === 'ok' && id.startsWith(prefix)) found.push(id.slice(prefix.length));
  return found;
}
