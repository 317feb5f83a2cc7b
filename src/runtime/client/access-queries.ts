/** Answers the queries for tokens and for the audit log. */
import { auditEntries, type AuditEntry } from '../../core/cell/state/audit.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { tokenValueOf } from '../../core/cell/tokens/rows.ts';
import type { TokenValue } from '../../records/access.ts';
import { withoutSuperseded } from '../audit/attempts.ts';

export interface Token extends TokenValue {
  readonly name: string;
  /** Distinguishes tokens that share a name because each side of a partition created one. */
  readonly id: string;
  /** When the token was created, in Unix milliseconds. */
  readonly createdAt: number;
}

export interface AuditFilter {
  readonly limit: number;
  /** Excludes entries before this time, in Unix milliseconds. */
  readonly since?: number;
  /** The name of the actor. */
  readonly by?: string;
  /** An action such as `runs.cancel`, or one of its words. */
  readonly action?: string;
}

/**
 * Answers the query `tokensWithLimits`, sorted by name. If several names have the digest, the
 * limited tokens among them hide the others.
 * @param sha256 The digest of the token to find, or null for all tokens.
 */
export function listTokens(state: CellState, sha256: string | null): Token[] {
  const tokens: Token[] = [];
  for (const [name, rows] of state.tables.tokens.rows)
    for (const row of rows) {
      const value = tokenValueOf(row);
      if (sha256 === null || value.sha256 === sha256)
        tokens.push({ ...value, name, id: row.id, createdAt: row.at });
    }
  tokens.sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
  const limited = sha256 === null ? [] : tokens.filter(({ limits }) => limits !== undefined);
  return limited.length > 0 ? limited : tokens;
}

/**
 * Answers the query `tokens`, which nodes of level 5 send. They would ignore limits, so they cannot
 * find a limited token by its digest. The list has it without the digest, so that they can revoke it.
 */
export function listTokensForOlderNode(state: CellState, sha256: string | null): Token[] {
  return listTokens(state, sha256).flatMap(({ limits, ...token }) => {
    if (limits === undefined) return token;
    return sha256 === null ? { ...token, sha256: '' } : [];
  });
}

/** Answers the query `audit`, newest first. */
export function listAudit(state: CellState, filter: Partial<AuditFilter>): AuditEntry[] {
  const { limit, since, by, action } = filter;
  const matches = (entry: AuditEntry): boolean =>
    (typeof since !== 'number' || entry.at >= since) &&
    (typeof by !== 'string' || entry.by.name === by) &&
    (typeof action !== 'string' || `.${entry.action}.`.includes(`.${action}.`));
  const found = withoutSuperseded(auditEntries(state.audit)).filter(matches).toReversed();
  return typeof limit === 'number' ? found.slice(0, limit) : found;
}
