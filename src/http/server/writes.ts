/** Helpers for routes that write: the idempotency key and the partition warning. */
import type { FastifyRequest } from 'fastify';
import type { NodeApi, WriteOptions } from '../../runtime/api.ts';
import { requestKeySchema } from './schemas.ts';
import type { WarningJson } from '../views/common.ts';

export const keyHeader = { 'Idempotency-Key': requestKeySchema } as const;

export function keyOf(headers: { readonly 'Idempotency-Key': string | undefined }): WriteOptions {
  const { 'Idempotency-Key': key } = headers;
  return key === undefined ? {} : { requestKey: key.replaceAll('"', '') };
}

/** Returns the options of a write: its idempotency key, and whether its client has hung up. */
export function writeOf(
  headers: Parameters<typeof keyOf>[0],
  request: FastifyRequest,
): WriteOptions {
  return { ...keyOf(headers), ...connectionOf(request) };
}

export function connectionOf({ raw: { socket } }: FastifyRequest): WriteOptions {
  return { isAbandoned: () => socket.destroyed };
}

export function withWarning<T>(api: NodeApi, answer: T): T & WarningJson {
  const warning = api.partitionWarning?.();
  return { ...answer, ...(warning && { warning: { ...warning, nodes: [...warning.nodes] } }) };
}
