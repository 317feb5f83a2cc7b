/** The API for a program that embeds a node. Like `skein run`, it can submit to older clusters. */
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { SubmitAnswer, SubmitOptions } from '../../runtime/api.ts';
import { RuntimeNodeApi } from '../../runtime/node-api.ts';
import { warnProcess } from '../../terminal/process-warning.ts';
import { submitWithFallback } from './fallback.ts';

export class LibraryApi extends RuntimeNodeApi {
  override submit(spec: RunSpec | EncodedSpec, options?: SubmitOptions): Promise<SubmitAnswer> {
    return submitWithFallback(spec, (known) => super.submit(known, options), warnProcess);
  }
}
