/**
 * Where a node keeps the unpacked copies of its dependency caches. The supervisor creates and mounts
 * them, and the node decides when they go.
 *
 *     unpacked/                 closed to the module user
 *       copies/CID/work/        the files
 *       copies/CID/copy.json    the `CacheCopy`
 *       trash/                  copies that the supervisor is about to delete
 */
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../../errors.ts';
import { textOf } from '../../../io/process-limits.ts';
import type { ModuleUser } from '../../shared/confinement.ts';

export interface CacheCopy {
  /** The CID of the archive, which is also the name of the copy's directory. */
  readonly cid: string;
  /** The outermost paths of the archive. Their parents exist only to contain them. */
  readonly roots: readonly string[];
  /** Vite renames their directory when it finds another one, which fails in a lower layer. */
  readonly hasViteDependencies: boolean;
  readonly bytes: number;
  /** The latest modification time of an entry. */
  readonly newestMs: number;
  /** A copy is not synced, so it is valid only until the system restarts. */
  readonly boot: string;
  /** The IDs of the module user to whom the files belong, or '' for the node's own user. */
  readonly owner: string;
  /** When the copy was made, in wall-clock ms. */
  readonly madeAt: number;
}

export const RECORD_NAME = 'copy.json';

export function copiesPath(workDir: string): string {
  return join(workDir, 'unpacked', 'copies');
}

export function trashPath(workDir: string): string {
  return join(workDir, 'unpacked', 'trash');
}

export function systemBoot(): string {
  return textOf('/proc/sys/kernel/random/boot_id').trim();
}

export function ownerText(user: ModuleUser | undefined): string {
  return user === undefined ? '' : `${user.uid}:${user.gid}`;
}

/** Returns undefined if there is no copy that is valid for this module user. */
export function readCopy(
  workDir: string,
  cid: string,
  user: ModuleUser | undefined,
): CacheCopy | undefined {
  const file = join(copiesPath(workDir), cid, RECORD_NAME);
  const copy = tryOr(() => JSON.parse(readFileSync(file, 'utf8')) as CacheCopy, undefined);
  if (copy?.owner !== ownerText(user)) return undefined;
  return copy.boot === systemBoot() && copy.boot !== '' ? copy : undefined;
}

/** Makes a copy disappear at once, so that none is ever found half deleted. Throws file-system errors. */
export function moveToTrash(workDir: string, cid: string): void {
  mkdirSync(trashPath(workDir), { recursive: true });
  renameSync(join(copiesPath(workDir), cid), join(trashPath(workDir), randomUUID()));
}
