/** Keeps the credentials of other hosts off plain HTTP, on a node that has a certificate. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { SkeinError } from '../../errors.ts';
import { hostName } from '../auth/guard.ts';

/**
 * Redirects browsers to HTTPS, and refuses every request that has or needs a credential. Other clients
 * are not redirected, because they would send their token in the clear each time and never notice.
 */
export function requireHttps(
  app: FastifyInstance,
  isLocalSocket: (request: FastifyRequest) => boolean,
): void {
  app.addHook('onRequest', async (request, reply) => {
    if (request.protocol === 'https' || isLocalSocket(request) || isOwnHost(request))
      return undefined;
    const { isOpen, operationOf } = request.routeOptions.config;
    const declared = operationOf?.(request);
    const { host } = request.headers;
    if (isOpen === true && hostName(host) !== undefined)
      return reply.redirect(`https://${host}${request.url}`);
    // These routes need no credential, but a health check would show more for one.
    delete request.headers.authorization;
    delete request.headers.cookie;
    const { role, isSigned } = declared?.operation ?? {};
    if (role === 'anyone' && (declared?.method === 'GET' || isSigned === true)) return undefined;
    throw new SkeinError(
      'UNAUTHORISED',
      'This node has a certificate, so it accepts no token over plain HTTP from other hosts',
      {
        hint: 'Use https:// with the same port. If you have sent a token over a network that others can read, revoke it.',
      },
    );
  });
}

function isOwnHost({ raw: { socket } }: FastifyRequest): boolean {
  const { remoteAddress = '', localAddress } = socket;
  return remoteAddress === localAddress || /^(?:(?:::ffff:)?127\.|::1$)/.test(remoteAddress);
}
