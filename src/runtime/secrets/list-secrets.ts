/** Answers the query `secrets`, which describes the secrets without their values. */
import { limitOf } from '../../core/cell/secrets/limits.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { decodeValue } from '../../core/cell/tables/values.ts';
import type { SecretVersion, SecretView } from '../api/secrets.ts';
import { keyIdOf } from './sealed-text.ts';

/** @param only A name, or null for all secrets. */
export function listSecrets(state: CellState, only: string | null): SecretView[] {
  const { rows } = state.tables.secrets;
  return (typeof only === 'string' ? [only] : [...rows.keys()].sort()).flatMap((name) => {
    const triggers = limitOf(state, name);
    return (rows.get(name) ?? []).map(({ id, versions: [current, ...conflicts] }) => ({
      name,
      id,
      ...versionOf(current),
      conflicts: conflicts.map(versionOf),
      ...(triggers && { triggers }),
    }));
  });
}

function versionOf({ value }: { readonly value: string }): SecretVersion {
  const { by, at, sealed } = decodeValue('secrets', value)!;
  return { by, at, keyId: keyIdOf(sealed) };
}
