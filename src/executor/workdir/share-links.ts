/**
 * Creates and recognises symlinks to files on shares. A mount can hang, so the supervisor must not
 * follow them.
 */
import { readlinkSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { isWithin } from '../../pipeline/files/links.ts';
import type { PlacedFile } from '../shared/messages.ts';
import { STAMPS_PER_TURN } from './file-stamps.ts';
import { makeDirectories, placeOf } from './place-files.ts';

/** Linux follows no more symlinks than this in one path. */
const LINKS_MAX = 40;

/** The roots of the shares that this supervisor's executions have used. */
const roots = new Set<string>();

export function addShareRoots(more: readonly string[] = []): void {
  for (const root of more) roots.add(root);
}

/** Links each file under `root` to its `source`. Throws file-system errors. */
export async function linkToShare(
  root: string,
  files: readonly PlacedFile[],
  over: AbortSignal,
): Promise<void> {
  await makeDirectories(files.map((file) => path.dirname(placeOf(root, file.path))));
  for (const [at, file] of files.entries()) {
    if ((at + 1) % STAMPS_PER_TURN === 0) await setImmediate(undefined, { signal: over });
    symlinkSync(file.source, placeOf(root, file.path), 'file');
  }
}

/** Whether a path in the real directory `work` resolves to a share, which it does not enter. */
export function leadsToShare(work: string, file: string): boolean {
  const outside = [...roots].filter((root) => !isWithin(root, work));
  if (outside.length === 0) return false;
  const names = path.relative(work, file).split(path.sep);
  for (let real = work, links = 0; names.length > 0 && links <= LINKS_MAX;) {
    const next = path.join(real, names.shift()!);
    if (outside.includes(next)) return true;
    try {
      const target = readlinkSync(next);
      const { root } = path.parse(target);
      names.unshift(...target.slice(root.length).split(path.sep));
      real = root || real;
      links++;
    } catch {
      real = next;
    }
  }
  return false;
}
