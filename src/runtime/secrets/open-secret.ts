/** Decrypts secrets on the node that uses them. */
import { describeUnusable, type SealedSecret } from '../../core/cell/secrets/lookup.ts';
import { SkeinError } from '../../errors.ts';
import type { Sealer } from '../../ports/sealer.ts';
import type { SecretsHost } from './host.ts';
import { keyIdOf, openText } from './sealed-text.ts';
import type { SecretUser } from './trigger-secrets.ts';

export interface OpenedSecret {
  readonly value: string;
  /** The values that lost in a merge. They are never used, but they are masked. */
  readonly conflicts: readonly string[];
}

/** Returns the error SECRET_UNAVAILABLE if the secret is missing, ambiguous, withheld or unreadable. */
export function openSecret(sealer: Sealer, secret: SealedSecret): OpenedSecret | SkeinError {
  const { name, sealed } = secret;
  if (sealed[0] === undefined)
    return new SkeinError('SECRET_UNAVAILABLE', describeUnusable(secret));
  const [value, ...others] = sealed.map((one) =>
    openText(sealer, { table: 'secrets', key: name }, one),
  );
  if (value !== undefined) return { value, conflicts: others.filter((one) => one !== undefined) };
  return new SkeinError(
    'SECRET_UNAVAILABLE',
    `the secret ${name} is encrypted with the cluster key ${keyIdOf(sealed[0])}, which this node does not have; start a node that had that key, or run \`skein secret set ${name}\``,
  );
}

/** Reads and decrypts the current value of a trigger's secret through any node, with or without a log. */
export function readSecret(
  runtime: Pick<SecretsHost, 'context' | 'read'>,
  secret: string,
  { name, id, version }: SecretUser,
  done: (result: OpenedSecret | SkeinError) => void,
): void {
  const open = (error: SkeinError | undefined, found?: SealedSecret): void =>
    done(error ?? openSecret(runtime.context.ports.sealer, found!));
  runtime.read('triggerSecret', { secret, name, id, version }, true, open);
}
