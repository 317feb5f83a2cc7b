/** Sets, limits, lists and removes secrets through any node. A value is encrypted before it leaves the node. */
import { clip } from '../../core/cell/state/mutate.ts';
import { encodeValue, type ValueOf } from '../../core/cell/tables/values.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { WriteRequest } from '../../protocol/messages.ts';
import { AUDIT_TEXT_LENGTH_MAX } from '../../records/access.ts';
import type { SecretView, SetSecretOptions, WriteOptions } from '../api.ts';
import { ClusterClient, STRONG } from '../client/cluster-client.ts';
import { writeId } from '../client/write-ids.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import { openText, sealText } from './sealed-text.ts';
import { checkedLimit, checkSecretName, checkSecretValue } from '../../core/cell/secrets/checks.ts';

export class ClusterSecrets {
  readonly #runtime: NodeRuntime;
  readonly #client: ClusterClient;

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime;
    this.#client = new ClusterClient(runtime);
  }

  /** Whether this node has the cluster key with this fingerprint. */
  hasKey(keyId: string): boolean {
    const { sealer } = this.#runtime.context.ports;
    return sealer.keyId() === keyId || sealer.earlierKeyIds().includes(keyId);
  }

  /** Without a quorum, this reads the node's last state. */
  list(): Promise<SecretView[]> {
    return this.#client.read('secrets', null, this.#runtime.hasQuorum ? STRONG : {});
  }

  /**
   * Creates a secret or replaces its value. This also resolves its conflicts, and removes any other
   * secrets that a merge left under the name.
   * @param requestKey Repeating a request with the same key succeeds and changes nothing.
   */
  async set(
    name: string,
    value: string,
    by: string,
    requestKey: string,
    { triggers, ...options }: SetSecretOptions = {},
  ): Promise<void> {
    checkSecretName(name);
    checkSecretValue(value);
    const limit = triggers === undefined ? undefined : checkedLimit(triggers);
    const { sealer, clock } = this.#runtime.context.ports;
    // With a reused key, another limit must not pass for a repeat.
    const write = writeId(requestKey, ['setSecret', name, ...(limit ? ['limit', ...limit] : [])]);
    const [first, ...others] = await this.#client.read('secrets', name, STRONG);
    const isRepeated = await this.#client.wasAccepted(write);
    const place = { table: 'secrets', key: name } as const;
    const encoded = encodeValue('secrets', {
      sealed: sealText(sealer, place, value),
      by: clip(by.toWellFormed(), AUDIT_TEXT_LENGTH_MAX),
      at: Math.round(clock.wall()),
    });
    const row = { key: name, row: others.length === 0 ? '' : first!.id, value: encoded, write };
    if (limit === undefined) await this.#write({ type: 'put', ...place, ...row }, options);
    else await this.#write({ type: 'limitSecret', ...row, triggers: limit }, options);
    if (!isRepeated) {
      for (const { id } of others) await this.#write({ type: 'delete', ...place, row: id });
      return;
    }
    const [stored, another] = await this.#client.read('rows', place, STRONG);
    const { sealed = '' } = (stored?.value ?? {}) as Partial<ValueOf<'secrets'>>;
    if (another !== undefined || stored === undefined || openText(sealer, place, sealed) !== value)
      throw new SkeinError(
        'REQUEST_KEY_USED',
        `this request key has already set ${name}, which does not have the given value now`,
      );
  }

  /** Returns the only triggers that may use a secret, or undefined if it has no limit. */
  async limitOf(name: string): Promise<readonly string[] | undefined> {
    return (await this.#client.read('secrets', name, STRONG))[0]?.triggers;
  }

  /**
   * Limits a secret to these triggers, or removes its limit with null.
   * @param requestKey Repeating a request with the same key succeeds and changes nothing.
   */
  async limit(
    name: string,
    given: readonly string[] | null,
    requestKey: string,
    options: WriteOptions = {},
  ): Promise<void> {
    checkSecretName(name);
    const triggers = checkedLimit(given);
    const write = writeId(requestKey, ['limitSecret', name, ...triggers]);
    await this.#write(
      { type: 'limitSecret', key: name, row: '', value: '', triggers, write },
      options,
    );
  }

  /**
   * Removes all secrets with a name, or only the one with the ID `id`.
   * @param requestKey Repeating a request with the same key succeeds and changes nothing.
   */
  async remove(
    name: string,
    id: string,
    requestKey: string,
    options: WriteOptions = {},
  ): Promise<void> {
    const write = writeId(requestKey, ['removeSecret', name, id]);
    const found = await this.#client.read('secrets', name, STRONG);
    if (found.some((secret) => id === '' || secret.id === id))
      return this.#write({ type: 'delete', table: 'secrets', key: name, row: id, write }, options);
    if (await this.#client.wasAccepted(write)) return;
    throw new SkeinError(
      'SECRET_UNAVAILABLE',
      `no secret is named ${name}${id === '' ? '' : ` and has the ID ${id}`}`,
      { status: 404 },
    );
  }

  #write(request: WriteRequest, options: WriteOptions = {}): Promise<void> {
    return this.#client.write(request, options).catch((error: unknown) => {
      if (!isSkeinError(error, 'LIMIT_EXCEEDED')) throw error;
      const hint = 'Remove a secret with `skein secret rm NAME`.';
      throw new SkeinError(error.code, error.message, { hint, status: 409 });
    });
  }
}
