/** Finds out which kind of overlay this node can put over its environments. */
import { mkdir, mkdtemp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { holdOverlay, runInOverlay } from '../../../executor/process/overlay/held-overlay.ts';
import { removeTree } from '../../../io/disk/remove-tree.ts';
import type { OverlayKind, OverlaySetting } from '../../../ports/packages.ts';

const PROBE_MS_MAX = 60_000;
const ROOT_OR_AUTOMOUNTER = /^(?:\S+ ){4}\/ | - autofs /;
/** Some file systems accept the mount, but cannot record that a directory was replaced. */
const REPLACE_DIRECTORY = 'cd "$1" && rm -r old && mkdir old && test ! -e old/entry';

/**
 * A user namespace is not the default, because `sudo` fails in it.
 * @param parent A directory on the file system of the environments and executions.
 * @throws If the setting is `always`, and no kind works.
 */
export async function chooseOverlay(
  setting: OverlaySetting,
  parent: string,
): Promise<OverlayKind | undefined> {
  if (setting === 'never') return undefined;
  if (setting === 'auto' && !(await hasSharedMounts())) return undefined;
  try {
    return await tryOverlay('privileged', parent);
  } catch {
    return setting === 'always' ? tryOverlay('unprivileged', parent) : undefined;
  }
}

/**
 * Whether the root and the automounters propagate mounts, as under systemd. Otherwise, a module with
 * an overlay and the host would not see each other's new mounts.
 */
async function hasSharedMounts(): Promise<boolean> {
  const table = await readFile('/proc/self/mountinfo', 'utf8').catch(() => '');
  const mounts = table.split('\n').filter((line) => ROOT_OR_AUTOMOUNTER.test(line));
  return mounts.length > 0 && mounts.every((line) => line.includes(' shared:'));
}

async function tryOverlay(kind: OverlayKind, parent: string): Promise<OverlayKind> {
  await mkdir(parent, { recursive: true });
  const root = await mkdtemp(join(parent, 'probe-'));
  try {
    const shared = join(root, 'shared');
    await mkdir(join(shared, 'old', 'entry'), { recursive: true });
    const overlay = await holdOverlay({ kind, shared, directory: join(root, 'overlay') });
    const argv = ['/bin/sh', '-c', REPLACE_DIRECTORY, 'sh', shared];
    await runInOverlay(overlay, argv, undefined, { timeoutMs: PROBE_MS_MAX }).finally(
      overlay.release,
    );
    return kind;
  } finally {
    await removeTree(root);
  }
}
