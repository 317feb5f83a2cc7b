/**
 * Merges the copies of a token that differ in their limits. The ID of a token's row depends only on
 * its digest, so two sides of a partition can create one row with different values. The usual rule
 * would keep either of them.
 */
import type { Role, TokenLimits, TokenScope, TokenValue } from '../../../records/access.ts';
import { mergeTable } from '../tables/merge.ts';
import type { Row, Table } from '../tables/table.ts';
import { encodeValue } from '../tables/values.ts';
import { tokenValueOf } from './rows.ts';

const NO_LIMITS: TokenLimits = { expiresAt: 0, requestsPerMinute: 0, slots: 0 };
/** The roles that include one another, from the lowest. */
const RANKS: readonly Role[] = ['viewer', 'runner', 'admin'];

/** Merges `other` into `table`. A limited token may afterwards do only what both copies allowed. */
export function mergeTokens(table: Table, other: Table): void {
  const own = new Map(table.rows);
  mergeTable(table, other);
  for (const [name, rows] of table.rows) {
    const copies = [...(own.get(name) ?? []), ...(other.rows.get(name) ?? [])];
    table.rows.set(
      name,
      rows.map((row) => narrowed(row, copies)),
    );
  }
}

function narrowed(row: Row, copies: readonly Row[]): Row {
  const values = copies.filter(({ id }) => id === row.id).map(tokenValueOf);
  if (values.every(({ limits }) => limits === undefined)) return row;
  const value = encodeValue('tokens', values.reduce(narrowest, tokenValueOf(row)));
  return { ...row, versions: [{ ...row.versions[0], value }] };
}

function narrowest(first: TokenValue, second: TokenValue): TokenValue {
  const [a, b] = [first.limits ?? NO_LIMITS, second.limits ?? NO_LIMITS];
  // A worker has no right in common with another role, so such a token ends at once.
  const isDisjoint = (first.role === 'worker') !== (second.role === 'worker');
  const scope = a.scope && b.scope ? commonScope(a.scope, b.scope) : (a.scope ?? b.scope);
  return {
    ...first,
    role: RANKS.indexOf(first.role) <= RANKS.indexOf(second.role) ? first.role : second.role,
    limits: {
      expiresAt: isDisjoint ? 1 : lower(a.expiresAt, b.expiresAt),
      requestsPerMinute: lower(a.requestsPerMinute, b.requestsPerMinute),
      slots: lower(a.slots, b.slots),
      ...(scope && { scope }),
    },
  };
}

/** Returns the lower of two limits, where 0 means that there is none. */
function lower(a: number, b: number): number {
  return Math.min(a || b, b || a);
}

function commonScope(a: TokenScope, b: TokenScope): TokenScope {
  const common = (key: keyof TokenScope): string[] =>
    a[key].filter((name) => b[key].includes(name));
  return { start: common('start'), approve: common('approve'), params: common('params') };
}
