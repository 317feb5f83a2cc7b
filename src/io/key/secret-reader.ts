/** Reads secrets with promises, for the parts of a node outside its runtime. */
import { SkeinError } from '../../errors.ts';
import type { NodeRuntime } from '../../runtime/node-runtime.ts';
import { readSecret } from '../../runtime/secrets/open-secret.ts';
import type { SecretReader } from '../../runtime/secrets/trigger-secrets.ts';

/** Returns a function that reads the current value of a secret through this node. */
export function secretReader(runtime: NodeRuntime): SecretReader {
  return (name, trigger = { name: '', id: '', version: '' }) =>
    new Promise((resolve, reject) =>
      readSecret(runtime, name, trigger, (result) =>
        result instanceof SkeinError ? reject(result) : resolve(result.value),
      ),
    );
}
