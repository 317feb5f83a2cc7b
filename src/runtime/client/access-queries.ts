/** Answers the queries for tokens and for the audit log. */
import { hasRunId, targetName } from '../../core/cell/state/names/audit-details.ts';
import { execCommandOf } from '../../core/cell/state/names/exec-names.ts';
import { auditEntries, type AuditEntry } from '../../core/cell/state/audit.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { tokenValueOf } from '../../core/cell/tokens/rows.ts';
import type { AuditDetails, TokenValue } from '../../records/access.ts';
import { withoutSuperseded } from '../audit/attempts.ts';
import { findRunOrJob } from '../../core/cell/job-views/view.ts';

export interface Token extends TokenValue {
  readonly name: string;
  /** Distinguishes tokens that share a name because each side of a partition created one. */
  readonly id: string;
  /** When the token was created, in Unix milliseconds. */
  readonly createdAt: number;
}

/** An audit entry with what is known about its target. */
export interface AuditView extends Omit<AuditEntry, 'details'>, Partial<AuditDetails> {
  /** The command of a retained run of `skein exec`. It is not recorded, so it goes with the run. */
  readonly command?: string;
  /** Set if the target is a run that a user has deleted. */
  readonly runDeleted?: true;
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

/** Answers the query `audit`, newest first. */
export function listAudit(state: CellState, filter: Partial<AuditFilter>): AuditView[] {
  const { limit, since, by, action } = filter;
  const matches = (entry: AuditEntry): boolean =>
    (typeof since !== 'number' || entry.at >= since) &&
    (typeof by !== 'string' || entry.by.name === by) &&
    (typeof action !== 'string' || `.${entry.action}.`.includes(`.${action}.`));
  const all = withoutSuperseded(auditEntries(state.audit));
  const found = all.filter(matches).toReversed();
  const runs = auditedRuns(all);
  const page = typeof limit === 'number' ? found.slice(0, limit) : found;
  return page.map((entry) => auditView(state, entry, runs));
}

/** What the audit log itself says about runs, by their IDs. */
interface AuditedRuns {
  readonly names: ReadonlyMap<string, string>;
  readonly deleted: ReadonlySet<string>;
}

function auditedRuns(entries: readonly AuditEntry[]): AuditedRuns {
  const names = new Map<string, string>();
  const deleted = new Set<string>();
  for (const { action, target, details } of entries.filter(hasRunId)) {
    if (details?.name) names.set(target, details.name);
    if (action === 'runs.delete') deleted.add(target);
  }
  return { names, deleted };
}

function auditView(
  state: CellState,
  { details, ...entry }: AuditEntry,
  runs: AuditedRuns,
): AuditView {
  const name = details?.name || targetName(state, entry) || runs.names.get(entry.target);
  const run = hasRunId(entry) ? findRunOrJob(state, entry.target) : undefined;
  const command = run && execCommandOf(run.spec);
  const isDeleted = run === undefined && runs.deleted.has(entry.target);
  return {
    ...entry,
    ...(name && { name }),
    ...(command && { command }),
    ...(details?.wait && { wait: details.wait }),
    ...(details?.reason && { reason: details.reason }),
    ...(isDeleted && { runDeleted: true }),
  };
}
