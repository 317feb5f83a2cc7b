/** Finds secrets in a cell's state, where their values are encrypted. */
import type { CellState } from '../state/state.ts';
import { decodeValue } from '../tables/values.ts';

export interface SealedSecret {
  readonly name: string;
  /**
   * The number of secrets with this name. It is 0 if there is none, and above 1 if a merge brought
   * together secrets that were created separately. Only a secret with a count of 1 can be used.
   */
  readonly count: number;
  /** The encrypted value, followed by the conflicting ones that a merge found. */
  readonly sealed: readonly string[];
}

export function sealedSecret(state: CellState, name: string): SealedSecret {
  const rows = state.tables.secrets.rows.get(name) ?? [];
  const versions = rows.length === 1 ? rows[0]!.versions : [];
  const sealed = versions.map(({ value }) => decodeValue('secrets', value)!.sealed);
  return { name, count: rows.length, sealed };
}

/** Says why a name with a count other than 1 cannot be used, and how to correct that. */
export function describeUnusable({ name, count }: Pick<SealedSecret, 'name' | 'count'>): string {
  return count === 0
    ? `the secret ${name} does not exist; create it with \`skein secret set ${name}\``
    : `${count} secrets are named ${name} since a merge; replace them with \`skein secret set ${name}\`, or see \`skein secret list\``;
}
