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
  /** Whether a short, successful process wrote the entry. Any other entry is written again. */
  readonly isFinal: boolean;
}

/**
 * Returns the value of the script, and saves its code when the process exits.
 * @param directory Where the code is kept. Without it, nothing is cached.
 */
export function runCachedScript(file: string, directory = module.getCompileCacheDir?.()): unknown {
  const { ctimeMs } = statSync(file);
  const source = readFileSync(file, 'utf8');
  if (directory === undefined) return new Script(source, { filename: file }).runInThisContext();
  const path = join(directory, `${basename(file)}.code`);
  const version = `${file} ${ctimeMs}`;
  const entry = readEntry(path, version);
  const script = new Script(source, { filename: file, cachedData: entry?.code });
  if (entry?.isFinal !== true || script.cachedDataRejected === true)
    process.once('exit', (exitCode) => {
      const isFinal = exitCode === 0 && process.uptime() < TYPICAL_SECONDS_MAX;
      writeEntry(path, version, { code: script.createCachedData(), isFinal });
    });
  return script.runInThisContext();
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
