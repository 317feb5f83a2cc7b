/**
 * The table of all API operations, and the types that the CLI and the web UI derive from it. Clients
 * import only types from this file, so that they load no server code.
 */
import type * as z from 'zod';
import type { PathParams } from '../api/target.ts';
import type { View } from '../api/view.ts';
import { answerOperations } from './automation/answers.ts';
import { hookOperations } from '../features/triggers/http/hooks.ts';
import { receiverOperations } from '../features/notifications/http/receivers.ts';
import { secretOperations } from './automation/secrets.ts';
import { backfillOperations } from '../features/triggers/http/backfills.ts';
import { repositoryOperations } from '../features/repositories/http/repositories.ts';
import { triggerOperations } from '../features/triggers/http/triggers.ts';
import { clientOperations } from './client/client-route.ts';
import { compatOperations } from './compat/routes.ts';
import { accessOperations } from './routes/access.ts';
import { blobImportOperations } from './routes/blob-imports.ts';
import { blobOperations } from './routes/blobs.ts';
import { cacheOperations } from './routes/caches.ts';
import { clusterOperations } from './routes/cluster.ts';
import { deliveryOperations } from './routes/deliveries.ts';
import { diskUsageOperations } from './routes/disk-usage.ts';
import { fileOperations } from './routes/files.ts';
import { healthOperations } from './routes/health.ts';
import { historyOperations } from '../features/history/http/routes.ts';
import { keyOperations } from './routes/key.ts';
import { linkOperations } from './routes/links.ts';
import { logOperations } from './routes/logs.ts';
import { manyRunsOperations } from './routes/many-runs.ts';
import { metricsOperations } from './routes/metrics.ts';
import { nodeOperations } from './routes/node.ts';
import { placementOperations } from './routes/placement.ts';
import { queueOperations } from './routes/queue.ts';
import { retentionOperations } from './routes/retention.ts';
import { runOperations } from './routes/runs.ts';
import { sessionOperations } from './routes/session.ts';
import { specOperations } from './routes/spec.ts';
import { submitOperations } from './routes/submit.ts';
import { batchOperations } from './routes/submit-batch.ts';
import { tableOperations } from './routes/tables.ts';
import { uploadOperations } from './routes/uploads.ts';
import { claimFileOperations } from '../features/http-workers/http/files.ts';
import { workerOperations } from '../features/http-workers/http/routes.ts';
import { acceptUnread, acceptUntypedJson } from './server/json-body.ts';
import { inScope } from './server/operation.ts';
import { shareOperations } from '../features/shares/http/routes.ts';
import { fenceTimeoutOperations } from './routes/fence-timeout.ts';

/** The OpenAPI document keeps this order, except that operations with a `scope` come last. */
export const operations = [
  ...sessionOperations,
  ...logOperations,
  ...runOperations,
  ...manyRunsOperations,
  ...historyOperations,
  ...inScope((scope) => acceptUnread(scope, 'application/json'), submitOperations),
  ...batchOperations,
  ...blobOperations,
  ...blobImportOperations,
  ...uploadOperations,
  ...deliveryOperations,
  ...answerOperations,
  ...cacheOperations,
  ...receiverOperations,
  ...hookOperations,
  ...fileOperations,
  ...specOperations,
  ...queueOperations,
  ...placementOperations,
  ...retentionOperations,
  ...fenceTimeoutOperations,
  ...triggerOperations,
  ...repositoryOperations,
  ...backfillOperations,
  ...nodeOperations,
  ...linkOperations,
  ...shareOperations,
  ...tableOperations,
  ...keyOperations,
  ...metricsOperations,
  ...clusterOperations,
  ...diskUsageOperations,
  ...healthOperations,
  ...accessOperations,
  ...secretOperations,
  ...inScope(acceptUntypedJson, workerOperations),
  ...claimFileOperations,
  ...compatOperations,
  ...clientOperations,
];

type Types = { [O in (typeof operations)[number] as O['name']]: NonNullable<O['types']> };

/** A method and a path, such as `POST /api/v1/runs/{run}:cancel`. */
export type OperationName = keyof Types;

/** The operations that accept an `Idempotency-Key`. */
export type WriteName = {
  [N in OperationName]: Types[N]['isWrite'] extends true ? N : never;
}[OperationName];

type QueryOf<S> = S extends z.ZodType
  ? { readonly [K in keyof z.output<S>]?: z.output<S>[K] | undefined }
  : undefined;
type BodyOf<S> = S extends z.ZodType ? View<S> : S extends 'bytes' ? unknown : undefined;
type AnswerOf<S> = S extends z.ZodType ? z.output<S> : unknown;

export type Operations = {
  [N in OperationName]: {
    params: PathParams<N>;
    query: QueryOf<Types[N]['query']>;
    body: BodyOf<Types[N]['body']>;
    answer: AnswerOf<Types[N]['answer']>;
  };
};

/** What a client sends. `params` and `body` are required only if the operation needs them. */
export type Input<N extends OperationName> = Partial<
  Pick<Operations[N], 'params' | 'query' | 'body'>
> &
  (N extends `${string}{${string}` ? Pick<Operations[N], 'params'> : unknown) &
  (undefined extends Operations[N]['body'] ? unknown : Pick<Operations[N], 'body'>);

/** The JSON that a client receives. */
export type Answer<N extends OperationName> = Operations[N]['answer'];
