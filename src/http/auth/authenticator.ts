/**
 * Determines who sent a request. The node's owner is anyone who can open the Unix socket, has the
 * node's own token, or is a local program under `--local-trust`. Everybody else needs a cluster token.
 */
import { timingSafeEqual } from 'node:crypto';
import type { Socket } from 'node:net';
import { userInfo } from 'node:os';
import type { FastifyRequest } from 'fastify';
import { rightsOf } from '../../api/roles.ts';
import { SkeinError } from '../../errors.ts';
import { AUDIT_TEXT_LENGTH_MAX, type Actor } from '../../records/access.ts';
import { digestOf, isClusterToken } from '../../io/key/cluster-token.ts';
import type { CurrentToken } from '../../io/key/http-token.ts';
import { FailedLogins } from './failed-logins.ts';
import type { Caller, Identity } from './roles.ts';
import type { Sessions } from './sessions.ts';
import { hasExpired, type TokenChecker } from './token-checker.ts';

export interface AuthenticatorInit {
  /** The name of this node. */
  readonly node: string;
  /** Returns the node's own token, or '' if none is required. */
  readonly token: CurrentToken;
  /** Undefined if the server accepts no cluster tokens. */
  readonly tokens: TokenChecker | undefined;
  readonly sessions: Sessions;
  /** Returns whether the request came over the Unix socket. */
  readonly isLocalSocket: (request: FastifyRequest) => boolean;
  /** Returns whether the request is addressed to a name that other devices can spoof. */
  readonly isSpoofable: (request: FastifyRequest) => boolean;
  /** Returns whether the client is a local program that needs no token. */
  readonly isTrusted: (socket: Socket) => Promise<boolean>;
  /** Returns the uid of a local client, if known. */
  readonly userOf: (socket: Socket) => Promise<number | undefined>;
}

export class Authenticator {
  readonly #init: AuthenticatorInit;
  readonly #failures = new FailedLogins(() => performance.now());
  readonly #user = userName();

  constructor(init: AuthenticatorInit) {
    this.#init = init;
  }

  /** The identity of the user who runs the node. */
  get user(): Identity {
    return this.#owner(this.#user);
  }

