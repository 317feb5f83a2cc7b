/** Reads and sets the cluster's retention, and keeps and releases runs. */
import { encodeValue } from '../../core/cell/tables/values.ts';
import { isLatest } from '../../core/cell/state/accessors.ts';
import type { Cid, RunId } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import { INVENTORY_BLOBS_MAX } from '../../protocol/limits.ts';
import { RETENTION_KEY, type RetentionSettings } from '../../records/retention.ts';
import type { RunSummary, WriteOptions } from '../api.ts';
import { withTarget } from '../client/audited.ts';
import { type ClusterClient, type Resource, STRONG } from '../client/cluster-client.ts';
import { writeId } from '../client/write-ids.ts';
import { run as runFlow } from '../flow.ts';
import type { NodeRuntime } from '../node-runtime.ts';

export function retentionApi(client: ClusterClient, runtime: NodeRuntime) {
  const retention = () => client.read('retention', null, STRONG);

  function setKept(name: string, on: boolean, reason: string, options: WriteOptions) {
    const operation = [on ? 'keep' : 'release'];
    return client.withKey(options, async (key) => {
      // A repeated request for `latest` must not apply to a newer run.
      const earlier = (await client.accepted(options, operation)) ?? [];
      const found = await client.resolve(isLatest(name) ? (earlier.at(-1) ?? name) : name, STRONG);
      const write = writeId(key, operation, found.runId);
      await client.withRunNumber(found, (run) =>
        client.write({ type: 'keep', run, on, reason, write }, withTarget(options, found.runId)),
      );
      const { kept, ...before } = found.summary;
      const changed = earlier.includes(found.runId) || (kept !== undefined) !== on;
      // An old run may be removed as soon as it is released.
      const summary = await client.summary(found.runId, STRONG).catch((error: unknown) => {
        if (on || !isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
        return before;
      });
      return client.warned<RunSummary & { readonly changed: boolean }>({ ...summary, changed });
    });
  }

  /** Counts the artifacts, logs and submitted files of a run that no reachable node has. */
  async function missingFiles(run: RunId): Promise<number> {
    const cids = await client.read('runBlobs', run, STRONG);
    const elsewhere = cids.filter((cid) => runtime.blobs.get(cid) === undefined);
    let missing = 0;
    for (let from = 0; from < elsewhere.length; from += INVENTORY_BLOBS_MAX) {
      const asked = elsewhere.slice(from, from + INVENTORY_BLOBS_MAX);
      const unseen = await new Promise<readonly Cid[]>((done) =>
        runFlow(runtime.blobs.inventories.unseen(asked), { done }),
      );
      missing += unseen.length;
    }
    return missing;
  }

  return {
    retention,
    keptRuns: () => client.read('keptRuns', null, STRONG),
    releaseRun: (run: string, options: WriteOptions = {}) => setKept(run, false, '', options),

    async keepRun(run: string, reason: string = '', options: WriteOptions = {}) {
      const kept = await setKept(run, true, reason, options);
      return { ...kept, missingFiles: await missingFiles(kept.runId) };
    },

    setRetention(settings: RetentionSettings, options: WriteOptions = {}) {
      return client.withKey(options, async (key) => {
        const row = { table: 'retention', key: RETENTION_KEY, row: '' };
        const value = encodeValue('retention', settings);
        const write = writeId(key, ['retention', value]);
        await client.write({ type: 'put', ...row, value, write }, options);
        return client.warned(await retention());
      });
    },
  } satisfies Resource;
}
