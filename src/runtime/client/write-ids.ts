/**
 * Derives write IDs (`core/cell/state/requests/writes.ts`) from clients' request keys, and finds the writes
 * already made with a key. An ID is a hash of the key and the operation, followed by the run ID if
 * the target is a run. The run ID is not hashed, because a repeated request may no longer resolve
 * to it: the run may have been removed, or `latest` may refer to a newer one.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import { Hasher } from '../../core/lib/hash.ts';

/**
 * Derives a write's ID from a client's request key.
 * @param operation The operation's name. If the target is not a run, the target's identifiers
 * follow.
 */
export function writeId(requestKey: string, operation: readonly string[], runId = ''): string {
  const hasher = new Hasher().text(requestKey);
  for (const part of operation) hasher.text(part);
  return `${hasher.hex()}${runId}`;
}

/**
 * Answers the `acceptedWrites` query.
 * @returns The suffix of each accepted write ID that starts with `prefix`, oldest first.
 */
export function acceptedWrites(state: CellState, prefix: string): string[] {
  const found: string[] = [];
  for (const [id, reply] of state.writes)
    if (reply.type === 'ok' && id.startsWith(prefix)) found.push(id.slice(prefix.length));
  return found;
}