  /**
   * Returns the caller, or undefined if the request has no credentials.
   * @throws SkeinError UNAUTHORISED or LIMIT_EXCEEDED if its token is wrong.
   */
  async callerOf(request: FastifyRequest): Promise<Caller | undefined> {
    const identity = await this.#identify(request);
    if (identity === undefined) return undefined;
    return { ...identity, actor: actorOf(identity, this.#addressOf(request), this.#init.node) };
  }

  async #identify(request: FastifyRequest): Promise<Identity | undefined> {
    const { isLocalSocket } = this.#init;
    if (isLocalSocket(request)) return this.user;
    const token = /^Bearer (.+)$/i.exec(request.headers.authorization ?? '')?.[1];
    const identity = token === undefined ? undefined : await this.ofToken(token, request);
    if (identity !== undefined) return identity;
    // A client that sends a cluster token gets that token's rights and no others. Otherwise a
    // revoked token would gain rights on the node's own host.
    if (token === undefined || !isClusterToken(token)) {
      const session = await this.#ofSession(request);
      if (session !== undefined) return session;
      if (await this.#needsNoToken(request)) return this.user;
    }
    if (token === undefined) return undefined;
    throw this.failed(
      request,
      new SkeinError(
        'UNAUTHORISED',
        'The token in Authorization: Bearer … is wrong or was revoked',
        {
          status: 401,
          hint: 'Ask the owner of the node for a token from `skein token create`, or for the one in the file http.token beside the cluster key. The CLI reads the token from SKEIN_HTTP_TOKEN.',
        },
      ),
    );
  }

  async #needsNoToken(request: FastifyRequest): Promise<boolean> {
    const { isSpoofable, isTrusted, token } = this.#init;
    if (isSpoofable(request)) return false;
    return token() === '' || (!isForwarded(request.headers) && isTrusted(request.raw.socket));
  }

  /**
   * Returns the identity that a token grants, or undefined if the token is not valid.
   * @throws SkeinError UNAUTHORISED if it has expired.
   */
  async ofToken(token: string, request: FastifyRequest): Promise<Identity | undefined> {
    const sha256 = digestOf(token);
    if (isClusterToken(token)) {
      const asksLeader = this.#failures.limitedMs(this.#addressOf(request)) === 0;
      const identity = await this.#ofDigest(sha256, asksLeader);
      if (identity !== undefined && hasExpired(identity)) throw expired(identity);
      return identity;
    }
    const matches = (own: string): boolean =>
      own === '' || timingSafeEqual(Buffer.from(sha256), Buffer.from(digestOf(own)));
    // Another node of this host may have just replaced the token.
    const isOwn = matches(this.#init.token()) || matches(this.#init.token(true));
    return isOwn ? this.#owner('http.token') : undefined;
  }

  /** Returns the identity behind a session or a login link, unless its token has ended. */
  async confirm(identity: Identity | undefined): Promise<Identity | undefined> {
    if (identity?.sha256 === undefined) return identity;
    const current = await this.#ofDigest(identity.sha256, false);
    return current === undefined || hasExpired(current) ? undefined : current;
  }

  /**
   * Counts a failed login, and returns the error to respond with. Credentials are checked before
   * the limit, so that a valid client is never locked out by others at the same address.
   */
  failed(request: FastifyRequest, error: SkeinError): SkeinError {
    const address = this.#addressOf(request);
    const seconds = Math.ceil(this.#failures.limitedMs(address) / 1000);
    this.#failures.add(address);
    if (seconds === 0) return error;
    return new SkeinError('LIMIT_EXCEEDED', `Too many failed logins from ${address}`, {
      hint: `Check the token, and try again in ${seconds} s.`,
      headers: { 'retry-after': String(seconds) },
    });
  }

  async #ofSession({ headers, raw }: FastifyRequest): Promise<Identity | undefined> {
    if (headers.cookie === undefined) return undefined;
    const { sessions, userOf } = this.#init;
    return this.confirm(sessions.identityOf(headers.cookie, await userOf(raw.socket)));
  }

  async #ofDigest(sha256: string, asksLeader: boolean): Promise<Identity | undefined> {
    const token = await this.#init.tokens?.find(sha256, asksLeader);
    if (token === undefined) return undefined;
    const { name, id: tokenId } = token;
    const { role, limits } = rightsOf(token);
    return { name, role, sha256, tokenId, ...(limits && { limits }) };
  }

  /** The name contains `@`, which the name of a token cannot. */
  #owner(user: string): Identity {
    return { name: label(`${user}@${this.#init.node}`), role: 'admin' };
  }

  /** Ignores `X-Forwarded-For`, because any client can send it. */
  #addressOf(request: FastifyRequest): string {
    if (this.#init.isLocalSocket(request)) return 'local';
    return (request.raw.socket.remoteAddress ?? 'unknown').replace(/^::ffff:/, '');
  }
}

/** Returns what the audit log and a new run record about a caller. */
export function actorOf({ name, tokenId, limits }: Identity, address: string, node: string): Actor {
  const actor = { name, address, node: label(node) };
  const slots = limits?.slots ?? 0;
  return slots === 0 ? actor : { ...actor, cap: { tokenId: tokenId!, slots } };
}

/**
 * Returns whether the request came through a proxy. Such a request needs a token even if the proxy
 * runs as a trusted user, because the real client is unknown.
 */
function isForwarded(headers: FastifyRequest['headers']): boolean {
  return Object.keys(headers).some((name) =>
    /^(?:forwarded|via|x-real-ip|x-forwarded-.*)$/.test(name),
  );
}

function expired({ name, limits }: Identity): SkeinError {
  const at = new Date(limits!.expiresAt).toISOString();
  return new SkeinError('UNAUTHORISED', `The token ${name} expired at ${at}`, {
    status: 401,
    hint: 'Ask an administrator for a new token.',
  });
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // In a container, the uid may have no entry in the password file.
    return 'owner';
  }
}

/** Shortens a text to fit into an audit entry. */
export function label(text: string): string {
  return text.slice(0, AUDIT_TEXT_LENGTH_MAX).toWellFormed();
}
