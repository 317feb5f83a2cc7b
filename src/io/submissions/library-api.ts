/** The API for a program that embeds a node. Like the HTTP API, it checks listings of shares. */
import { usesShares } from '../../core/cell/spec/shares/uses-shares.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { RuntimeNodeApi } from '../../runtime/node-api.ts';
import type { ShareAccess } from '../../pipeline/files/params/param-files.ts';
import { refuseOldListing } from './share-listings.ts';
import { outdatedRun } from './share-reruns.ts';

export function libraryApi(api: RuntimeNodeApi, shares?: ShareAccess): NodeApi {
  return {
    ...api,
    async rerun(run, options) {
      const outdated = await outdatedRun(run, { api, shares, requestKey: options?.requestKey });
      if (outdated !== undefined) throw outdated.refusal;
      return api.rerun(run, options);
    },
    async submit(spec, options) {
      if (hasListing(spec))
        await refuseOldListing(spec, { api, shares, requestKey: options?.requestKey });
      return api.submit(spec, options);
    },
  };
}

function hasListing(spec: RunSpec | EncodedSpec): spec is RunSpec {
  try {
    return !('bytes' in spec) && usesShares(spec);
  } catch {
    // The run has not been validated yet, and submitting it says what is wrong.
    return false;
  }
}
