/**
 * The web UI's HTTP client for the node that serves it. Its paths, fields and responses are typed by
 * the server's table of operations.
 */
import { RATE_PATIENCE_MS, rateDelayMs } from '../../api/rate-limit.ts';
import { targetOf, type Method } from '../../api/target.ts';
import type { Input, OperationName, Operations } from '../../http/operations.ts';
import type { ProblemJson } from '../../http/views/common.ts';
import { forWeb, withHint } from './web-hints.ts';

/** The paths below `/api/v1/` that have a method, such as `runs/{run}:cancel` for POST. */
export type Path<M extends Method, N = OperationName> = N extends `${M} /api/v1/${infer P}`
  ? P
  : never;

type Name<M extends Method, P extends string> = Extract<`${M} /api/v1/${P}`, OperationName>;
type FieldsOf<N extends OperationName> = Operations[N]['params'] &
  (Operations[N]['query'] extends object ? Operations[N]['query'] : unknown) &
  Omit<Input<N>, 'params' | 'query'>;

/** The path parameters, the query parameters and the `body` of a request, side by side. */
export type Fields<M extends Method, P extends string> = FieldsOf<Name<M, P>>;
export type AnswerOf<M extends Method, P extends string> = Operations[Name<M, P>]['answer'];

/** The timeout for reads. Some are forwarded to the leader and may have to wait for an election. */
const ANSWER_MS = 20_000;

/** An error response from the node, with the node's message. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: ProblemJson['code'];
  readonly hint: string;
  /**
   * Validation errors, each with its location in the request. The list is empty if the node
   * reported none.
   */
  readonly problems: readonly unknown[];

  constructor({ status, code, detail, hint = '', problems = [] }: RefusalInit) {
    const shown = forWeb({ code, message: detail, hint });
    super(shown.message);
    this.status = status;
    this.code = code;
    this.hint = shown.hint;
    this.problems = problems;
  }
}

type RefusalInit = Pick<ProblemJson, 'status' | 'code' | 'detail' | 'hint' | 'problems'>;

/**
 * Converts an error response to an `ApiError`.
 * @param problem The parsed body, or undefined or null if the body was not a problem document from
 * the node.
 */
export function apiErrorOf(
  status: number,
  problem: RefusalInit | null | undefined,
  text = 'The node rejected the request without giving a reason',
): ApiError {
  return new ApiError(problem ?? { status, detail: text });
}

/** Returns the message of a failed request, with the node's hint. */
export function errorText(error: unknown): string {
  if (error instanceof ApiError) return withHint(error);
  if (error instanceof TypeError) return 'The node did not respond. Try again.';
  return error instanceof Error ? error.message : String(error);
}

/**
 * How far the node's clock is ahead of the browser's, in ms. Relative times such as "5 s ago" use
 * the node's clock.
 */
let ahead = 0;

export function nodeNow(): number {
  return Date.now() + ahead;
}

/**
 * Sends a request to the node's API.
 * @throws ApiError on an error response, or TypeError if the node does not respond.
 */
export async function apiFetch(url: string, init: RequestInit = {}): Promise<Response> {
  let response = await fetch(url, init);
  for (const end = Date.now() + RATE_PATIENCE_MS; await waitForRate(response, end);)
    response = await fetch(url, init);
  const date = Date.parse(response.headers.get('date') ?? '');
  // The Date header has a resolution of one second, so small differences are ignored.
  if (Math.abs(date - Date.now() - ahead) > 1500) ahead = date + 500 - Date.now();
  if (response.ok) return response;
  const problem = (await response.json().catch(() => undefined)) as ProblemJson | undefined;
  throw apiErrorOf(response.status, problem, response.statusText);
}

/** Waits for `Retry-After` if a response reports the token's rate, and returns whether it did. */
async function waitForRate({ headers }: Response, end: number): Promise<boolean> {
  const delayMs = rateDelayMs((name) => headers.get(name));
  if (delayMs === 0 || Date.now() > end) return false;
  return new Promise((resolve) => setTimeout(resolve, delayMs, true));
}

/** Returns the URL of a GET operation, for a link, a stream or a download. */
export function apiUrl<P extends Path<'GET'>>(path: P, fields: Fields<'GET', P>): string {
  return urlOf(path, fields);
}

/** Omits the query parameters whose value is ''. */
export function nonEmpty<T extends object>(query: T): Partial<T> {
  return Object.fromEntries(Object.entries(query).filter(([, value]) => value !== '')) as T;
}

/** Fields that the path does not name become the query. */
export function urlOf(path: string, fields: object): string {
  const query = Object.entries(fields).filter(
    ([name]) => name !== 'body' && !path.includes(`{${name}}`),
  );
  return targetOf(`GET /api/v1/${path}`, { params: fields, query: Object.fromEntries(query) }).path;
}

/** Calls an operation and returns the parsed response. It throws as `apiFetch` does. */
export async function call<M extends Method, P extends Path<M>>(
  method: M,
  path: P,
  fields: Fields<M, P>,
  init: { readonly headers?: Record<string, string>; readonly signal?: AbortSignal } = {},
): Promise<AnswerOf<M, P>> {
  const { body } = fields as { readonly body?: object };
  const content = body && {
    headers: { 'content-type': 'application/json', ...init.headers },
    body: JSON.stringify(body),
  };
  const response = await apiFetch(urlOf(path, fields), { ...init, method, ...content });
  return (await response.json()) as AnswerOf<M, P>;
}

export function get<P extends Path<'GET'>>(
  path: P,
  fields: Fields<'GET', P>,
  signal = AbortSignal.timeout(ANSWER_MS),
): Promise<AnswerOf<'GET', P>> {
  return call('GET', path, fields, { signal });
}
