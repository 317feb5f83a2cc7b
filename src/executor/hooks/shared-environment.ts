/**
 * Keeps a module from changing the environment of its `packages`, which other modules share. Where
 * the node has no overlays, it warns the modules during which something was installed there.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { sentence } from '../../core/cell/spec/sentences.ts';
import { holdOverlay, type HeldOverlay } from '../process/overlay/held-overlay.ts';
import type { OverlayPlan } from '../process/overlay/program.ts';
import { hasFixedPath, type JobHead } from '../shared/messages.ts';
import type { Hook, HookFactory } from './hook.ts';

/** Carries an overlay's namespaces to the start of each shell, which does not get the variable. */
export const OVERLAY_VARIABLE = 'SKEIN_PACKAGES_OVERLAY';

export const sharedEnvironmentHook: HookFactory = (head, id, { onRemark }) => {
  const exposed = head.environment?.exposed;
  if (exposed !== undefined) return warningHook(exposed, (remark) => onRemark?.(id, { remark }));
  // The namespace of the fixed path has the overlay too.
  return hasOverlay(head) && !hasFixedPath(head) ? overlayHook(head) : undefined;
};

function hasOverlay(head: JobHead): boolean {
  // A function's pooled process has its own overlay, and a sandbox can only read the environment.
  const hasShells = head.driver === 'run' || head.driver === 'steps';
  const isSandboxed = 'sandbox' in head && head.sandbox === true;
  return head.environment?.overlay !== undefined && hasShells && !isSandboxed;
}

/** Returns the overlay that the shells of the execution in `directory` get, if any. */
export function packageOverlayOf(head: JobHead, directory: string): OverlayPlan | undefined {
  if (!hasOverlay(head)) return undefined;
  const { overlay, prefix } = head.environment!;
  return { kind: overlay!, shared: prefix, directory: join(directory, 'overlay') };
}

function overlayHook(head: JobHead): Hook {
  let mounting: Promise<HeldOverlay> | undefined;
  return {
    async beforeStart({ path }, over) {
      over.throwIfAborted();
      mounting = holdOverlay(packageOverlayOf(head, path)!);
      return { [OVERLAY_VARIABLE]: (await mounting).namespaces };
    },
    close() {
      // `beforeStart` reports a failed mount.
      mounting?.then(({ release }) => release()).catch(() => undefined);
    },
  };
}

function warningHook(directories: readonly string[], report: (remark: string) => void): Hook {
  let before = new Set<string>();
  return {
    async beforeStart() {
      before = await entriesOf(directories);
      return undefined;
    },
    async afterExit() {
      const after = await entriesOf(directories);
      const changed = [...after, ...before].find((name) => before.has(name) !== after.has(name));
      if (changed === undefined) return undefined;
      const warning = `${changed} was ${after.has(changed) ? 'added to' : 'removed from'} the packages that it shares with other modules; install into the working directory, or start the node with --package-overlays always`;
      report(sentence('warning', { warning }));
      return undefined;
    },
  };
}

async function entriesOf(directories: readonly string[]): Promise<Set<string>> {
  const lists = await Promise.all(directories.map((path) => readdir(path).catch(() => [])));
  // Programs create these two by themselves, for their caches.
  return new Set(lists.flat().filter((name) => name !== '__pycache__' && name !== 'var'));
}
