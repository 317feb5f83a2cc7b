/**
 * Runs a script with cached code that includes the functions it called. Node.js's compile cache is
 * written before a module runs, so every process compiles each function again on its first call.
 */
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import module from 'node:module';
import { basename, join } from 'node:path';
import { Script } from 'node:vm';

/** V8 discards the code of functions that a long-running process no longer calls. */
const TYPICAL_SECONDS_MAX = 10;
const DIGEST_BYTES = 20;

interface Entry {
  readonly code: Buffer;
  /** Whether the code is that of a typical, successful start. Any other entry is written again. */
  readonly isFinal: boolean;
}

export interface LoadedScript {
  readonly value: unknown;
  /** Saves the code that has been compiled so far. Absent if there is no need or no cache. */
  readonly save?: (isFinal: boolean) => void;
}

/** Returns the value of the script, and saves its code when the process exits. */
export function runCachedScript(file: string, directory?: string): unknown {
  const { value, save } = loadCachedScript(file, directory);
  if (save !== undefined)
    process.once('exit', (code) => save(code === 0 && process.uptime() < TYPICAL_SECONDS_MAX));
  return value;
}

/**
 * Runs the script, and leaves it to the caller to save its code.
 * @param directory Where the code is kept. Without it, nothing is cached.
 */
export function loadCachedScript(
  file: string,
  directory = module.getCompileCacheDir?.(),
): LoadedScript {
  const { ctimeMs } = statSync(file);
  const source = readFileSync(file, 'utf8');
  if (directory === undefined)
    return { value: new Script(source, { filename: file }).runInThisContext() };
  const path = join(directory, `${basename(file)}.code`);
  const version = `${file} ${ctimeMs}`;
  const entry = readEntry(path, version);
  const script = new Script(source, { filename: file, cachedData: entry?.code });
  const value: unknown = script.runInThisContext();
  if (entry?.isFinal === true && script.cachedDataRejected !== true) return { value };
  return {
    value,
    save: (isFinal) => writeEntry(path, version, { code: script.createCachedData(), isFinal }),
  };
}

/** V8 compares only the length of the source, and may crash on damaged code. */
function digestOf(version: string, code: Buffer): Buffer {
  return createHash('sha1').update(version).update(code).digest();
}

/** An entry's file contains the code, its digest, and one byte for `isFinal`. */
function readEntry(path: string, version: string): Entry | undefined {
  try {
    const bytes = readFileSync(path);
    const code = bytes.subarray(0, -DIGEST_BYTES - 1);
    const isIntact = digestOf(version, code).equals(bytes.subarray(code.length, -1));
    return isIntact ? { code, isFinal: bytes.at(-1) === 1 } : undefined;
  } catch {
    return undefined;
  }
}

function writeEntry(path: string, version: string, { code, isFinal }: Entry): void {
  const temporary = `${path}.${process.pid}`;
  const bytes = Buffer.concat([code, digestOf(version, code), Buffer.of(Number(isFinal))]);
  try {
    try {
      writeFileSync(temporary, bytes, { mode: 0o600, flag: 'wx' });
      renameSync(temporary, path);
    } finally {
      rmSync(temporary, { force: true });
    }
  } catch {
    // The program works without a cache.
  }
}
