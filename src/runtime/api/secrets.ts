/** The operations on secrets. None of them returns a value. */
import type { WriteOptions } from './requests.ts';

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
  /** The only triggers that may use the secret. Absent if any run may. */
  readonly triggers?: readonly string[];
}

export interface SetSecretOptions extends WriteOptions {
  /**
   * The only triggers that may use the secret, or null to remove its limit.
   * @default the secret keeps its limit
   */
  readonly triggers?: readonly string[] | null | undefined;
}

export interface SecretsApi {
  list(): Promise<SecretView[]>;
  /** Creates a secret or replaces its value. `by` is shown as its author. */
  set(
    name: string,
    value: string,
    options?: SetSecretOptions & { readonly by?: string },
  ): Promise<void>;
  /**
   * Limits a secret to these triggers, or removes its limit with null. Its value stays. A runner can
   * still read it by running a module beside a trigger's modules.
   */
  limit(name: string, triggers: readonly string[] | null, options?: WriteOptions): Promise<void>;
  remove(name: string, options?: WriteOptions): Promise<void>;
}
