/** Avoids paths that contain a version, because a package manager deletes them when it upgrades. */
import { realOf } from '../../pipeline/git/run-git.ts';

/** Returns the link that Homebrew or snap keeps pointing at the current version, or else `path`. */
export function stablePath(path: string): string {
  const link = path
    .replace(/\/Cellar\/([^/]+)\/[^/]+\//, '/opt/$1/')
    .replace(/\/snap\/([^/]+)\/\d+\//, '/snap/$1/current/');
  return link !== path && realOf(link) === (realOf(path) ?? path) ? link : path;
}
