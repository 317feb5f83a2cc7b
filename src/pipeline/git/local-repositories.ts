/**
 * Whether `source.git` may name a repository on this host. A node fetches with its own rights, so
 * a node that isolates modules must not. The setting applies to the process and its later threads.
 */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

const KEY = 'skein:refuses-local-repositories';

export function refuseLocalRepositories(refuses = true): void {
  setEnvironmentData(KEY, refuses);
}

export function allowsLocalRepositories(): boolean {
  return getEnvironmentData(KEY) !== true;
}
