/** The API for a program that embeds a node. Like `skein run`, it can submit to older clusters. */
import type { NodeApi } from '../../runtime/api.ts';
import { warnProcess } from '../../terminal/process-warning.ts';
import { submitWithFallback } from './fallback.ts';
import type { ShareAccess } from '../../pipeline/files/param-files.ts';
import { outdatedRun } from './share-reruns.ts';

export function libraryApi(api: NodeApi, shares?: ShareAccess): NodeApi {
  return {
    ...api,
    async rerun(run, options) {
      const outdated = await outdatedRun(api, shares, run);
      if (outdated !== undefined) throw outdated.refusal;
      return api.rerun(run, options);
    },
    submit: (spec, options) =>
      submitWithFallback(spec, (known) => api.submit(known, options), warnProcess),
  };
}
