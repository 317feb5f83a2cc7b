/** Finds out with the system's own programs whether a node on this host should mount caches. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const MOUNT = `cd "$0" && mkdir l u w &&
  mount -t overlay -o lowerdir=l,upperdir=u,workdir=w,userxattr overlay l; code=$?; chmod -R u+rwx w; exit $code`;
const probed = fs.mkdtempSync(join(tmpdir(), 'skein-probe-'));
export const canMountOverlays =
  spawnSync('unshare', ['-Urm', 'sh', '-c', MOUNT, probed]).status === 0;
fs.rmSync(probed, { recursive: true });
