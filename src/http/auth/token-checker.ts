/**
 * Checks cluster tokens against the replicated table, and closes the open responses of revoked and
 * expired ones. A node without a log sends each lookup to the leader.
 */
import type { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { isSkeinError } from '../../errors.ts';
import type { Token } from '../../runtime/client/access-queries.ts';
import type { ClusterAccess } from '../../runtime/client/cluster-access.ts';

/** How often the tokens in use are checked for revocation and expiry. */
const SWEEP_MS = 1000;
/** A token counts as in use for this long after its last request. */
const IN_USE_MS = 600_000;
/** A token in use is accepted if the cluster does not answer within this time. */
const LOOKUP_MS = 1000;

interface Use {
  token: Token;
  readonly responses: Set<ServerResponse>;
  lastAt: number;
}

export type TokenSource = Pick<ClusterAccess, 'tokens' | 'hasQuorum'>;

/** Whether a token has expired, by this node's clock. */
export function hasExpired({ limits }: Pick<Token, 'limits'>): boolean {
  return limits !== undefined && limits.expiresAt > 0 && limits.expiresAt <= Date.now();
}

export class TokenChecker {
  readonly #source: TokenSource;
  /** The valid tokens in use, by digest. */
  readonly #uses = new Map<string, Use>();
  /** Runs while any token is in use. */
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;
  #isSweeping = false;

  constructor(source: TokenSource) {
    this.#source = source;
  }

  /**
   * Returns the token with this digest, even if it has expired, or undefined if there is none.
   * @param asksLeader Whether to confirm a miss with the leader, because the token may be so new
   * that this node has not applied it yet.
   * @throws SkeinError NO_LEADER or NO_QUORUM if this node has no way to tell.
   */
  async find(sha256: string, asksLeader: boolean): Promise<Token | undefined> {
    const lookup = this.#lookUp(sha256, asksLeader);
    if (!this.#uses.has(sha256)) return lookup;
    // Keep serving a known client while a node without a log has no leader, as a member would.
    const known = (): Token | undefined => this.#uses.get(sha256)?.token;
    const timeout = new AbortController();
    const late = sleep(LOOKUP_MS, undefined, { signal: timeout.signal }).then(known, known);
    return Promise.race([lookup.catch(known), late]).finally(() => timeout.abort());
  }

  async #lookUp(sha256: string, asksLeader: boolean): Promise<Token | undefined> {
    let [token] = await this.#read('local', sha256);
    if (token === undefined && asksLeader && this.#source.hasQuorum)
      [token] = await this.#read('strong', sha256);
    const use = this.#uses.get(sha256);
    if (token === undefined) this.#drop(sha256);
    else if (use !== undefined) use.token = token;
    else {
      this.#uses.set(sha256, { token, responses: new Set(), lastAt: performance.now() });
      if (!this.#isClosed) this.#timer ??= setInterval(() => void this.#sweep(), SWEEP_MS).unref();
    }
    return token;
  }

  #read(consistency: 'local' | 'strong', sha256: string): Promise<Token[]> {
    return this.#source.tokens(consistency, sha256);
  }

  /** Closes `response` if the token is revoked or expires before the response ends. */
  watch(sha256: string, response: ServerResponse): void {
    const use = this.#uses.get(sha256);
    if (use === undefined) return void response.destroy();
    use.lastAt = performance.now();
    if (response.destroyed) return;
    use.responses.add(response);
    response.once('close', () => use.responses.delete(response));
  }

  async #sweep(): Promise<void> {
    // Expiry needs no answer from the cluster, for which an earlier sweep may still be waiting.
    for (const { token, responses } of this.#uses.values())
      if (hasExpired(token)) for (const response of responses) response.destroy();
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    try {
      const valid = new Map((await this.#source.tokens('local')).map((one) => [one.sha256, one]));
      for (const [sha256, { token, responses, lastAt }] of this.#uses) {
        const listed = valid.get(sha256);
        // A merge can bring an earlier expiry.
        if (listed === undefined || listed.limits?.expiresAt !== token.limits?.expiresAt)
          await this.#lookUp(sha256, true);
        else if (responses.size === 0 && performance.now() - lastAt > IN_USE_MS) this.#drop(sha256);
      }
    } catch (error) {
      // The cluster is unreachable, so the next sweep tries again.
      if (!isSkeinError(error)) throw error;
    } finally {
      this.#isSweeping = false;
    }
  }

  #drop(sha256: string): void {
    for (const response of this.#uses.get(sha256)?.responses ?? []) response.destroy();
    this.#uses.delete(sha256);
    if (this.#uses.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }
}
