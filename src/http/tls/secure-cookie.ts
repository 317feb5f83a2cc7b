/**
 * Keeps a cookie that was set over HTTPS from being sent over plain HTTP. Such a cookie has its own
 * name, because browsers would otherwise refuse to set the cookie of a later login over plain HTTP.
 */
import type { FastifyRequest } from 'fastify';

/** Browsers accept a cookie with this prefix only over HTTPS. */
const SECURE_PREFIX = '__Host-';

/** Adapts a `Set-Cookie` header with `Path=/` to the protocol of the request. */
export function cookieFor(request: FastifyRequest, header: string): string {
  return request.protocol === 'https' ? `${SECURE_PREFIX}${header}; Secure` : header;
}

/** Returns the values that a `Cookie` header has for `name`, the one that was set over HTTPS first. */
export function cookieValues(header: string | undefined, name: string): string[] {
  const cookies = (header ?? '').split(/; */);
  return [`${SECURE_PREFIX}${name}=`, `${name}=`].flatMap(
    (start) => cookies.find((cookie) => cookie.startsWith(start))?.slice(start.length) ?? [],
  );
}
