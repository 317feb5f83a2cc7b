/**
 * Gives the tarball its own package.json. npm packs the file that it finds in the checkout, so
 * `prepack` replaces it and `postpack` restores it.
 *
 * Usage: `node scripts/manifest.mjs replace [NPM_PID] | restore`
 */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const POLL_MS = 50;
/** The fields that only a checkout needs. */
const CHECKOUT_FIELDS = [
  'scripts',
  'dependencies',
  'devDependencies',
  'bundleDependencies',
  'allowScripts',
];

const script = fileURLToPath(import.meta.url);
const root = path.dirname(path.dirname(script));
const manifest = path.join(root, 'package.json');
/** npm never packs a file with this extension. */
const original = `${manifest}.orig`;

const [command, npmPid = ''] = process.argv.slice(2);
if (command === 'replace') replace();
else if (command === 'restore') restore();
else if (command === 'guard') await guard();
else throw new Error('Usage: node scripts/manifest.mjs replace [NPM_PID] | restore');

/** Returns the manifest of a package that needs only `dist/` and the binary of esbuild. */
function tarballManifest() {
  const kept = JSON.parse(readFileSync(manifest, 'utf8'));
  for (const field of CHECKOUT_FIELDS) delete kept[field];
  const esbuild = JSON.parse(readFileSync(path.join(root, 'dist/esbuild/package.json'), 'utf8'));
  return {
    ...kept,
    // They are optional so that npm selects one for the platform, and can do without it offline.
    optionalDependencies: esbuild.optionalDependencies,
    // Unlike a checkout, the tarball does not bring its own Node.js.
    engines: { node: '^22.21.0 || >=24.5.0' },
  };
}

function replace() {
  const text = `${JSON.stringify(tarballManifest(), undefined, 2)}\n`;
  renameSync(manifest, original);
  try {
    writeFileSync(manifest, text);
  } catch (error) {
    restore();
    throw error;
  }
  // Windows has no $PPID, so it has no guard.
  if (/^\d+$/.test(npmPid))
    spawn(process.execPath, [script, 'guard', npmPid], { detached: true, stdio: 'ignore' }).unref();
}

function restore() {
  if (existsSync(original)) renameSync(original, manifest);
}

/** Restores package.json if npm fails or is interrupted, in which case it skips `postpack`. */
async function guard() {
  while (existsSync(original)) {
    if (!isRunning(Number(npmPid))) return restore();
    await setTimeout(POLL_MS);
  }
}

/** @param {number} pid */
function isRunning(pid) {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
