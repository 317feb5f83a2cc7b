/** Sets, lists and removes secrets through any node. A value is encrypted before it leaves the node. */
import { encodeValue } from '../../core/cell/tables/values.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { WriteRequest } from '../../protocol/messages.ts';
import { ClusterClient, STRONG } from '../client/cluster-client.ts';
import { writeId } from '../client/write-ids.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import type { SecretView } from './list-secrets.ts';
import { readSecret, type OpenedSecret } from './open-secret.ts';
import { sealText } from './sealed-text.ts';
import type { WriteOptions } from '../api/requests.ts';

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
    options: WriteOptions = {},
  ): Promise<void> {
    const { sealer, clock } = this.#runtime.context.ports;
    const write = writeId(requestKey, ['setSecret', name]);
    const [first, ...others] = await this.#client.read('secrets', name, STRONG);
    const isRepeated = await this.#client.wasAccepted(write);
    const place = { table: 'secrets', key: name } as const;
    const fields = { sealed: sealText(sealer, place, value), by, at: Math.round(clock.wall()) };
    const row = others.length === 0 ? '' : first!.id;
    await this.#write(
      { type: 'put', ...place, row, value: encodeValue('secrets', fields), write },
      options,
    );
    if (!isRepeated) {
      for (const { id } of others) await this.#write({ type: 'delete', ...place, row: id });
      return;
    }
    const stored = await new Promise<OpenedSecret | SkeinError>((resolve) =>
      readSecret(this.#runtime, name, true, resolve),
    );
    if (isSkeinError(stored) && stored.code !== 'SECRET_UNAVAILABLE') throw stored;
    if (isSkeinError(stored) || stored.value !== value)
      throw new SkeinError(
        'REQUEST_KEY_USED',
        `this request key has already set ${name}, which does not have the given value now`,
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
