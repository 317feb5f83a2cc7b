/** npm runs this after `npm ci` in a checkout, and in its temporary clone of a Git URL. */
import { copyFileSync, existsSync, mkdirSync, realpathSync, renameSync, unlinkSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { spawnSync } from 'node:child_process';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const isTemporaryClone = /[\\/]_cacache[\\/]tmp[\\/]git-clone[^\\/]*$/.test(root);

if (isTemporaryClone) {
  removeGlobalLink();
  // npm prepares its clone twice.
  if (!existsSync(path.join(root, 'dist'))) run('main.mjs');
  copyEsbuildCommand();
  // `npm pack URL` does not run `prepack`.
  if (process.env['npm_command'] === 'pack') run('manifest.mjs', 'replace');
} else run('main.mjs');

/**
 * Makes `npm install --global URL` work. npm prepares its clone with a second `npm install`, which
 * inherits `--global` and so replaces the package's new directory with a link to the clone. The
 * first npm would then unpack Skein through that link, delete the clone, and report success.
 *
 * The second npm also deletes any dependencies that are already in that directory. With
 * `bundleDependencies` there are none, because they arrive with Skein.
 */
function removeGlobalLink() {
  const prefix = process.env['npm_config_global_prefix'];
  if (prefix === undefined) return;
  const target = path.join(prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules/skein');
  if (!existsSync(target) || realpathSync(target) !== realpathSync(root)) return;
  unlinkSync(target);
  mkdirSync(target);
}

/**
 * The install script of esbuild makes its command a hard link to the binary. npm would pack the
 * link and then refuse to unpack it, so this replaces it with a copy.
 */
function copyEsbuildCommand() {
  const command = path.join(root, 'node_modules/esbuild/bin/esbuild');
  copyFileSync(command, `${command}.copy`);
  renameSync(`${command}.copy`, command);
}

/**
 * @param {string} script
 * @param {readonly string[]} args
 */
function run(script, ...args) {
  const file = path.join(root, 'scripts', script);
  const { status, error } = spawnSync(process.execPath, [file, ...args], { stdio: 'inherit' });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
