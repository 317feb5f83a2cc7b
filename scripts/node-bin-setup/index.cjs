/**
 * Replaces the installer of the npm package `node`, whose install script calls this module in its
 * own directory. The original fails `npm ci` if the platform has no binary, and it installs one that
 * cannot run on musl, which then hides the system's Node.js from every npm script.
 */
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');

const MAJOR_MIN = 22;
const { platform, arch } = process;
const isWindows = platform === 'win32';
const BINARY = isWindows ? 'bin/node.exe' : 'bin/node';
const DOWNLOAD = 'download';

/** @param {string} version */
module.exports = function installNode(version) {
  const problem = install(version);
  fs.rmSync(DOWNLOAD, { recursive: true, force: true });
  if (problem === '') return;
  const installed = process.versions.node;
  // npm does not link a binary that is missing, so scripts find the installed Node.js.
  if (Number.parseInt(installed, 10) >= MAJOR_MIN) {
    console.warn(`Using the installed Node.js ${installed}, because ${problem}`);
    return;
  }
  console.error(
    `Node.js ${installed} is too old for Skein, and ${problem}\nInstall Node.js 24, then run \`npm ci\` again.`,
  );
  process.exitCode = 1;
};

/**
 * Returns why there is no working binary, or '' once it is in place.
 *
 * @param {string} version
 */
function install(version) {
  const family = platform === 'darwin' && arch === 'arm64' ? 'node-bin' : 'node';
  const name = `${family}-${isWindows ? 'win' : platform}-${isWindows && arch === 'ia32' ? 'x86' : arch}`;
  const failure = download(`${name}@${version}`);
  // Not every version is available for every platform, and an earlier one of this line will do.
  if (failure !== '' && download(`${name}@${version.split('.')[0]}.0.0 - ${version}`) !== '')
    return `the package ${name} could not be installed:\n${failure}`;

  const source = path.resolve(DOWNLOAD, 'node_modules', name);
  const unusable = failureOf(path.join(source, BINARY), ['--eval', '0']);
  if (unusable !== '')
    return `the binary in ${name} does not run here${platform === 'linux' ? ' (it needs a recent glibc)' : ''}:\n${unusable}`;

  fs.mkdirSync('bin', { recursive: true });
  for (const file of [BINARY, 'LICENSE'])
    if (fs.existsSync(path.join(source, file))) fs.renameSync(path.join(source, file), file);
  // npm creates its shim only if this file exists, and Windows then runs the .exe beside it.
  if (isWindows) fs.writeFileSync('bin/node', '');
  return '';
}

/** @param {string} spec */
function download(spec) {
  const flags = `--prefix ${DOWNLOAD} --global=false --no-save --ignore-scripts --no-audit --no-fund`;
  // npm is a batch file on Windows, so it needs a shell.
  return failureOf(`npm install ${flags} --loglevel=error "${spec}"`, [], { shell: true });
}

/**
 * Runs a program, and returns its error, or '' if it succeeded.
 *
 * @param {string} program
 * @param {readonly string[]} args
 * @param {{ shell?: boolean }} [options]
 */
function failureOf(program, args, options) {
  const { status, signal, error, stderr } = spawnSync(program, args, {
    ...options,
    encoding: 'utf8',
  });
  return status === 0
    ? ''
    : (error?.message ?? (stderr.trim() || `it ended with ${signal ?? status}`));
}
