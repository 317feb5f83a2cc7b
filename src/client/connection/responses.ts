/** Reads responses, and tells those of a node from those of a proxy or another server. */
import type { IncomingMessage } from 'node:http';
import { StringDecoder } from 'node:string_decoder';
import { RATE_LIMIT_HEADER, rateDelayMs } from '../../api/rate-limit.ts';
import { errorCodes, isSkeinError, SkeinError, tryOr, type ErrorCode } from '../../errors.ts';
import { RESPONSE_BYTES_MAX } from '../limits.ts';
import { factsOf, type FailureFacts } from '../retry/failure.ts';
import { SseParser, type SseEvent } from '../sse-parser.ts';
import type { Target } from './exchange.ts';
import { brokenError } from './socket-errors.ts';

/** With these statuses, a proxy that allows only the routes that it knows refuses another one. */
const UNKNOWN_ROUTE_STATUSES: readonly number[] = [403, 404];
const QUOTED_LENGTH_MAX = 60;

type Fields = Readonly<Record<string, unknown>>;

/** Returns the JSON of a successful response, and throws the error that any other reports. */
export async function jsonIn(target: Target, response: IncomingMessage): Promise<unknown> {
  if ((response.statusCode ?? 0) >= 300) throw await errorIn(target, response);
  const text = await readText(response);
  const json = parsed(text);
  if (json === undefined) throw foreignError(target, response, text);
  target.responded(response);
  return json;
}

/**
 * Is like `jsonIn`, for a route that a proxy may not know yet.
 * @throws SkeinError REQUEST_INVALID if a proxy refuses the route
 */
export async function jsonOfNewRoute(target: Target, response: IncomingMessage): Promise<unknown> {
  const { statusCode: status = 0 } = response;
  if (!UNKNOWN_ROUTE_STATUSES.includes(status)) return jsonIn(target, response);
  const error = await errorIn(target, response);
  if (factsOf(error).isFromNode === true) throw error;
  throw new SkeinError(
    'REQUEST_INVALID',
    `A proxy at ${target.endpoint.shown} refused the route with HTTP status ${status}`,
  );
}

/** Checks a response whose body is a file or a stream, and leaves that unread. */
export async function checkSuccess(target: Target, response: IncomingMessage): Promise<void> {
  // A proxy may answer with its login page.
  const isPage = response.headers['content-type']?.startsWith('text/html') === true;
  if ((response.statusCode ?? 0) >= 300 || isPage) throw await errorIn(target, response);
  target.responded(response);
}

async function errorIn(target: Target, response: IncomingMessage): Promise<SkeinError> {
  const text = await readText(response);
  const error = nodeError(response, (parsed(text) ?? {}) as Fields);
  if (error === undefined) return foreignError(target, response, text);
  target.responded(response);
  return error;
}

/** Converts a node's problem document (RFC 9457). Returns undefined for any other body. */
export function nodeError(
  { statusCode: status = 0, headers }: Pick<IncomingMessage, 'statusCode' | 'headers'>,
  problem: Fields,
): SkeinError | undefined {
  const { code, title, detail, hint, problems, retryable, unrecorded } = problem;
  if (typeof code === 'string' && Object.hasOwn(errorCodes, code)) {
    const delayMs = rateDelayMs((name) => headers[name]);
    return new SkeinError(code as ErrorCode, String(detail), {
      status,
      isFromNode: true,
      ...(typeof hint === 'string' && { hint }),
      ...(Array.isArray(problems) && { problems }),
      ...(retryable === true && { retryable }),
      ...(unrecorded === true && { unrecorded }),
      ...(delayMs > 0 && { rate: { perMinute: Number(headers[RATE_LIMIT_HEADER]), delayMs } }),
    });
  }
  // A newer node may use an unknown code. An internal error and a failed health check have none.
  const hasUnknownCode = typeof code === 'string' && typeof detail === 'string';
  if (!hasUnknownCode && title !== 'Internal error' && problem['status'] !== 'unhealthy')
    return undefined;
  return new SkeinError(
    'API_UNREACHABLE',
    `The request failed with HTTP status ${status}: ${typeof detail === 'string' ? detail : 'no details were given'}`,
    { isFromNode: true },
  );
}

/** Returns the error for a response that did not come from a node. */
function foreignError(target: Target, response: IncomingMessage, text: string): SkeinError {
  const { endpoint, hasReachedNode } = target;
  const { statusCode: status = 0 } = response;
  if (status === 413)
    return new SkeinError(
      'REQUEST_TOO_LARGE',
      `A proxy at ${endpoint.shown} limits the size of uploads, and refused the request with HTTP status 413`,
      {
        reason: 'the proxy answered 413, because it limits the size of uploads',
        hint: "Raise the proxy's limit. nginx allows 1 MB unless you set client_max_body_size.",
      } satisfies FailureFacts,
    );
  // Some proxies, such as Traefik, answer 404 while the node's container restarts.
  const isOutage = status >= 500 || (status === 404 && hasReachedNode);
  // A server at a wrong address may answer 500 too, and its response helps to recognise it.
  const isProxy = isOutage && (status !== 500 || hasReachedNode);
  const facts: FailureFacts = isProxy
    ? {
        reason: `the proxy answered ${status}`,
        answered: true,
        hint: 'Check that the node behind the proxy is running, and that the proxy can reach it.',
      }
    : {
        reason: `the server is not a Skein node: ${responseText(status, text)}`,
        answered: isOutage,
        hint: 'Check the address, and the configuration of any proxy in front of the node.',
      };
  return new SkeinError('API_UNREACHABLE', facts.reason!, { ...facts });
}

function responseText(status: number, text: string): string {
  const json = parsed(text);
  const quoted = JSON.stringify(text.slice(0, QUOTED_LENGTH_MAX));
  if (json === undefined)
    return `its response is not JSON (${quoted}), and has HTTP status ${status}`;
  const { detail } = (json ?? {}) as Fields;
  const said = typeof detail === 'string' ? detail.slice(0, QUOTED_LENGTH_MAX) : quoted;
  return `it answered with HTTP status ${status}: ${said}`;
}

function parsed(text: string): unknown {
  return tryOr((): unknown => JSON.parse(text), undefined);
}

async function readText(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      length += chunk.length;
      if (length > RESPONSE_BYTES_MAX)
        throw new SkeinError(
          'REQUEST_TOO_LARGE',
          `The response is larger than ${RESPONSE_BYTES_MAX} bytes`,
        );
      chunks.push(chunk);
    }
  } catch (error) {
    throw isSkeinError(error) ? error : brokenError('while reading the response', error);
  }
  return Buffer.concat(chunks).toString('utf8');
}

/** Yields the bytes of a body. @throws SkeinError API_UNREACHABLE if the connection breaks */
export async function* bytesIn(response: IncomingMessage): AsyncGenerator<Buffer, void, void> {
  try {
    yield* response as AsyncIterable<Buffer>;
  } catch (cause) {
    throw brokenError('during a download', cause);
  }
}

/** Yields the events of a stream until its connection ends or breaks. */
export async function* eventsIn(response: IncomingMessage): AsyncGenerator<SseEvent, void, void> {
  const parser = new SseParser();
  const decoder = new StringDecoder('utf8');
  try {
    for await (const chunk of response as AsyncIterable<Buffer>)
      yield* parser.push(decoder.write(chunk));
  } catch (error) {
    if (isSkeinError(error)) throw error;
    // The connection broke. All complete events were yielded, and the next node sends the rest.
  } finally {
    response.destroy();
  }
}
