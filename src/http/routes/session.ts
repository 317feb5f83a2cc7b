/** Routes with which browsers log in and out. */
import * as z from 'zod';
import { roles } from '../../api/roles.ts';
import { SkeinError } from '../../errors.ts';
import { callerOf } from '../auth/guard.ts';
import { mayCall } from '../auth/roles.ts';
import { LINK_MS } from '../auth/sessions.ts';
import { LOGIN_BODY_BYTES_MAX } from '../limits.ts';
import { cookieFor } from '../tls/secure-cookie.ts';
import { operation } from '../server/operation.ts';
import { limitsField, limitsShape } from '../views/token-limits.ts';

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

const viewerSchema = z
  .strictObject({
    name: z
      .string()
      .meta({ description: 'The name of the token, or `USER@NODE` for the owner of the node' }),
    role: z.enum(roles),
    ...limitsShape,
  })
  .meta({ id: 'Viewer' });

export const sessionOperations = [
  operation('POST /api/v1/session', {
    summary: 'Log in and get a session cookie',
    role: 'anyone',
    description:
      'Exchanges a token or a one-time login code for a cookie that is valid for 12 hours. Browsers need it because they cannot send a token with event streams and downloads.',
    bodyBytesMax: LOGIN_BODY_BYTES_MAX,
    body: z.union([
      z.strictObject({ token: z.string().max(1024) }),
      z.strictObject({ login: z.string().max(100) }),
    ]),
    answer: z.strictObject({ isOpen: z.boolean() }),
    handle: async ({ sessions, authenticator, userOf }, { body, request, reply }) => {
      const identity = await ('login' in body
        ? authenticator.confirm(sessions.takeLink(body.login))
        : authenticator.ofToken(body.token, request));
      if (identity === undefined) throw authenticator.failed(request, refusal('login' in body));
      if (!mayCall(identity.role, 'viewer'))
        throw new SkeinError('UNAUTHORISED', `A ${identity.role} token cannot use the web UI`);
      const cookie = sessions.begin(identity, await userOf?.(request.raw.socket));
      reply.header('set-cookie', cookieFor(request, cookie));
      return { isOpen: true };
    },
  }),
  operation('GET /api/v1/session', {
    summary: 'Get the name, role and limits of the caller',
    role: 'viewer',
    scoped: 'read',
    answer: viewerSchema,
    handle: (_services, { request }) => {
      const { name, role, limits } = callerOf(request);
      return { name, role, ...limitsField(limits) };
    },
  }),
  operation('DELETE /api/v1/session', {
    summary: 'Log out',
    role: 'viewer',
    scoped: 'read',
    description: 'The session cookie is deleted, and a copy of it no longer works.',
    answer: z.strictObject({ isOpen: z.boolean() }),
    handle: async ({ sessions, userOf }, { request, reply }) => {
      const ended = sessions.end(request.headers.cookie ?? '', await userOf?.(request.raw.socket));
      // A browser that uses HTTPS may also have the cookie of an earlier login without it.
      reply.header('set-cookie', [...new Set([ended, cookieFor(request, ended)])]);
      return { isOpen: false };
    },
  }),
  operation('POST /api/v1/session:link', {
    summary: 'Create a login link for the web UI',
    role: 'viewer',
    scoped: 'read',
    description:
      'The link can be used once, within one minute. It grants the role and limits of the caller.',
    answer: loginLinkSchema,
    handle: ({ sessions, pageUrls }, { request }) => ({
      login: sessions.newLink(callerOf(request)),
      validMs: LINK_MS,
      urls: pageUrls?.() ?? [],
    }),
  }),
];

function refusal(isLink: boolean): SkeinError {
  return isLink
    ? new SkeinError('UNAUTHORISED', 'This login link was already used or has expired', {
        hint: 'Run `skein open` to log in, or `skein open --print` to get a new link.',
      })
    : new SkeinError('UNAUTHORISED', 'The token is not valid for this node');
}
