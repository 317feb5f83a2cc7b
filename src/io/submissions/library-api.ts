/**
 * The API for a program that embeds a node. Like the HTTP API, it checks listings of shares. Like a
 * client, it waits for a busy cluster.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isSkeinError } from '../../errors.ts';
import { usesShares } from '../../core/cell/spec/shares/uses-shares.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { RuntimeNodeApi } from '../../runtime/node-api.ts';
import type { ShareAccess } from '../../pipeline/files/params/param-files.ts';
import { refuseOldListing } from './share-listings.ts';
import { outdatedRun } from './share-reruns.ts';

const RESEND_MS = 250;

export function libraryApi(api: RuntimeNodeApi, shares?: ShareAccess): NodeApi {
  return {
    ...api,
    async rerun(run, options) {
      const outdated = await outdatedRun(run, { api, shares, requestKey: options?.requestKey });
      if (outdated !== undefined) throw outdated.refusal;
      return whenAdmitted(() => api.rerun(run, options), options?.signal);
    },
    async submit(spec, options) {
      if (hasListing(spec))
        await refuseOldListing(spec, { api, shares, requestKey: options?.requestKey });
      return whenAdmitted(() => api.submit(spec, options), options?.signal);
    },
  };
}

async function whenAdmitted<T>(
  start: () => Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  for (;;) {
    try {
      return await start();
    } catch (error) {
      if (!isSkeinError(error, 'LIMIT_EXCEEDED') || error.data['retryable'] !== true) throw error;
    }
    await sleep(RESEND_MS);
    signal?.throwIfAborted();
  }
}

function hasListing(spec: RunSpec | EncodedSpec): spec is RunSpec {
  try {
    return !('bytes' in spec) && usesShares(spec);
  } catch {
    // The run has not been validated yet, and submitting it says what is wrong.
    return false;
  }
}
