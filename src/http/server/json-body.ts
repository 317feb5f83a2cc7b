/** Parses JSON request bodies. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { SkeinError, tryOr } from '../../errors.ts';
import { withWrittenParams } from '../../core/lib/spelled-numbers.ts';
import type { Params } from '../../pipeline/params/spec.ts';

/** The routes in whose bodies `params` are the parameters of a pipeline. */
const ROUTES_WITH_PARAMS = /^\/api\/v1\/(?:runs|triggers)\//;

const plainBodies = new WeakMap<FastifyRequest, unknown>();

/** Returns the `params` in a request's body without the spelling of their numbers. */
export function plainParamsOf(request: FastifyRequest): Params | undefined {
  return (plainBodies.get(request) as { readonly params?: Params } | undefined)?.params;
}

/**
 * Parses bodies of this content type as JSON. An empty body is accepted, because users often run
 * `curl -X POST -H 'content-type: application/json'` without one.
 */
export function acceptJsonAs(app: FastifyInstance, contentType: string): void {
  const parse = app.getDefaultJsonParser('error', 'error');
  app.addContentTypeParser(contentType, { parseAs: 'string' }, (request, body, done) => {
    if (body === '') return done(null, undefined);
    const text = String(body);
    const hasParams = ROUTES_WITH_PARAMS.test(request.routeOptions.url ?? '');
    void parse(request, text, (error, value: unknown) => {
      if (error !== null) return done(invalidJson(text, error));
      if (hasParams) plainBodies.set(request, value);
      done(null, hasParams ? spelled(value, text) : value);
    });
  });
}

/** A body that is nested too deeply to be read again is left for its schema to refuse. */
function spelled(body: unknown, text: string): unknown {
  return tryOr(() => withWrittenParams(body, text.replace(/^\uFEFF/, '')), body);
}

/**
 * Accepts only this content type, and passes bodies to the handlers unread. A request that is
 * rejected before its handler runs then reserves no memory.
 */
export function acceptUnread(scope: FastifyInstance, contentType: string): void {
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser(contentType, (_request, payload, done) => done(null, payload));
}

/** Accepts the content types that `curl -d`, `fetch` and Perl's HTTP::Tiny send by default as JSON. */
export function acceptUntypedJson(app: FastifyInstance): void {
  const types = ['application/x-www-form-urlencoded', 'text/plain', 'application/octet-stream'];
  app.removeContentTypeParser(types);
  for (const type of types) acceptJsonAs(app, type);
}

/**
 * Returns the error for a body that is not valid JSON. The text is parsed again with `JSON.parse`,
 * whose message includes the position of the syntax error.
 */
function invalidJson(text: string, fallback: Error): SkeinError {
  let message = fallback.message;
  try {
    JSON.parse(text);
  } catch (error) {
    if (error instanceof Error) message = error.message;
  }
  return new SkeinError('REQUEST_INVALID', `The body is not valid JSON: ${message.slice(0, 300)}`);
}
