/**
 * The user who runs this supervisor's modules (`--module-user`). It is set once for the whole
 * process, so that no operation on a module's files can be called without it.
 */
import type { ModuleUser } from '../../shared/confinement.ts';

export interface Isolation {
  readonly user: ModuleUser;
  /** The environment of the helper programs that run as that user. Modules can read it. */
  readonly env: Readonly<Record<string, string>>;
}

const UMASK_MIN = 0o022;

let current: Isolation | undefined;

/** Call this before the first execution. */
export function isolateModules(chosen: Isolation): void {
  current = chosen;
  // The module user must be unable to write to the directories that the supervisor creates.
  process.umask(process.umask(UMASK_MIN) | UMASK_MIN);
}

/** Returns undefined if modules run as the node's user. */
export function isolation(): Isolation | undefined {
  return current;
}

export function isIsolated(): boolean {
  return current !== undefined;
}

/** Whether a file with this owner belongs to another user than the module user, if there is one. */
export function isForeign({ uid }: { readonly uid: number | bigint }): boolean {
  return current !== undefined && Number(uid) !== current.user.uid;
}

/** Continues a sentence about a file for which `isForeign` holds. */
export const FOREIGN_TEXT =
  "does not belong to the module user, so it may be a hard link to another user's file: copy the file instead";
