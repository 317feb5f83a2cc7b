/** Finds the commit that a source tree holds. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

const COMMIT = /^[0-9a-f]{7,64}(?:-dirty)?$/;

/**
 * Returns the commit, with `-dirty` after it if tracked files have changed, or '' if it is unknown.
 *
 * @param {string} root
 */
export function commitOf(root) {
  const given = process.env['SKEIN_BUILD_COMMIT'] ?? '';
  if (COMMIT.test(given)) return given;
  if (given !== '') throw new Error(`SKEIN_BUILD_COMMIT must be a commit hash, but is "${given}"`);
  // Without this check, Git would describe a repository that merely contains the tree.
  if (!existsSync(path.join(root, '.git'))) {
    const archived = readFileSync(path.join(root, 'scripts/archived-commit.txt'), 'utf8').trim();
    return COMMIT.test(archived) ? archived : '';
  }
  const args = ['describe', '--always', '--dirty', '--abbrev=64', '--exclude=*'];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : '';
}
