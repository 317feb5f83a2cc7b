/**
 * Finds out whether a cached module read the parameters file or the pipeline file. A file that it
 * never read cannot have affected its result, and is left out of its cache key. The evidence is the
 * file's access time. Where that proves nothing, the file counts as read.
 */
import { constants, copyFileSync, lstatSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import path from 'node:path';
import { PARAMS_FILE, PIPELINE_FILE } from '../../../core/cell/cache/scope.ts';
import { isSafePath } from '../../../protocol/tree-codec.ts';
import { actionKinds } from '../../../records/actions.ts';
import type { HookFactory } from './hook.ts';

export const unreadHook: HookFactory = ({ watch, driver }, id, { onUnread }) => {
  if (watch === undefined || process.platform === 'win32') return undefined;
  const { pipelineFile } = watch;
  // A function receives its parameters as values, so it has no parameters file.
  const isFunction = 'bundle' in actionKinds[driver];
  if (isFunction && pipelineFile === '') return undefined;
  const checks = new Map<number, () => boolean>();
  return {
    beforeStart(folder) {
      const params = folder.env['SKEIN_PARAMS_FILE'];
      if (!isFunction && params !== undefined) checks.set(PARAMS_FILE, watchReads(params));
      const file = path.join(folder.work, pipelineFile);
      if (isSafePath(pipelineFile) && !canClone(file, path.join(folder.path, 'clone')))
        checks.set(PIPELINE_FILE, watchReads(file));
      return Promise.resolve(undefined);
    },
    afterExit(_folder, succeeded) {
      let unread = 0;
      for (const [bit, isUnread] of checks) if (succeeded && isUnread()) unread |= bit;
      if (unread !== 0) onUnread?.(id, { unread });
      return Promise.resolve(undefined);
    },
  };
};

/**
 * Starts watching a file. Returns a function that tells whether the file has provably not been
 * read, changed, moved or linked since.
 */
export function watchReads(file: string): () => boolean {
  try {
    const stats = lstatSync(file);
    // Another execution could reset the access time through a hard link.
    if (!stats.isFile() || stats.nlink > 1) return () => false;
    // An access time before the modification time is updated even under `relatime`.
    const reset = (): string => {
      utimesSync(file, 0, stats.mtimeMs / 1000);
      return stateOf(file);
    };
    reset();
    readFileSync(file);
    // A file system that is mounted with `noatime` has not recorded that read.
    if (lstatSync(file).atimeMs === 0) return () => false;
    const before = reset();
    return () => before !== '' && stateOf(file) === before;
  } catch {
    return () => false;
  }
}

/** Describes a file's identity and times, or returns '' if it is gone. */
function stateOf(file: string): string {
  try {
    const { ino, nlink, mode, atimeNs, mtimeNs, ctimeNs } = lstatSync(file, { bigint: true });
    return `${ino} ${nlink} ${mode} ${atimeNs} ${mtimeNs} ${ctimeNs}`;
  } catch {
    return '';
  }
}

/** Whether the file system has reflinks, with which `cp -r .` copies a file without reading it. */
export function canClone(file: string, copy: string): boolean {
  try {
    copyFileSync(file, copy, constants.COPYFILE_FICLONE_FORCE);
    rmSync(copy);
    return true;
  } catch {
    return false;
  }
}
