/** Makes the directory of a module with `fixed-path` appear at that path to all of its shells. */
import { randomUUID } from 'node:crypto';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { holdFixedRoot } from '../process/overlay/fixed-root.ts';
import { runInOverlay, type HeldOverlay } from '../process/overlay/held-overlay.ts';
import { FIXED_PATH } from '../shared/fixed-path.ts';
import { linksInto } from '../workdir/cache-copies/overlap.ts';
import { addFixedRoot } from '../workdir/fixed-links.ts';
import { isolation } from '../workdir/isolation/module-user.ts';
import type { Hook, HookFactory } from './hook.ts';
import { OVERLAY_VARIABLE, packageOverlayOf } from './shared-environment.ts';

export const fixedPathHook: HookFactory = (head, _id, { unpacker }) => {
  const { fixedPath } = head;
  if (fixedPath === undefined) return undefined;
  if ('problem' in fixedPath) return refusingHook(fixedPath.problem);
  let mounting: Promise<HeldOverlay> | undefined;
  let forget: (() => void) | undefined;
  return {
    async afterHandOver({ path, mountedCaches = [] }) {
      forget = addFixedRoot(path);
      mounting = holdFixedRoot({
        kind: fixedPath.kind,
        directory: path,
        user: isolation()?.user,
        packages: packageOverlayOf(head, path),
        layers: unpacker && {
          parent: unpacker.directory,
          names: mountedCaches.map(({ cid }) => `${cid}/work`),
        },
      });
      return { [OVERLAY_VARIABLE]: (await mounting).namespaces };
    },
    async afterExit({ path, work, mountedCaches = [] }, succeeded) {
      const roots = mountedCaches.flatMap((copy) => copy.roots);
      const patterns = head.outputs.map(({ pattern }) => pattern);
      const isCollected = patterns.length > 0 && (succeeded || head.outputsOnFailure === true);
      if (mounting === undefined || roots.length === 0 || !isCollected) return undefined;
      if (await linksInto(work, patterns, roots)) await mergeLayers(await mounting, path);
      return undefined;
    },
    close() {
      forget?.();
      // `afterHandOver` reports a failed mount.
      mounting?.then(({ release }) => release()).catch(() => undefined);
    },
  };
};

/** Replaces the working directory with a copy of what the module saw in it, mounted caches included. */
async function mergeLayers(held: HeldOverlay, directory: string): Promise<void> {
  const name = `merged-${randomUUID()}`;
  const argv = ['cp', '-a', `${FIXED_PATH}/work`, `${FIXED_PATH}/${name}`];
  await runInOverlay(held, argv, isolation()?.user, { timeoutMs: Infinity, mode: 'foreground' });
  await rename(join(directory, 'work'), join(directory, `${name}-upper`));
  await rename(join(directory, name), join(directory, 'work'));
}

/** A leader of the previous release may assign the module to a node that lacks the path. */
function refusingHook(problem: string): Hook {
  const error = new Error(`this node cannot provide \`fixed-path\`: ${problem}`);
  return { beforeStart: () => Promise.reject(error) };
}
