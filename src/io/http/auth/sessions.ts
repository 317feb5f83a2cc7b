/**
 * Cookie sessions for browsers, which cannot send a token with event streams or downloads. Sessions
 * are held in memory and end when the node stops.
 */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../../errors.ts';
import { isToken } from './guard.ts';
import { LOGIN_BODY_BYTES_MAX } from '../limits.ts';
import { route, verbs } from '../server/route.ts';
import { cookieFor, cookieValues } from '../tls/secure-cookie.ts';

/** A session lasts 12 hours, so one login covers a working day. */
const SESSION_S = 12 * 3600;
const SESSIONS_MAX = 1000;
/** The lifetime of a login link. It is just long enough to copy the link into a browser. */
const LINK_MS = 60_000;
const LINKS_MAX = 100;

interface Session {
  readonly until: number;
  /** The uid of the local client that logged in, or undefined if unknown. */
  readonly user: number | undefined;
}

export class Sessions {
  readonly #cookie: string;
  readonly #now: () => number;
  readonly #sessions = new Map<string, Session>();
  /** The expiry time of each login code. */
  readonly #links = new Map<string, number>();

  /**
   * @param node The node ID, which makes the cookie name unique; browsers send cookies to every
   * port of a host.
   * @param now Returns the time in ms.
   */
  constructor(node: string, now: () => number) {
    this.#cookie = `skein-${node.slice(-8)}`;
    this.#now = now;
  }

  /** Returns a new one-time login code. */
  newLink(): string {
    const login = randomBytes(24).toString('base64url');
    this.#links.set(login, this.#now() + LINK_MS);
    const [oldest = ''] = this.#links.keys();
    if (this.#links.size > LINKS_MAX) this.#links.delete(oldest);
    return login;
  }

  takeLink(login: string): boolean {
    const until = this.#links.get(login) ?? 0;
    this.#links.delete(login);
    return until > this.#now();
  }

  /** Starts a session and returns its `Set-Cookie` header. */
  begin(user: number | undefined): string {
    const id = randomBytes(24).toString('base64url');
    this.#sessions.set(id, { until: this.#now() + SESSION_S * 1000, user });
    const [oldest = ''] = this.#sessions.keys();
    if (this.#sessions.size > SESSIONS_MAX) this.#sessions.delete(oldest);
    return `${this.#cookie}=${id}; Path=/; Max-Age=${SESSION_S}; HttpOnly; SameSite=Strict`;
  }

  /**
   * Returns whether `cookies` contains a valid session. A session is valid only for the uid that
   * logged in. Browsers send the cookie to every port of a host, so another user's server could
   * capture it.
   */
  holds(cookies: string | undefined, user: number | undefined): boolean {
    const id = cookieValues(cookies, this.#cookie).find((value) => this.#sessions.has(value));
    const session = this.#sessions.get(id ?? '');
    if (session === undefined) return false;
    if (session.until > this.#now()) return session.user === user;
    this.#sessions.delete(id!);
    return false;
  }
}

export interface SessionRouteInit {
  readonly sessions: Sessions;
  /** The required token, or '' if none is required. */
  readonly token: string;
  readonly userOf: (socket: Socket) => Promise<number | undefined>;
  /** Returns the URLs of the web UI, the local one first. */
  readonly pageUrls: () => readonly string[];
}

const loginLinkSchema = z
  .strictObject({
    login: z.string(),
    validMs: z.number(),
    urls: z
      .array(z.string())
      .meta({ description: 'Addresses of the web UI. Append `/#login=LOGIN` to log in' }),
  })
  .meta({ id: 'LoginLink' });
export type LoginLinkJson = z.infer<typeof loginLinkSchema>;

export function sessionRoute(
  app: FastifyInstance,
  { sessions, token, userOf, pageUrls }: SessionRouteInit,
): void {
  route(
    app,
    'POST',
    '/api/v1/session',
    {
      summary: 'Log in and get a session cookie',
      role: 'anyone',
      description:
        'Exchanges the token or a one-time login code for a cookie that is valid for 12 hours. Browsers need it because they cannot send a token with event streams and downloads.',
      bodyBytesMax: LOGIN_BODY_BYTES_MAX,
      body: z.union([
        z.strictObject({ token: z.string().max(1024) }),
        z.strictObject({ login: z.string().max(100) }),
      ]),
      answer: z.strictObject({ isOpen: z.boolean() }),
    },
    async ({ body, request }, reply) => {
      if ('login' in body && !sessions.takeLink(body.login))
        throw new SkeinError(
          'UNAUTHORISED',
          'This login link was already used or has expired (links are valid for one minute)',
          { status: 403, hint: 'Run `skein open --print` to get a new link.' },
        );
      if ('token' in body && token !== '' && !isToken(body.token, token))
        throw new SkeinError('UNAUTHORISED', 'The token is not valid for this node', {
          status: 403,
        });
      reply.header(
        'set-cookie',
        cookieFor(request, sessions.begin(await userOf(request.raw.socket))),
      );
      return { isOpen: true };
    },
  );
  verbs(app, '/api/v1/session')(
    'link',
    {
      summary: 'Create a login link for the web UI',
      role: 'viewer',
      description: 'The link can be used once, within one minute.',
      answer: loginLinkSchema,
    },
    (): LoginLinkJson => ({
      login: sessions.newLink(),
      validMs: LINK_MS,
      urls: [...pageUrls()],
    }),
  );
}
