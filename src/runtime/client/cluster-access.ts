/**
 * Manages the cluster's tokens and its audit log through any node. It handles only the digests of
 * tokens, never the tokens themselves.
 */
import { encodeValue, type ValueOf } from '../../core/cell/tables/values.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { Change } from '../../records/access.ts';
import { AuditOutbox } from '../audit/outbox.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import type { AuditFilter, AuditView, Token } from './access-queries.ts';
import { ClusterClient, STRONG } from './cluster-client.ts';
import { writeId } from './write-ids.ts';
import type { WriteOptions } from '../api/requests.ts';

export class ClusterAccess {
  readonly #runtime: NodeRuntime;
  readonly #client: ClusterClient;
  readonly #outbox: AuditOutbox;

  constructor(runtime: NodeRuntime, outbox: AuditOutbox = new AuditOutbox(runtime)) {
    this.#outbox = outbox;
    this.#runtime = runtime;
    this.#client = new ClusterClient(runtime);
  }

  /** Whether a strong read can be expected to succeed. */
  get hasQuorum(): boolean {
    return this.#runtime.hasQuorum;
  }

  /** Lists all tokens, or only the one with the digest `sha256`. */
  tokens(consistency: 'local' | 'strong', sha256?: string): Promise<Token[]> {
    return this.#client.read('tokensWithLimits', sha256 ?? null, { consistency });
  }

  /**
   * Creates a token. The write ID, and with it the row ID, depends only on the digest. A resent
   * request therefore makes the same row in every cell, and cannot restore a revoked token.
   */
  async createToken(
    name: string,
    value: ValueOf<'tokens'>,
    options: WriteOptions = {},
  ): Promise<Token> {
    const taken = new SkeinError('REQUEST_INVALID', `a token named ${name} already exists`, {
      status: 409,
      hint: `Choose another name, or first run \`skein token revoke ${name}\`.`,
    });
    await this.#client
      .write(
        {
          type: 'put',
          table: 'tokens',
          key: name,
          row: '',
          value: encodeValue('tokens', value),
          write: writeId(value.sha256, ['createToken']),
        },
        options,
      )
      .catch((error: unknown) => {
        throw isSkeinError(error, 'REQUEST_INVALID') ? taken : error;
      });
    const [token] = await this.tokens('strong', value.sha256);
    const rights = (one: ValueOf<'tokens'>): string => encodeValue('tokens', { ...one, by: '' });
    if (token?.name === name && rights(token) === rights(value)) return token;
    throw new SkeinError('REQUEST_INVALID', 'this token was revoked or is already in use', {
      status: 409,
      hint: 'Generate a new token.',
    });
  }

  /**
   * Revokes all tokens with a name, or only the one with the ID `id`.
   * @param requestKey Repeating a request with the same key succeeds and changes nothing.
   */
  async revokeToken(
    name: string,
    id: string,
    requestKey: string,
    options: WriteOptions = {},
  ): Promise<void> {
    const write = writeId(requestKey, ['revokeToken', name, id]);
    const tokens = await this.tokens('strong');
    if (tokens.some((token) => token.name === name && (id === '' || token.id === id)))
      return this.#client.write(
        { type: 'delete', table: 'tokens', key: name, row: id, write },
        options,
      );
    if (await this.#client.wasAccepted(write)) return;
    throw new SkeinError(
      'REQUEST_INVALID',
      `no token is named ${name}${id === '' ? '' : ` and has the ID ${id}`}`,
      { status: 404, hint: 'Run `skein token list` to see the tokens.' },
    );
  }

  /** Lists audit entries, newest first. Without a quorum, it reads this node's last state. */
  audit(filter: AuditFilter): Promise<AuditView[]> {
    return this.#client.read('audit', filter, this.hasQuorum ? STRONG : {});
  }

  /** Adds an entry that no write has carried to the audit log. See `AuditOutbox.record`. */
  record(change: Change, mayWait = true): Promise<void> {
    return this.#outbox.record(change, mayWait);
  }
}
