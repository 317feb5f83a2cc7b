/** Gives a route the operations of HTTP workers, limited to those of the request's token. */
import type { FastifyRequest } from 'fastify';
import { SkeinError } from '../../errors.ts';
import type { Done, HttpWorkersApi } from '../../runtime/http-workers/api.ts';
import { callerOf } from '../auth/guard.ts';

export interface CallerApi {
  /** The name of the caller's `worker` token, or '' if the caller may act for all workers. */
  readonly owner: string;
  readonly api: HttpWorkersApi;
  readonly call: <T>(start: (api: HttpWorkersApi, done: Done<T>) => void) => Promise<T>;
}

export type ApiOf = (request: FastifyRequest) => CallerApi;

export function callerApi(all: HttpWorkersApi | undefined, request: FastifyRequest): CallerApi {
  if (all === undefined)
    throw new SkeinError('REQUEST_INVALID', 'This server has no HTTP workers', { status: 404 });
  const { role, name } = callerOf(request);
  const owner = role === 'worker' ? name : '';
  const api = owner === '' ? all : all.as(owner);
  const call = <T>(start: (api: HttpWorkersApi, done: Done<T>) => void): Promise<T> =>
    new Promise((resolve, reject) =>
      start(api, (error, value) => (error === undefined ? resolve(value as T) : reject(error))),
    );
  return { owner, api, call };
}
