/** Decrypts the secrets that the leader sends with a claim. */
import type { SealedSecret } from '../../core/cell/secrets/lookup.ts';
import type { Outcome } from '../../core/cell/spec/types.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import type { Execution } from '../../ports/executor.ts';
import { SECRETS_MAX } from '../../records/automation/secret.ts';
import type { NodeContext } from '../context.ts';
import { openSecret } from './open-secret.ts';

/**
 * How long a node requeues the modules whose secret it cannot decrypt, before it fails them. Another
 * node may be about to reseal the secret.
 */
const RESEAL_WAIT_MS = 10_000;

export type ClaimSecrets =
  | { readonly type: 'opened'; readonly secrets: NonNullable<Execution['secrets']> }
  | { readonly type: 'requeue' }
  | { readonly type: 'failed'; readonly outcome: Outcome };

export class ClaimSecretOpener {
  readonly #context: NodeContext;
  /** By name, when this node first failed to decrypt a secret, in monotonic ms. */
  readonly #unreadableSince = new Map<string, number>();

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
      const opened = openSecret(this.#context.ports.sealer, secret);
      if (isSkeinError(opened))
        return secret.sealed.length > 0 && this.#awaitsReseal(name)
          ? { type: 'requeue' }
          : { type: 'failed', outcome: this.#failure(opened) };
      this.#unreadableSince.delete(name);
      for (const value of [opened.value, ...opened.conflicts]) secrets.push({ name, value });
    }
    return { type: 'opened', secrets };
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
