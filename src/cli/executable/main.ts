/**
 * The entry point of the single executable that `scripts/package.mjs` builds. It unpacks the program
 * into the user's cache directory, or into SKEIN_PROGRAM_DIR, and runs it from there.
 */
import { basename, dirname, isAbsolute, join } from 'node:path';
import { getRawAsset } from 'node:sea';
import { pathToFileURL } from 'node:url';
import { cacheRoot } from '../../io/paths.ts';
import { stderr } from '../../terminal/standard-streams.ts';
import { unpack, type PackedFile } from './unpack.ts';

interface Manifest {
  /** The version and a hash of all files. It names the directory, so builds never share one. */
  readonly id: string;
  readonly files: readonly PackedFile[];
}

const USAGE_EXIT_CODE = 2;
/** How often a long-running process restores files that were deleted from the cache. */
const RESTORE_EVERY_MS = 5000;
/** The programs that Skein starts with `process.execPath`, which is this executable. */
const CHILD_PROGRAM =
  /[\\/]dist[\\/](?:supervisor|host|scanner|share-reader|module-helper|publisher|local-node|reproduction|package-probe)\.js$/;
const HEAP_OPTION = /^--(?:max-old|min-semi)-space-size=/;

const contentOf = (path: string): Uint8Array => new Uint8Array(getRawAsset(path));
const { id, files } = JSON.parse(Buffer.from(contentOf('manifest.json')).toString()) as Manifest;

const hasSourceMaps = process.argv[2] === '--enable-source-maps';
// Node.js does not read its own options here, and it is too late to set the size of the heap.
const [first = '', ...rest] = process.argv
  .slice(hasSourceMaps ? 3 : 2)
  .filter((argument, at) => at > 0 || !HEAP_OPTION.test(argument));
if (isAbsolute(first) && CHILD_PROGRAM.test(first)) runChildProgram(first, rest);
else runCommandLine();

function runCommandLine(): void {
  // A module user must read the files. The name differs from `id`, so that its processes do not
  // try to unpack them again.
  const shared = process.env['SKEIN_PROGRAM_DIR'] ?? '';
  const isReadable = shared !== '';
  const place = isReadable ? join(shared, `program-${id}`) : join(cacheRoot(), 'program', id);
  const root = unpackOrExit(place, isReadable);
  setInterval(() => {
    try {
      unpack(root, files, contentOf, isReadable);
    } catch {
      // The next attempt may succeed, and whatever needs a missing file reports its own error.
    }
  }, RESTORE_EVERY_MS).unref();
  void import(pathToFileURL(join(root, 'dist', 'node.js')).href);
}

function runChildProgram(script: string, args: readonly string[]): void {
  const root = dirname(dirname(script));
  // After an upgrade, a node of the previous version may still be running and start its own files.
  if (basename(root) === id) unpackOrExit(root);
  process.setSourceMapsEnabled(hasSourceMaps);
  process.argv = [process.execPath, script, ...args];
  void import(pathToFileURL(script).href);
}

function unpackOrExit(directory: string, isReadable = false): string {
  try {
    return unpack(directory, files, contentOf, isReadable);
  } catch (error) {
    stderr.write(
      `skein cannot unpack its files into ${directory}: ${(error as Error).message}\nSet ${isReadable ? 'SKEIN_PROGRAM_DIR' : 'XDG_CACHE_HOME'} to a directory that only this user can write to.\n`,
    );
    return process.exit(USAGE_EXIT_CODE);
  }
}
