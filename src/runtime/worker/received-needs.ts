/** Remembers the long values of dependencies that the leader sends once for all items of a list. */
import { keepRecent, SHARED_NEEDS_MAX } from '../../core/cell/spec/lists/shared-needs.ts';
import type { AssignItem } from '../../protocol/messages.ts';

/** It is more than the leader expects, because claims may arrive in another order than it planned. */
const REMEMBERED_MAX = 2 * SHARED_NEEDS_MAX;

export class ReceivedNeeds {
  readonly #needs = new Map<string, AssignItem['needs']>();

  /** Returns the claims with their values. One whose values are unknown is left for the leader to resend. */
  complete(claims: readonly AssignItem[]): AssignItem[] {
    return claims.flatMap((claim) => {
      const { needsKey } = claim;
      if (needsKey === undefined) return claim;
      const needs = claim.needs.length > 0 ? claim.needs : this.#needs.get(needsKey);
      if (needs === undefined) return [];
      keepRecent(this.#needs, needsKey, needs, REMEMBERED_MAX);
      return { ...claim, needs };
    });
  }
}
