/** Passes the owner, group and mode of a file on to the one that replaces it. */
import fs from 'node:fs';
import { tryOr } from '../../../../errors.ts';

const KEEP = -1;

export interface FileAccess {
  readonly uid: number;
  readonly gid: number;
  /** The exact permissions, to which the umask does not apply. By default they stay as they are. */
  readonly mode?: number | undefined;
}

/** Sets as much as the user and the file system allow. Only root may give a file away. */
export function applyAccess(file: string, { uid, gid, mode }: FileAccess): void {
  if (!fs.lstatSync(file).isFile()) return;
  tryOr(() => fs.chownSync(file, KEEP, gid), undefined);
  if (mode !== undefined) tryOr(() => fs.chmodSync(file, mode), undefined);
  tryOr(() => fs.chownSync(file, uid, KEEP), undefined);
}
