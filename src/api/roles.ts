/** The roles of tokens as users see them, and the stored form of the role `metrics`. */
import type { Role as StoredRole, TokenLimits } from '../records/access.ts';

export const roles = ['viewer', 'runner', 'admin', 'worker', 'metrics'] as const;
export type Role = (typeof roles)[number];

interface Rights<R> {
  readonly role: R;
  readonly limits?: TokenLimits | undefined;
}

const NO_LIMITS: TokenLimits = { expiresAt: 0, requestsPerMinute: 0, slots: 0 };

/**
 * Returns the role and limits to store. A `metrics` token is stored as a worker with an empty scope,
 * to which a node that does not know the role grants nothing.
 */
export function storedRights({ role, limits }: Rights<Role>): {
  readonly role: StoredRole;
  readonly limits?: TokenLimits;
} {
  if (role !== 'metrics') return { role, ...(limits && { limits }) };
  const scope = { start: [], approve: [], params: [] };
  return { role: 'worker', limits: { ...(limits ?? NO_LIMITS), scope } };
}

/** Reverses `storedRights`. */
export function rightsOf({ role, limits }: Rights<StoredRole>): Rights<Role> {
  if (role !== 'worker' || limits?.scope === undefined) return { role, limits };
  const { expiresAt, requestsPerMinute, slots } = limits;
  const hasLimits = expiresAt + requestsPerMinute + slots > 0;
  return { role: 'metrics', ...(hasLimits && { limits: { expiresAt, requestsPerMinute, slots } }) };
}
