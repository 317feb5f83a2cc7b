/** Converts errors to RFC 9457 problem documents, the format of every error response. */
import { hintOf, unknownOutcomeHint } from '../../error-hints.ts';
import { SkeinError, errorCodes, isSkeinError, type ErrorCode } from '../../errors.ts';
import type { z } from 'zod';
import { PROBLEMS_MAX } from '../limits.ts';
import type { ProblemJson } from '../views/common.ts';

interface ProblemPlace {
  /**
   * A JSON path into the request, such as `$.spec.modules[3].needs`, or file:line:column in a
   * pipeline.
   */
  readonly path: string;
  readonly message: string;
}

export interface Problem extends Readonly<ProblemJson> {
  /** The Skein error code. It is absent for internal errors (status 500). */
  readonly code?: ErrorCode;
}

const statuses: { readonly [code in ErrorCode]?: number } = {
  PIPELINE_INVALID: 422,
  PARAM_INVALID: 422,
  BUNDLE_FAILED: 422,
  FILES_NEEDED: 422,
  SOURCE_FETCH_FAILED: 502,
  OPTION_INVALID: 400,
  REQUEST_INVALID: 400,
  RUN_NOT_FOUND: 404,
  NODE_NOT_FOUND: 404,
  HAND_OVER_FAILED: 409,
  NODE_ONLINE: 409,
  SECRET_UNAVAILABLE: 409,
  BLOB_INVALID: 400,
  SHARE_UNAVAILABLE: 409,
  BLOB_NOT_FOUND: 404,
  BLOB_TOO_LARGE: 413,
  BLOB_DISK_FULL: 507,
  MODULE_NOT_FOUND: 404,
  RUN_FINAL: 409,
  WAIT_NOT_FOUND: 404,
  WAIT_NOT_OPEN: 409,
  WAIT_ANSWERED: 409,
  TRIGGER_CHANGED: 409,
  WORKER_NOT_FOUND: 404,
  WORKER_FORBIDDEN: 403,
  CLAIM_NOT_FOUND: 404,
  CLAIM_STALE: 409,
  RUN_LIVE: 409,
  RUN_KEPT: 409,
  RUN_SUCCEEDED: 409,
  RUN_REPAIRED: 409,
  RUN_OUTDATED: 409,
  RUN_SPEC_GONE: 410,
  KEY_EXPIRED: 409,
  KEY_ROTATION_FAILED: 409,
  REQUEST_KEY_USED: 422,
  REQUEST_TOO_LARGE: 413,
  LIMIT_EXCEEDED: 429,
  UNAUTHORISED: 403,
  NO_LEADER: 503,
  NO_QUORUM: 503,
  CELL_CLOSED: 503,
  NODE_STOPPING: 503,
  VERSION_MISMATCH: 503,
};

/** The `Retry-After` value of 429 and 503 responses, in seconds. */
export const RETRY_AFTER_S = 1;

export function problemOf(error: unknown): Problem {
  if (isSkeinError(error)) return skeinProblem(error);
  const fastify = fastifyProblem(error);
  if (fastify !== undefined) return fastify;
  return {
    type: 'about:blank',
    title: 'Internal error',
    status: 500,
    detail: 'The node hit an internal error. See its log for details.',
  };
}

function skeinProblem(error: SkeinError): Problem {
  const status =
    typeof error.data['status'] === 'number' ? error.data['status'] : (statuses[error.code] ?? 500);
  const problems = error.data['problems'];
  const hint = hintFor(error);
  return {
    type: `urn:skein:error:${error.code.toLowerCase().replaceAll('_', '-')}`,
    title: errorCodes[error.code],
    status,
    detail: error.message,
    code: error.code,
    ...(hint === '' ? {} : { hint }),
    ...(error.data['retryable'] === true ? { retryable: true } : {}),
    ...(error.data['unrecorded'] === true ? { unrecorded: true } : {}),
    ...(Array.isArray(problems) ? { problems: problems.slice(0, PROBLEMS_MAX) } : {}),
    ...(error.code === 'FILES_NEEDED' ? { needs: error.data['needs'] } : {}),
  };
}

function hintFor({ code, data: { hint, requestKey } }: SkeinError): string {
  if (typeof hint === 'string') return hint;
  if (statuses[code] !== 503 || typeof requestKey !== 'string') return hintOf(code);
  return unknownOutcomeHint(
    code,
    `Repeat it with the header Idempotency-Key: ${requestKey} to apply it only once.`,
  );
}

/** Converts the errors that fastify throws while it reads a request. */
function fastifyProblem(error: unknown): Problem | undefined {
  const { statusCode, message } = (error ?? {}) as { statusCode?: unknown; message?: unknown };
  if (typeof statusCode !== 'number' || statusCode < 400 || statusCode >= 500) return undefined;
  const code = statusCode === 413 ? 'REQUEST_TOO_LARGE' : 'REQUEST_INVALID';
  const advice = statusCode === 415 && {
    hint: 'Set the Content-Type header: application/json for JSON, or application/octet-stream for a file.',
  };
  return skeinProblem(new SkeinError(code, String(message), { status: statusCode, ...advice }));
}

/**
 * Validates `value`.
 * @throws SkeinError REQUEST_INVALID with the JSON path of each invalid field.
 */
export function checked<T extends z.ZodType>(schema: T, value: unknown, what: string): z.output<T> {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const places = placesOf(result.error.issues);
  const [first] = places;
  const more = places.length > 1 ? ` (and ${places.length - 1} more)` : '';
  throw new SkeinError(
    'REQUEST_INVALID',
    `${what} is invalid: ${first?.path ?? '$'}: ${first?.message ?? 'invalid'}${more}`,
    { problems: places },
  );
}

/**
 * Flattens zod's validation issues. If a value matches no branch of a union, this reports the
 * issues of the closest branch, which helps more than "Invalid input".
 */
function placesOf(
  issues: readonly z.core.$ZodIssue[],
  prefix: readonly PropertyKey[] = [],
): ProblemPlace[] {
  return issues
    .flatMap((issue): ProblemPlace[] => {
      const path = [...prefix, ...issue.path];
      const branches = issue.code === 'invalid_union' ? issue.errors : [];
      const nearest = branches.toSorted(
        (a, b) => depthOf(b) - depthOf(a) || a.length - b.length,
      )[0];
      if (nearest !== undefined && nearest.length > 0) return placesOf(nearest, path);
      return [{ path: jsonPath(path), message: issue.message }];
    })
    .slice(0, PROBLEMS_MAX);
}

function depthOf(issues: readonly z.core.$ZodIssue[]): number {
  return Math.max(0, ...issues.slice(0, PROBLEMS_MAX).map((issue) => issue.path.length));
}

function jsonPath(path: readonly PropertyKey[]): string {
  return path.reduce<string>((text, key) => {
    if (typeof key === 'number') return `${text}[${key}]`;
    const name = String(key);
    return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name)
      ? `${text}.${name}`
      : `${text}[${JSON.stringify(name)}]`;
  }, '$');
}

/**
 * Returns an optional part of the server.
 * @throws SkeinError REQUEST_INVALID with status 404 if the server lacks it
 */
export function required<T>(service: T | undefined, message: string): T {
  if (service === undefined) throw new SkeinError('REQUEST_INVALID', message, { status: 404 });
  return service;
}
