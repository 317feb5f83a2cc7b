/** Finds out whether this node can mount an unpacked cache under a working directory. */
import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { OverlayKind } from '../../../ports/packages.ts';
import { holdFixedRoot } from '../../process/overlay/fixed-root.ts';
import { runInOverlay } from '../../process/overlay/held-overlay.ts';
import { FIXED_PATH } from '../../shared/fixed-path.ts';
import { handOver, handOverExecution, removeModuleTree } from '../isolation/hand-over.ts';
import { isolation } from '../isolation/module-user.ts';

/** Some file systems accept the mount, but cannot record that a directory was replaced. */
const REPLACE_DIRECTORY = `cd ${FIXED_PATH}/work && rm -r old && mkdir old && test ! -e old/entry`;
const PROBE_MS_MAX = 60_000;

/**
 * Never rejects.
 * @param root An unused path on the file system of the copies and the executions.
 */
export async function canMountCopies(kind: OverlayKind, root: string): Promise<boolean> {
  const [directory, lower] = [join(root, 'execution'), join(root, 'work')];
  const user = isolation()?.user;
  try {
    mkdirSync(join(directory, 'work'), { recursive: true });
    mkdirSync(join(lower, 'old', 'entry'), { recursive: true });
    await handOver(lower);
    await handOverExecution(directory);
    chmodSync(root, 0o755);
    const layers = { parent: root, names: ['work'] };
    const held = await holdFixedRoot({ kind, directory, user, layers });
    const argv = ['/bin/sh', '-c', REPLACE_DIRECTORY];
    await runInOverlay(held, argv, user, { timeoutMs: PROBE_MS_MAX }).finally(held.release);
    return true;
  } catch {
    return false;
  } finally {
    await removeModuleTree(root).catch(() => undefined);
  }
}
