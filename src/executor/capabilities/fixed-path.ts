/** Finds out whether this node can give modules the fixed path. */
import { chmod, mkdir, mkdtemp, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../errors.ts';
import { removeTree } from '../../io/disk/remove-tree.ts';
import type { OverlayKind } from '../../ports/packages.ts';
import { findStarter } from '../process/module-spawner.ts';
import { holdFixedRoot } from '../process/overlay/fixed-root.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { FIXED_PATH, type FixedPathSupport } from '../shared/fixed-path.ts';

/** The probe delays the node's start, and would wait for a network mount in `/` that hangs. */
const PROBE_MS_MAX = 10_000;

/**
 * Tries the node's own rights, and then a user namespace. Never rejects.
 * @param workDir The directory that holds the executions.
 */
export async function probeFixedPath(
  workDir: string,
  user?: ModuleUser,
): Promise<FixedPathSupport> {
  const starter = findStarter(process.env['PATH'] ?? '');
  if (typeof starter === 'string') return { problem: starter };
  if ((await readdir(FIXED_PATH).catch(() => [])).length > 0)
    return { problem: `it would hide the files that this node has in ${FIXED_PATH}` };
  let directory: string | undefined;
  try {
    await mkdir(workDir, { recursive: true, mode: 0o700 });
    directory = await mkdtemp(join(workDir, 'probe-'));
    await mkdir(join(directory, 'work'));
    await chmod(directory, 0o755);
    const kind = await Promise.race([
      workingKind(directory, user),
      sleep(PROBE_MS_MAX, undefined, { ref: false }),
    ]);
    return kind === undefined ? { problem: 'mounting it took too long' } : { kind };
  } catch (error) {
    return { problem: errorMessage(error).replace(/^.*skein: /s, 'the node ') };
  } finally {
    if (directory !== undefined) await removeTree(directory).catch(() => undefined);
  }
}

async function workingKind(directory: string, user: ModuleUser | undefined): Promise<OverlayKind> {
  const attempt = async (kind: OverlayKind): Promise<OverlayKind> => {
    (await holdFixedRoot({ kind, directory, user })).release();
    return kind;
  };
  // In a user namespace, root would lose its access to the files of other users.
  if (process.getuid?.() === 0 && user === undefined) return await attempt('privileged');
  return await attempt('privileged').catch(() => attempt('unprivileged'));
}
