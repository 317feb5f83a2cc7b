/** Finds the secrets that nodes use themselves: for a webhook, a remote `source` or `notify`. */
import { triggerRow } from '../../core/cell/occasions/rows.ts';
import { describeLimit, isWithheld, limitOf } from '../../core/cell/secrets/limits.ts';
import { sealedSecret, type SealedSecret } from '../../core/cell/secrets/lookup.ts';
import { trustedName } from '../../core/cell/secrets/trust.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { outlineOf } from '../../features/triggers/core/outline.ts';
import { SkeinError } from '../../errors.ts';

/** The version of a trigger whose settings name a secret. */
export interface SecretUser {
  readonly name: string;
  readonly id: string;
  readonly version: string;
}

/**
 * Reads the value of a secret that a trigger names.
 * @param trigger Without one, a limited secret is refused.
 */
export type SecretReader = (secret: string, trigger?: SecretUser) => Promise<string>;

/** Answers the query `triggerSecret`. The asking node may have read a version that is outdated. */
export function triggerSecret(
  state: CellState,
  { secret, name, id, version }: SecretUser & { readonly secret: string },
): SealedSecret | SkeinError {
  const row = triggerRow(state, name, id);
  const trusted = row?.versions[0].id === version ? trustedName(state, name, row) : undefined;
  return secretFor(state, secret, trusted);
}

/** @param trusted The name of the trigger that needs the secret, if an admin wrote it. */
export function secretFor(
  state: CellState,
  secret: string,
  trusted: string | undefined,
): SealedSecret | SkeinError {
  if (!isWithheld(state, secret, trusted)) return sealedSecret(state, secret, trusted);
  return new SkeinError('SECRET_UNAVAILABLE', describeLimit(state, secret));
}

/**
 * Returns a secret for the address of a receiver. A notification outlasts its run, so a limited secret
 * is filled in only if one of its triggers lists that very address.
 */
export function addressSecret(state: CellState, secret: string, url: string): SealedSecret {
  const trigger = limitOf(state, secret)?.find((name) =>
    state.tables.triggers.rows
      .get(name)
      ?.some(
        (row) =>
          trustedName(state, name, row) !== undefined &&
          outlineOf(row).spec.notify?.some((receiver) => receiver.url === url),
      ),
  );
  return sealedSecret(state, secret, trigger);
}
