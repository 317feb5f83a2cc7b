/** Reads and sets the cluster's fence timeout. */
import { encodeValue } from '../../core/cell/tables/values.ts';
import { formatDuration } from '../../core/text/duration.ts';
import { SkeinError } from '../../errors.ts';
import { FENCE_TIMEOUT_KEY, FENCE_TIMEOUT_MS_MAX } from '../../records/fence-timeout.ts';
import type { WriteOptions } from '../api.ts';
import { type ClusterClient, type Resource, STRONG } from '../client/cluster-client.ts';
import { writeId } from '../client/write-ids.ts';
import type { NodeRuntime } from '../node-runtime.ts';

export function fenceTimeoutApi(client: ClusterClient, { context }: NodeRuntime) {
  async function fenceTimeout() {
    const defaultMs = context.timing.selfFenceMs;
    const { wantedMs, grantedMs, offline } = await client.read('fenceTimeout', null, STRONG);
    const timeoutMs = Math.max(wantedMs, defaultMs);
    const activeMs = Math.max(grantedMs, defaultMs);
    return { timeoutMs, activeMs, defaultMs, waitsFor: activeMs < timeoutMs ? offline : [] };
  }

  return {
    fenceTimeout,

    /** @param ms 0 restores the default of the profile. */
    async setFenceTimeout(ms: number, options: WriteOptions = {}) {
      const defaultMs = context.timing.selfFenceMs;
      if (ms !== 0 && (ms < defaultMs || ms > FENCE_TIMEOUT_MS_MAX))
        throw new SkeinError(
          'REQUEST_INVALID',
          `the fence timeout must be between ${formatDuration(defaultMs)}, the default of this profile, and ${formatDuration(FENCE_TIMEOUT_MS_MAX)}`,
        );
      return await client.withKey(options, async (key) => {
        const row = { table: 'fenceTimeout', key: FENCE_TIMEOUT_KEY, row: '' };
        const value = encodeValue('fenceTimeout', { ms });
        const write = writeId(key, ['fenceTimeout', value]);
        await client.write({ type: 'put', ...row, value, write }, options);
        return client.warned(await fenceTimeout());
      });
    },
  } satisfies Resource;
}
