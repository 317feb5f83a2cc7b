/** Unlocks a stopped node's data directory, and deletes it if it was made only for this start. */
import { errorMessage, tryOr } from '../errors.ts';
import { KeptDirectories } from '../executor/workdir/kept-directories.ts';
import { entriesToKeep, setHandedOver, unlist } from '../io/data-dir/temporary-dirs.ts';
import { removeTree } from '../io/disk/remove-tree.ts';
import { readSecretFile } from '../io/key/read-secret-file.ts';
import type { Basis } from './basis.ts';

/** @param isHandedOver Whether the leader confirmed that the cluster needs none of its files. */
export async function releaseDataDir(basis: Basis, isHandedOver: boolean): Promise<void> {
  const { dataDir, workDir, extras } = basis;
  // The mark lets the next node turn to another leftover directory of this host.
  if (dataDir.isLeftover === true) {
    const isUnneeded = tryOr(() => reasonToKeep(basis, isHandedOver) === undefined, false);
    setHandedOver(dataDir.path, isUnneeded);
  }
  if (dataDir.isDisposable !== true) return dataDir.release();
  const reportKept = (reason: string): void =>
    extras.observer.notify({
      level: 'warn',
      event: 'data-dir-kept',
      message: `the data directory ${dataDir.path} remains, because ${reason}`,
    });
  try {
    const reason = reasonToKeep(basis, isHandedOver);
    if (reason !== undefined)
      return reportKept(`${reason}. The next temporary node on this host will use it`);
    unlist(dataDir.path);
    dataDir.release();
    await removeTree(dataDir.path);
    // A work directory elsewhere is named after the data directory, so no earlier node has used it.
    await removeTree(workDir);
  } catch (error) {
    reportKept(`it could not be deleted completely: ${errorMessage(error)}`);
  } finally {
    dataDir.release();
  }
}

function reasonToKeep(
  { dataDir, key, keyring, options, workDir }: Basis,
  isHandedOver: boolean,
): string | undefined {
  if (!isHandedOver) return 'the leader has not confirmed that other nodes have all its files';
  const nextKey = key.path === '' ? options.key : tryOr(() => readSecretFile(key.path), '');
  if (nextKey.trim() !== keyring.key || keyring.pending !== undefined)
    return `it has a cluster key that is not in ${key.path === '' ? 'SKEIN_KEY' : key.path}`;
  if (new KeptDirectories(workDir).hasAny())
    return 'the node has working directories that --keep-failed preserves';
  const [entry] = entriesToKeep(dataDir.path);
  return entry === undefined ? undefined : `it contains ${entry}`;
}
