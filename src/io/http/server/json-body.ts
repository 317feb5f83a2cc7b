/** Parses JSON request bodies. */
import type { FastifyInstance } from 'fastify';
import { SkeinError } from '../../../errors.ts';

/**
 * Parses bodies of this content type as JSON. An empty body is accepted, because users often run
 * `curl -X POST -H 'content-type: application/json'` without one.
 */
export function acceptJsonAs(app: FastifyInstance, contentType: string): void {
  const parse = app.getDefaultJsonParser('error', 'error');
  app.addContentTypeParser(contentType, { parseAs: 'string' }, (request, body, done) => {
    if (body === '') return done(null, undefined);
    void parse(request, String(body), (error, value) =>
      done(error === null ? null : invalidJson(String(body), error), value),
    );
  });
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
