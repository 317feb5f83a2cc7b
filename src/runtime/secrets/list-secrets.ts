/** Answers the query `secrets`, which describes the secrets without their values. */
import type { CellState } from '../../core/cell/state/state.ts';
import { decodeValue } from '../../core/cell/tables/values.ts';
import { keyIdOf } from './sealed-text.ts';

export interface SecretVersion {
  /** Who set the value. */
  readonly by: string;
  /** When the value was set, in Unix milliseconds. */
  readonly at: number;
  /** The fingerprint of the cluster key that the value is encrypted with. */
  readonly keyId: string;
}

export interface SecretView extends SecretVersion {
  readonly name: string;
  /** Distinguishes secrets that share a name because each side of a partition created one. */
  readonly id: string;
  /** The values that were set on the other side of a partition, and lost in the merge. */
  readonly conflicts: readonly SecretVersion[];
}

/** @param only A name, or null for all secrets. */
export function listSecrets(state: CellState, only: string | null): SecretView[] {
  const { rows } = state.tables.secrets;
  return (typeof only === 'string' ? [only] : [...rows.keys()].sort()).flatMap((name) =>
    (rows.get(name) ?? []).map(({ id, versions: [current, ...conflicts] }) => ({
      name,
      id,
      ...versionOf(current),
      conflicts: conflicts.map(versionOf),
    })),
  );
}

function versionOf({ value }: { readonly value: string }): SecretVersion {
  const { by, at, sealed } = decodeValue('secrets', value)!;
  return { by, at, keyId: keyIdOf(sealed) };
}
