/** Implements the port through which the leader compiles scheduled and backfilled runs. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { errorMessage } from '../../../errors.ts';
import type { CompileTrigger } from '../../../ports/trigger-compiler.ts';
import type { SecretReader } from '../../../runtime/secrets/trigger-secrets.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import { recompile, type Changes } from './recompile.ts';

export function triggerCompiler(blobs: NodeBlobs, secretOf: SecretReader): CompileTrigger {
  return (trigger, done) => {
    const { name, id, version } = trigger;
    const abandoned = new AbortController();
    const { signal } = abandoned;
    const fetch: Changes['fetch'] = async ({ secret }) => ({
      credentials: secret === undefined ? undefined : await secretOf(secret, { name, id, version }),
      signal,
    });
    const end = (result: RunSpec | Error): void => {
      if (!signal.aborted) done(result);
    };
    recompile(trigger, { fetch }, blobs).then(end, (error: unknown) =>
      end(new Error(errorMessage(error))),
    );
    return () => abandoned.abort();
  };
}
