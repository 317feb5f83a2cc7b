/** Which of two cells is senior (PROTOCOL §7): static facts and a total order, so that the answer never flaps. */
import type { CellId } from '../../lib/ids.ts';

export interface CellRank {
  readonly id: CellId;
  readonly createdAt: number;
  /** Was a Submit ever accepted in it? */
  readonly established: boolean;
  /** How often it went on without those who had the vote. @default never */
  readonly generation?: number;
}

/**
 * `established` first, then the higher generation, so that who comes back joins those who went on; then the earlier one, then
 * the lower id. False for one and the same cell.
 */
export function isSenior(a: CellRank, b: CellRank): boolean {
  if (a.established !== b.established) return a.established;
  const by = (a.generation ?? 0) - (b.generation ?? 0);
  if (by !== 0) return by > 0;
  if (a.createdAt !== b.createdAt) return a.createdAt < b.createdAt;
  return a.id < b.id;
}
