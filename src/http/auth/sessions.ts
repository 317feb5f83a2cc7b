/**
 * Cookie sessions for browsers, which cannot send a token with event streams or downloads. A cookie
 * holds the signed session, so it outlasts a restart. Changing the node's token changes the signing
 * key, and ends all sessions and login links. A cookie is valid only on the node that made it, so
 * that node alone keeps the list of those that were logged out.
 */
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { EndedSession, EndedSessionStore } from '../../io/data-dir/ended-sessions.ts';
import type { CurrentToken } from '../../io/key/http-token.ts';
import { cookieValues } from '../tls/secure-cookie.ts';
import type { Identity } from './roles.ts';

/** A session lasts 12 hours, so one login covers a working day. */
const SESSION_S = 12 * 3600;
/** The lifetime of a login link. It is just long enough to copy the link into a browser. */
export const LINK_MS = 60_000;
const LINKS_MAX = 100;
const ENDED_SESSIONS_MAX = 1000;

/** The content of a session or a login link. */
interface Grant {
  readonly until: number;
  readonly identity: Identity;
}

export interface SessionsInit {
  /** The node ID, which makes the cookie name unique; browsers send cookies to every port of a host. */
  readonly node: string;
  /** The node's own token. */
  readonly token: CurrentToken;
  /** A random secret of the node. Without it, a cookie would allow guessing the token offline. */
  readonly secret: Uint8Array;
  /** Returns the time in ms since the epoch. */
  readonly now: () => number;
  readonly store?: EndedSessionStore | undefined;
}

export class Sessions {
  readonly #cookie: string;
  readonly #token: CurrentToken;
  readonly #secret: Uint8Array;
  readonly #now: () => number;
  /** The login links by their signed codes, which no longer match once the token has changed. */
  readonly #links = new Map<string, Grant>();
  readonly #store: EndedSessionStore | undefined;
  /** The sessions that were logged out, by their IDs. */
  readonly #ended: Map<string, EndedSession>;

  constructor({ node, token, secret, now, store }: SessionsInit) {
    this.#cookie = `skein-${node.slice(-8)}`;
    this.#token = token;
    this.#secret = secret;
    this.#now = now;
    this.#store = store;
    this.#ended = new Map(store?.read().map((session) => [session.id, session]));
  }

  /** Returns a new one-time login code, which grants the rights of its creator. */
  newLink(identity: Identity, validMs = LINK_MS): string {
    const login = randomBytes(24).toString('base64url');
    const id = this.#signed(login, undefined, this.#token(true));
    const link = { until: this.#now() + validMs, identity };
    addBounded(this.#links, LINKS_MAX, id, link, (one) => one.identity.name);
    return login;
  }

  takeLink(login: string): Identity | undefined {
    const id = this.#signed(login, undefined);
    const link = this.#links.get(id);
    this.#links.delete(id);
    return link !== undefined && link.until > this.#now() ? link.identity : undefined;
  }

  /** Starts a session and returns its `Set-Cookie` header. */
  begin({ name, role, sha256 }: Identity, user: number | undefined): string {
    // The limits are looked up for each request, and might not fit into a cookie.
    const identity = { name, role, ...(sha256 !== undefined && { sha256 }) };
    const grant: Grant = { until: this.#now() + SESSION_S * 1000, identity };
    // The nonce keeps a logout from ending another login of the same millisecond.
    const content = JSON.stringify({ ...grant, nonce: randomBytes(9).toString('base64url') });
    const value = this.#signed(Buffer.from(content).toString('base64url'), user);
    return `${this.#cookie}=${value}; Path=/; Max-Age=${SESSION_S}; HttpOnly; SameSite=Strict`;
  }

  /**
   * Ends the sessions in `cookies`, also for any copy of them.
   * @returns The `Set-Cookie` header that makes a browser delete its session.
   */
  end(cookies: string, user: number | undefined): string {
    const open = this.#openSessions(cookies, user);
    for (const [id, { until }] of this.#ended) if (until <= this.#now()) this.#ended.delete(id);
    for (const { id, until, identity } of open) {
      const ended = { id, name: identity.name, until };
      addBounded(this.#ended, ENDED_SESSIONS_MAX, id, ended, ({ name }) => name);
    }
    if (open.length > 0) this.#store?.write([...this.#ended.values()]);
    return `${this.#cookie}=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict`;
  }

  /**
   * Returns the identity of the session in `cookies`. A session is valid only for the uid that
   * logged in. Browsers send the cookie to every port of a host, so another user's server could
   * capture it.
   */
  identityOf(cookies: string, user: number | undefined): Identity | undefined {
    return this.#openSessions(cookies, user)[0]?.identity;
  }

  #openSessions(cookies: string, user: number | undefined): (Grant & { readonly id: string })[] {
    return cookieValues(cookies, this.#cookie).flatMap((value) => {
      const [content = ''] = value.split('.');
      const [sent, expected] = [Buffer.from(value), Buffer.from(this.#signed(content, user))];
      if (sent.length !== expected.length || !timingSafeEqual(sent, expected)) return [];
      const { until, identity } = JSON.parse(Buffer.from(content, 'base64url').toString()) as Grant;
      const id = createHash('sha256').update(content).digest('base64url');
      return until > this.#now() && !this.#ended.has(id) ? { id, until, identity } : [];
    });
  }

  #signed(content: string, user: number | undefined, token = this.#token()): string {
    const key = createHmac('sha256', this.#secret).update(`skein session\n${token}`).digest();
    const signature = createHmac('sha256', key).update(`${user}.${content}`);
    return `${content}.${signature.digest('base64url')}`;
  }
}

/**
 * Adds an entry to a bounded map. If the map is full, the client's own oldest entry goes first, so
 * that one client cannot displace the entries of all others.
 */
function addBounded<Entry>(
  map: Map<string, Entry>,
  max: number,
  id: string,
  entry: Entry,
  clientOf: (entry: Entry) => string,
): void {
  if (map.size >= max) {
    const own = [...map].find(([, other]) => clientOf(other) === clientOf(entry));
    map.delete(own?.[0] ?? map.keys().next().value!);
  }
  map.set(id, entry);
}
