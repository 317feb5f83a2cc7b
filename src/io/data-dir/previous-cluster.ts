/**
 * Moves what a node has of its cluster into a subdirectory, which is a data directory itself. The
 * node then starts empty, with a new identity.
 */
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolder } from '../log-directory/directories.ts';

/** Users keep their own files in a data directory too, such as the key file. Those stay. */
const CLUSTER_STATE =
  /^(?:log|log-next|log-set-aside-.*|blobs|node\.key|peers\.json|pending-audit\.json|repositories|watches)$/;

/**
 * The caller holds the directory's lock. After a crash, a second call finishes the move.
 * @param time Names the subdirectory, in ms since the epoch.
 * @returns The path of the subdirectory.
 */
export function setClusterAside(dataDir: string, time: number): string {
  const stamp = new Date(time).toISOString().replaceAll(/[:.]/g, '-');
  const aside = join(dataDir, `previous-cluster-${stamp}`);
  mkdirSync(aside, { recursive: true, mode: 0o700 });
  const move = (names: readonly string[]): void => {
    for (const name of names) renameSync(join(dataDir, name), join(aside, name));
    syncFolder(aside);
    syncFolder(dataDir);
  };
  move(readdirSync(dataDir).filter((name) => CLUSTER_STATE.test(name)));
  // The keyring shows that the directory belongs to another cluster, so it goes last.
  move(['keyring.json']);
  return aside;
}
