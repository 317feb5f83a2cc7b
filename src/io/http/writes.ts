/** What the routes of writes share: the request key, and the warning during a partition. */
import * as z from 'zod';
import type { NodeApi, WriteOptions } from '../../runtime/api.ts';
import { requestKeySchema } from './schemas.ts';

export const keyHeader = { 'Idempotency-Key': requestKeySchema } as const;

export function keyOf(headers: { readonly 'Idempotency-Key': string | undefined }): WriteOptions {
  const { 'Idempotency-Key': key } = headers;
  return key === undefined ? {} : { requestKey: key.replaceAll('"', '') };
}

const warningSchema = z
  .strictObject({
    nodes: z.array(z.strictObject({ nodeId: z.string(), name: z.string() })),
    message: z.string(),
  })
  .meta({
    id: 'PartitionWarning',
    description: 'Present when unreachable nodes may run work without knowing of this write',
  });

export const warningShape = { warning: warningSchema.exactOptional() };

export interface WarningJson {
  readonly warning?: z.infer<typeof warningSchema>;
}

export function withWarning<T>(api: NodeApi, answer: T): T & WarningJson {
  const warning = api.partitionWarning?.();
  return { ...answer, ...(warning && { warning: { ...warning, nodes: [...warning.nodes] } }) };
}
