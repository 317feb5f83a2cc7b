/**
 * Resealing replaces encrypted text in a table with the same text under a newer cluster key. It is
 * not a write: the version keeps its id and count, so it wins no merge, resolves no conflict and
 * invalidates no cached result.
 */
import { Hasher } from '../../lib/hash.ts';
import type { Row, Table, Version } from '../tables/table.ts';

/** Identifies the encoded value of a version, for the `reseals` field of `put`. */
export function valueDigest(value: string): string {
  return new Hasher().text(value).hex();
}

/**
 * Replaces the value whose digest is `digest`.
 * @returns False if it has been changed, deleted or resealed in the meantime.
 */
export function resealRow(table: Table, key: string, digest: string, value: string): boolean {
  const rows = table.rows.get(key) ?? [];
  const old = rows
    .flatMap(({ versions }) => versions)
    .find((version) => valueDigest(version.value) === digest);
  if (old === undefined) return false;
  const resealed = (version: Version): Version => (version === old ? { ...old, value } : version);
  const inRow = ({ versions: [first, ...others], ...row }: Row): Row => ({
    ...row,
    versions: [resealed(first), ...others.map(resealed)],
  });
  table.rows.set(key, rows.map(inRow));
  return true;
}
