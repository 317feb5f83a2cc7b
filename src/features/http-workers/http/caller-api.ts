/** Gives a route the operations of HTTP workers, limited to those of the request's token. */
import type { FastifyRequest } from 'fastify';
import { SkeinError } from '../../../errors.ts';
import type { Done, HttpWorkersApi } from '../runtime/api.ts';
import { callerOf } from '../../../http/auth/guard.ts';

type Calls = {
  [M in keyof HttpWorkersApi]: Parameters<HttpWorkersApi[M]> extends [...infer Args, Done<infer T>]
    ? { args: Args; result: T }
    : never;
};

export interface CallerApi {
  /** The name of the caller's `worker` token, or '' if the caller may act for all workers. */
  readonly owner: string;
  readonly api: HttpWorkersApi;
  /** Calls a method of `api` that takes a callback, and returns its result. */
  readonly call: <M extends keyof Calls>(
    method: M,
    ...args: Calls[M]['args']
  ) => Promise<Calls[M]['result']>;
}

export function callerApi(all: HttpWorkersApi | undefined, request: FastifyRequest): CallerApi {
  if (all === undefined)
    throw new SkeinError('REQUEST_INVALID', 'This server has no HTTP workers', { status: 404 });
  const { role, name } = callerOf(request);
  const owner = role === 'worker' ? name : '';
  const api = all.as(owner, { audit: request.audit });
  const call: CallerApi['call'] = (method, ...args) =>
    new Promise((resolve, reject) => {
      const done: Done<never> = (error, value) =>
        error === undefined ? resolve(value!) : reject(error);
      Reflect.apply(api[method], api, [...args, done]);
    });
  return { owner, api, call };
}
