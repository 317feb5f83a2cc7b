/** Builds released versions of Skein from this clone's history, each with the packages that it has locked. */
import { execFileSync, execSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { npmEnvironment } from '../../support/environment.ts';
import { changedPackages, type LockFile } from '../../support/locked-packages.ts';

const root = resolve(import.meta.dirname, '../../..');
/** Git ignores this directory. It can be deleted whenever no test is running. */
const cache = join(root, '.skein/releases');
/** Releases up to 0.3.0 have the second of these. */
const BUILD_SCRIPTS = ['scripts/main.mjs', '.build/main.mjs'];

export interface Released {
  /** The path of `dist/node.js` in the release's tree. Empty if the release is unavailable. */
  readonly program: string;
  /** The reason why the release is unavailable. */
  readonly skip?: string;
}

/**
 * Builds a release, unless it has already been built. All tests share the result,
 * so they must not change it.
 *
 * @throws Error if the commit is missing and `TEST_REQUIRE_RELEASES` is set, as it is in CI.
 */
export function released(commit: string): Released {
  const skip = reasonToSkip(commit);
  if (skip !== undefined) return { program: '', skip };
  const needsOwnPackages = hasOtherPackages(commit);
  const inputs = createHash('sha256')
    .update(git('rev-parse', commit))
    .update(root)
    .update(String(needsOwnPackages))
    .update(readFileSync(import.meta.filename));
  const tree = join(cache, `${commit}-${inputs.digest('hex').slice(0, 12)}`);
  if (!existsSync(tree)) {
    mkdirSync(cache, { recursive: true });
    // The rename ensures that no other process sees an incomplete build.
    const staging = mkdtempSync(join(cache, 'building-'));
    try {
      unpack(commit, staging, []);
      if (needsOwnPackages) installPackages(commit, staging);
      else linkPackages(staging);
      build(staging);
      renameSync(staging, tree);
    } catch (error) {
      rmSync(staging, { recursive: true, force: true });
      if (!existsSync(tree)) throw error;
    }
  }
  return { program: join(tree, 'dist/node.js') };
}

/**
 * Unpacks a release into a temporary directory, which is removed when this process exits. It has
 * today's packages, so use it only to read the release's files and types, and `released` to run it.
 *
 * @throws Error if the commit is missing and `TEST_REQUIRE_RELEASES` is set, as it is in CI.
 */
export function releasedSource(
  commit: string,
  ...paths: readonly string[]
): { readonly folder: string; readonly skip?: string } {
  const skip = reasonToSkip(commit);
  if (skip !== undefined) return { folder: '', skip };
  const folder = mkdtempSync(join(tmpdir(), `skein-${commit}-`));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  unpack(commit, folder, paths);
  linkPackages(folder);
  return { folder };
}

function reasonToSkip(commit: string): string | undefined {
  try {
    git('cat-file', '-e', `${commit}^{commit}`);
    return undefined;
  } catch {
    const skip = `the upgrade from ${commit} is NOT TESTED: this clone lacks the commit; run \`git fetch --unshallow\``;
    if (process.env['TEST_REQUIRE_RELEASES'] !== undefined) throw new Error(skip);
    return skip;
  }
}

function unpack(commit: string, tree: string, paths: readonly string[]): void {
  execFileSync('tar', ['x', '-C', tree], { input: git('archive', commit, ...paths) });
}

function hasOtherPackages(commit: string): boolean {
  const release = JSON.parse(git('show', `${commit}:package-lock.json`).toString()) as LockFile;
  const today = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as LockFile;
  return changedPackages(release, today).length > 0;
}

function installPackages(commit: string, tree: string): void {
  const command = 'npm ci --include=dev --ignore-scripts --prefer-offline --no-audit --no-fund';
  try {
    execSync(command, { cwd: tree, env: npmEnvironment(), stdio: 'pipe' });
  } catch (cause) {
    throw new Error(
      `release ${commit} locks other packages than today's, and npm could not install them; check that npm can reach its registry`,
      { cause },
    );
  }
}

function linkPackages(tree: string): void {
  symlinkSync(join(root, 'node_modules'), join(tree, 'node_modules'), 'junction');
}

/** Runs the release's own build, without installing packages or emitting type declarations. */
function build(tree: string): void {
  const script = BUILD_SCRIPTS.map((path) => join(tree, path)).find((path) => existsSync(path));
  if (script !== undefined) {
    const text = readFileSync(script, 'utf8');
    writeFileSync(script, text.replaceAll(/^(?:installTools|writeTypes)\(\);$/gm, ''));
  }
  const { scripts } = JSON.parse(readFileSync(join(tree, 'package.json'), 'utf8')) as {
    readonly scripts: { readonly build: string };
  };
  // The first release has no build script. Its last command builds the programs.
  const command = scripts.build.split('&&').at(-1)!;
  const PATH = [
    join(tree, 'node_modules/.bin'),
    dirname(process.execPath),
    process.env['PATH'],
  ].join(delimiter);
  execFileSync(command, { cwd: tree, shell: true, env: { ...process.env, PATH } });
  for (const unused of ['test', 'sim', 'bench'])
    rmSync(join(tree, unused), { recursive: true, force: true });
}

function git(...args: readonly string[]): Buffer {
  return execFileSync('git', args, {
    cwd: root,
    stdio: ['ignore', 'pipe', 'ignore'],
    maxBuffer: 2 ** 30,
  });
}
