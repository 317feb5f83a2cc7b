/** Decrypts the secrets that the leader sends with a claim. */
import type { SealedSecret } from '../../core/cell/secrets/lookup.ts';
import type { Outcome } from '../../core/cell/spec/types.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import type { Execution } from '../../ports/executor.ts';
import { SECRETS_MAX } from '../../records/automation/secret.ts';
import type { NodeContext } from '../context.ts';
import { openSecret, type OpenedSecret } from './open-secret.ts';

/**
 * How long a node requeues the modules whose secret it cannot decrypt, before it fails them. Another
 * node may be about to reseal the secret.
 */
const RESEAL_WAIT_MS = 10_000;
const OPENED_SECRETS_MAX = 256;

export type ClaimSecrets =
  | { readonly type: 'opened'; readonly secrets: NonNullable<Execution['secrets']> }
  | { readonly type: 'requeue' }
  | { readonly type: 'failed'; readonly outcome: Outcome };

export class ClaimSecretOpener {
  readonly #context: NodeContext;
  /** By name, when this node first failed to decrypt a secret, in monotonic ms. */
  readonly #unreadableSince = new Map<string, number>();

  /** By name, the value that was last decrypted, because a burst of jobs has the same. */
  readonly #latest = new Map<string, { readonly sealed: string; readonly opened: OpenedSecret }>();

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /**
   * @param names The secrets that the module names.
   * @param optional Those that are left out if they do not exist.
   */
  open(
    names: readonly string[],
    sent: readonly SealedSecret[] = [],
    optional: readonly string[] = [],
  ): ClaimSecrets {
    const secrets: { readonly name: string; readonly value: string }[] = [];
    for (const name of mutant(this.#context.init, 'secrets-not-given') ? [] : names) {
      const secret = sent.find((one) => one.name === name) ?? { name, count: 0, sealed: [] };
      if (secret.count === 0 && optional.includes(name)) continue;
      const opened = this.#openOnce(secret);
      if (isSkeinError(opened))
        return secret.sealed.length > 0 && this.#awaitsReseal(name)
          ? { type: 'requeue' }
          : { type: 'failed', outcome: this.#failure(opened) };
      this.#unreadableSince.delete(name);
      for (const value of [opened.value, ...opened.conflicts]) secrets.push({ name, value });
    }
    return { type: 'opened', secrets };
  }

  #openOnce(secret: SealedSecret): OpenedSecret | SkeinError {
    const sealed = secret.sealed.join(' ');
    const latest = this.#latest.get(secret.name);
    if (latest?.sealed === sealed) return latest.opened;
    const opened = openSecret(this.#context.ports.sealer, secret);
    // This node may get the key of a conflicting value later, and must mask that value then.
    if (isSkeinError(opened) || opened.conflicts.length < secret.sealed.length - 1) return opened;
    this.#latest.set(secret.name, { sealed, opened });
    trimOldest(this.#latest, OPENED_SECRETS_MAX);
    return opened;
  }

  #awaitsReseal(name: string): boolean {
    const now = this.#context.now();
    const since = this.#unreadableSince.get(name) ?? now;
    if (this.#unreadableSince.size > 2 * SECRETS_MAX) this.#unreadableSince.clear();
    this.#unreadableSince.set(name, since);
    return now - since < RESEAL_WAIT_MS;
  }

  #failure({ code, message }: SkeinError): Outcome {
    return {
      ok: false,
      values: {},
      error: { code, message },
      exitCode: null,
      tail: '',
      startedAt: this.#context.ports.clock.wall(),
      durationMs: 0,
    };
  }
}
