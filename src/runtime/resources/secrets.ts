/** Offers secrets in the library. */
import type { SecretsApi } from '../api.ts';
import type { ClusterClient } from '../client/cluster-client.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import { ClusterSecrets } from '../secrets/cluster-secrets.ts';

export function secretsApi(client: ClusterClient, runtime: NodeRuntime): SecretsApi {
  const secrets = new ClusterSecrets(runtime);
  return {
    list: () => secrets.list(),
    set: (name, value, { by = '', ...options } = {}) =>
      client.withKey(options, (key) => secrets.set(name, value, by, key, options)),
    limit: (name, triggers, options = {}) =>
      client.withKey(options, (key) => secrets.limit(name, triggers, key, options)),
    remove: (name, options = {}) =>
      client.withKey(options, (key) => secrets.remove(name, '', key, options)),
  };
}
