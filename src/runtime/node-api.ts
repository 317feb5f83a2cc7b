/** Assembles the promise-based `NodeApi` (api.ts) from the files in `resources/`. */
import type { NodeApi } from './api.ts';
import { ClusterClient } from './client/cluster-client.ts';
import type { NodeRuntime } from './node-runtime.ts';
import { ReceiversApi } from '../features/notifications/runtime/receivers-api.ts';
import { clusterApi } from './resources/cluster.ts';
import { deliveriesApi } from './resources/deliveries.ts';
import { diskUsageApi } from './resources/disk-usage.ts';
import { historyApi } from '../features/history/runtime/history-api.ts';
import { nodesApi } from './resources/nodes.ts';
import { queueApi } from './resources/queue.ts';
import { retentionApi } from './resources/retention.ts';
import { runReadsApi } from './resources/run-reads.ts';
import { runSelectionsApi } from './resources/run-selections.ts';
import { runWritesApi } from './resources/run-writes.ts';
import { secretsApi } from './resources/secrets.ts';
import { streamsApi } from './resources/streams.ts';
import { submissionsApi } from './resources/submissions.ts';
import { tablesApi } from './resources/tables.ts';
import { BackfillApi } from '../features/triggers/runtime/backfill-api.ts';
import { RuntimeTriggerApi } from '../features/triggers/runtime/trigger-api.ts';
import { fenceTimeoutApi } from './resources/fence-timeout.ts';

function resources(runtime: NodeRuntime) {
  const client = new ClusterClient(runtime);
  const triggers = new RuntimeTriggerApi(runtime);
  return {
    ...submissionsApi(client, runtime),
    ...deliveriesApi(client, runtime),
    ...runWritesApi(client),
    ...runSelectionsApi(client),
    ...runReadsApi(client, runtime),
    ...historyApi(client),
    ...streamsApi(client, runtime),
    ...queueApi(client),
    ...retentionApi(client, runtime),
    ...tablesApi(client, runtime),
    ...nodesApi(client, runtime),
    ...diskUsageApi(runtime),
    ...clusterApi(client, runtime),
    ...fenceTimeoutApi(client, runtime),
    triggers,
    secrets: secretsApi(client, runtime),
    backfills: new BackfillApi(runtime, client, triggers),
    notifications: new ReceiversApi(runtime),
  };
}

/** The methods that resources have beyond the library's interface. */
// oxlint-disable-next-line typescript/no-generated-empty-object-type -- There may be none.
type Unpublished = Omit<ReturnType<typeof resources>, keyof NodeApi>;

export type RuntimeNodeApi = NodeApi & Unpublished;

export function createNodeApi(runtime: NodeRuntime): RuntimeNodeApi {
  return resources(runtime);
}
