/**
 * Cookie sessions for browsers, which cannot send a token with event streams or downloads. Sessions
 * are held in memory and end when the node stops.
 */
import { randomBytes } from 'node:crypto';
import { cookieValues } from '../tls/secure-cookie.ts';
import type { Identity } from './roles.ts';

/** A session lasts 12 hours, so one login covers a working day. */
const SESSION_S = 12 * 3600;
const SESSIONS_MAX = 1000;
/** The lifetime of a login link. It is just long enough to copy the link into a browser. */
export const LINK_MS = 60_000;
const LINKS_MAX = 100;

interface Link {
  readonly until: number;
  readonly identity: Identity;
}

interface Session extends Link {
  /** The uid of the local client that logged in, or undefined if unknown. */
  readonly user: number | undefined;
}

export class Sessions {
  readonly #cookie: string;
  readonly #now: () => number;
  readonly #sessions = new Map<string, Session>();
  readonly #links = new Map<string, Link>();

  /**
   * @param node The node ID, which makes the cookie name unique; browsers send cookies to every
   * port of a host.
   * @param now Returns the time in ms.
   */
  constructor(node: string, now: () => number) {
    this.#cookie = `skein-${node.slice(-8)}`;
    this.#now = now;
  }

  /** Returns a new one-time login code, which grants the rights of its creator. */
  newLink(identity: Identity): string {
    const login = randomBytes(24).toString('base64url');
    addBounded(this.#links, LINKS_MAX, login, { until: this.#now() + LINK_MS, identity });
    return login;
  }

  takeLink(login: string): Identity | undefined {
    const link = this.#links.get(login);
    this.#links.delete(login);
    return link !== undefined && link.until > this.#now() ? link.identity : undefined;
  }

  /** Starts a session and returns its `Set-Cookie` header. */
  begin(identity: Identity, user: number | undefined): string {
    const id = randomBytes(24).toString('base64url');
    const until = this.#now() + SESSION_S * 1000;
    addBounded(this.#sessions, SESSIONS_MAX, id, { until, identity, user });
    return `${this.#cookie}=${id}; Path=/; Max-Age=${SESSION_S}; HttpOnly; SameSite=Strict`;
  }

  /**
   * Returns the identity of the session in `cookies`. A session is valid only for the uid that
   * logged in. Browsers send the cookie to every port of a host, so another user's server could
   * capture it.
   */
  identityOf(cookies: string, user: number | undefined): Identity | undefined {
    const id = cookieValues(cookies, this.#cookie).find((value) => this.#sessions.has(value));
    const session = this.#sessions.get(id ?? '');
    if (session === undefined) return undefined;
    if (session.until > this.#now()) return session.user === user ? session.identity : undefined;
    this.#sessions.delete(id!);
    return undefined;
  }
}

/**
 * Adds an entry to a bounded map. If the map is full, the client's own oldest entry goes first, so
 * that one client cannot log out all others.
 */
function addBounded<T extends Link>(map: Map<string, T>, max: number, id: string, entry: T): void {
  if (map.size >= max) {
    const own = [...map].find(([, { identity }]) => identity.name === entry.identity.name);
    map.delete(own?.[0] ?? map.keys().next().value!);
  }
  map.set(id, entry);
}
