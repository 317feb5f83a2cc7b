/** Explains the failures that the size or the depth of a request's body causes. */
import type { FastifyRequest } from 'fastify';
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';

/**
 * A stack overflow is blamed on a body that is deeper than this. It is not a limit, because a route
 * accepts a deeper body if it ignores the deep part or has enough stack for it.
 */
const OVERFLOW_DEPTH_MIN = 500;

/** Returns the error to report instead of `error`, or undefined if the body is not its cause. */
export function bodyError(error: unknown, request: FastifyRequest): SkeinError | undefined {
  if ((error as { code?: unknown } | undefined)?.code === 'FST_ERR_CTP_BODY_TOO_LARGE')
    return new SkeinError(
      'REQUEST_TOO_LARGE',
      `Request body is too large: the limit is ${sizeText(request.routeOptions.bodyLimit)}`,
    );
  if (error === request.raw.errored && !request.raw.complete)
    return new SkeinError('REQUEST_INVALID', 'The connection closed before the body had arrived');
  const depth = error instanceof RangeError ? depthOf(request.body) : 0;
  if (depth <= OVERFLOW_DEPTH_MIN) return undefined;
  return new SkeinError(
    'REQUEST_INVALID',
    `The body is nested too deeply: it has ${depth} levels`,
    {
      hint: 'Flatten the value, or send it as a string.',
    },
  );
}

/** Measures parsed JSON without recursion. Any other body, such as a stream, has depth 0. */
function depthOf(body: unknown): number {
  let depth = 0;
  for (let level = [body].filter(isContainer); level.length > 0; depth++)
    level = level.flatMap((one) => Object.values(one).filter(isContainer));
  return depth;
}

function isContainer(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  return Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
}
