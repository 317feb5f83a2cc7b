/** The API for a program that embeds a node. Like `skein run`, it can submit to older clusters. */
import type { NodeApi } from '../../runtime/api.ts';
import { warnProcess } from '../../terminal/process-warning.ts';
import { submitWithFallback } from './fallback.ts';

export function libraryApi(api: NodeApi): NodeApi {
  return {
    ...api,
    submit: (spec, options) =>
      submitWithFallback(spec, (known) => api.submit(known, options), warnProcess),
  };
}
