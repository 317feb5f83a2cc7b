/** What the routes of the compatible APIs share. They keep no state of their own. */
import type { FastifyRequest } from 'fastify';
import type { NodeApi, ReadOptions } from '../../runtime/api.ts';
import type { Done, HttpWorkersApi } from '../../runtime/http-workers/api.ts';
import type { NodeBlobs } from '../../io/blobs/node-blobs.ts';
import { callerApi } from '../workers/caller-api.ts';

export interface CompatInit {
  readonly api: NodeApi;
  readonly blobs: NodeBlobs;
  readonly httpWorkers?: HttpWorkersApi;
  /** Reads the secret with the credentials of a remote `source`. */
  readonly secretOf?: (name: string) => Promise<string>;
}

/** Calls one operation of the HTTP workers. A `worker` token acts only for the workers that it registered. */
export function callWorkers<T>(
  { httpWorkers }: CompatInit,
  request: FastifyRequest,
  call: (workers: HttpWorkersApi, done: Done<T>) => void,
): Promise<T> {
  return callerApi(httpWorkers, request).call(call);
}

/** These clients expect to read their own writes through any node, so reads are strong. */
export const STRONG: ReadOptions = { consistency: 'strong' };
