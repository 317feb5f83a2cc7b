/** Builds released versions of Skein from this clone's history, using the packages that are installed here. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../..', import.meta.url));

export interface Released {
  /** The path of the release's `dist/node.js`. Empty if the release is unavailable. */
  readonly program: string;
  /** The reason why the release is unavailable. */
  readonly skip?: string;
}

/**
 * Unpacks a release into a temporary directory, which is removed when this process exits.
 *
 * @throws Error if the commit is missing and `TEST_REQUIRE_RELEASES` is set, as it is in CI.
 */
export function releasedSource(
  commit: string,
  ...paths: readonly string[]
): { readonly folder: string; readonly skip?: string } {
  const git = (...args: readonly string[]): Buffer =>
    execFileSync('git', args, {
      cwd: root,
      stdio: ['ignore', 'pipe', 'ignore'],
      maxBuffer: 2 ** 30,
    });
  try {
    git('cat-file', '-e', `${commit}^{commit}`);
  } catch {
    const skip = `the upgrade from ${commit} is NOT TESTED: this clone lacks the commit (try git fetch --unshallow)`;
    if (process.env['TEST_REQUIRE_RELEASES'] !== undefined) throw new Error(skip);
    return { folder: '', skip };
  }
  const folder = mkdtempSync(join(tmpdir(), `skein-${commit}-`));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  execFileSync('tar', ['x', '-C', folder], { input: git('archive', commit, ...paths) });
  symlinkSync(resolve(root, 'node_modules'), join(folder, 'node_modules'), 'junction');
  return { folder };
}

/** Builds a release in the directory of `releasedSource`. */
export function released(commit: string): Released {
  const { folder, skip } = releasedSource(commit);
  if (skip !== undefined) return { program: '', skip };
  const { scripts } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    readonly scripts: { readonly build: string };
  };
  // The last command builds the programs. Earlier commands only emit type declarations.
  const command = scripts.build.split('&&').at(-1)!;
  const PATH = [join(root, 'node_modules/.bin'), process.env['PATH']].join(delimiter);
  execFileSync(command, { cwd: folder, shell: true, env: { ...process.env, PATH } });
  return { program: join(folder, 'dist/node.js') };
}
