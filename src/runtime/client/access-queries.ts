/** Answers the queries for tokens and for the audit log. */
import { auditEntries, type AuditEntry } from '../../core/cell/state/audit.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { decodeValue, type ValueOf } from '../../core/cell/tables/values.ts';

export interface Token extends ValueOf<'tokens'> {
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
  /** An action such as `runs.cancel`, or one of its two words. */
  readonly action?: string;
}

/**
 * Answers the query `tokens`, sorted by name.
 * @param sha256 The digest of the token to find, or null for all tokens.
 */
export function listTokens(state: CellState, sha256: string | null): Token[] {
  const tokens: Token[] = [];
  for (const [name, rows] of state.tables.tokens.rows)
    for (const { id, at, versions } of rows) {
      // This runs for every request with a token, so avoid decoding rows that cannot match.
      if (typeof sha256 === 'string' && !versions[0].value.includes(sha256)) continue;
      const value = decodeValue('tokens', versions[0].value)!;
      if (sha256 === null || value.sha256 === sha256)
        tokens.push({ ...value, name, id, createdAt: at });
    }
  return tokens.sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
}

/** Answers the query `audit`, newest first. */
export function listAudit(state: CellState, filter: Partial<AuditFilter>): AuditEntry[] {
  const { limit, since, by, action } = filter;
  const matches = (entry: AuditEntry): boolean =>
    (typeof since !== 'number' || entry.at >= since) &&
    (typeof by !== 'string' || entry.by.name === by) &&
    (typeof action !== 'string' || `.${entry.action}.`.includes(`.${action}.`));
  const found = auditEntries(state.audit).filter(matches).toReversed();
  return typeof limit === 'number' ? found.slice(0, limit) : found;
}
