/** Packs this checkout, and runs npm as a user would. */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { VERSION } from '../../../src/version.ts';
import { npmEnvironment } from '../../support/environment.ts';

const NPM_MS_MAX = 600_000;
const repository = path.join(import.meta.dirname, '../../..');
const run = promisify(execFile);

/** Runs the `npm` on PATH with the user's cache, and returns all that it printed. */
export async function npm(cwd: string, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await run('npm', [...args, '--no-audit', '--no-fund'], {
    cwd,
    env: { ...npmEnvironment(), npm_config_prefer_offline: 'true' },
    timeout: NPM_MS_MAX,
    killSignal: 'SIGKILL',
  });
  return stdout + stderr;
}

/** Commits the working tree to a new repository, so that no test builds or packs in this one. */
export function copyOfCheckout(home: string): string {
  const copy = mkdtempSync(path.join(home, 'checkout-'));
  const git = (cwd: string, ...args: readonly string[]): string =>
    execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' });
  const files = git(repository, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const file of files.split('\0'))
    if (file !== '' && !file.startsWith('test/') && existsSync(path.join(repository, file)))
      cpSync(path.join(repository, file), path.join(copy, file));
  git(copy, 'init');
  git(copy, 'add', '.');
  git(copy, '-c', 'user.name=a', '-c', 'user.email=a@example.org', 'commit', '-m', 'Copy');
  return copy;
}

/** Builds the tarball in `home`, and returns its path. */
export async function packTarball(home: string): Promise<string> {
  const checkout = copyOfCheckout(home);
  symlinkSync(path.join(repository, 'node_modules'), path.join(checkout, 'node_modules'));
  await npm(checkout, 'pack', '--pack-destination', home);
  return path.join(home, `skein-${VERSION}.tgz`);
}
