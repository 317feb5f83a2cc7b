/** Creates real git checkouts for the tests in this directory, apart from the user's settings. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { repositoryVariables } from '../../../src/core/lib/git-variables.ts';
import { folderWith } from '../helpers.ts';

// The tests may run from a git hook, and must not change its repository.
for (const name of [...repositoryVariables, 'GIT_CONFIG_GLOBAL']) delete process.env[name];

export const skip = spawnSync('git', ['--version']).status === 0 ? false : 'git is not installed';

/** A commit needs an author, also in a test that has no home directory from `home`. */
const AUTHOR = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org'];

export function git(directory: string, ...args: string[]): string {
  return execFileSync('git', [...AUTHOR, '-C', directory, ...args], {
    encoding: 'utf8',
    stdio: 'pipe',
  }).trimEnd();
}

export function write(directory: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(directory, name)), { recursive: true });
    writeFileSync(path.join(directory, name), text);
  }
}

/** Writes files and commits them, even if they are ignored. */
export function commit(directory: string, files: Readonly<Record<string, string>>): void {
  write(directory, files);
  git(directory, '--literal-pathspecs', 'add', '-f', '--', ...Object.keys(files));
  git(directory, 'commit', '-qm', `Change ${Object.keys(files)[0]}`);
}

/** Returns a temporary directory, and makes it the home directory. */
export async function home(t: TestContext): Promise<string> {
  const folder = realpathSync(
    await folderWith(t, {
      '.gitconfig':
        '[user]\nname = Test\nemail = test@example.org\n[protocol "file"]\nallow = always\n',
    }),
  );
  Object.assign(process.env, {
    HOME: folder,
    XDG_CONFIG_HOME: path.join(folder, '.config'),
    XDG_CACHE_HOME: path.join(folder, '.cache'),
    GIT_CONFIG_NOSYSTEM: '1',
    GIT_CEILING_DIRECTORIES: path.dirname(folder),
  });
  return folder;
}

/** Creates a checkout of the branch `main` with one commit. */
export function checkout(
  parent: string,
  name: string,
  files: Readonly<Record<string, string>>,
): string {
  git(parent, 'init', '-qb', 'main', '--template=', name);
  commit(path.join(parent, name), files);
  return path.join(parent, name);
}

/** Copies an uploaded file into the `.git` of `work`, if it is one of the `.git` that a run sends. */
export function copyGitFile(file: string, work: string): void {
  const where = /skein-git-[^/]+\/(.+)$/.exec(file)?.[1];
  if (where !== undefined) cpSync(file, path.join(work, '.git', where));
}
