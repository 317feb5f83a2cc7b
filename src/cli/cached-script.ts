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

export class CachedScript {
  readonly #file: string;
  readonly #version: string;
  readonly #path: string | undefined;
  /** The saved code, until the script is compiled. */
  #entry: Entry | undefined;
  #script: Script | undefined;
  #isSaved = false;

  /**
   * @param directory Where the code is kept. Without it, nothing is cached.
   * @param name The name of the code in that directory.
   */
  constructor(file: string, directory = module.getCompileCacheDir?.(), name = basename(file)) {
    this.#file = file;
    this.#version = `${file} ${statSync(file).ctimeMs}`;
    if (directory === undefined) return;
    this.#path = join(directory, `${name}.code`);
    this.#entry = readEntry(this.#path, this.#version);
  }

  /** Whether `run` will find saved code. */
  get hasCode(): boolean {
    return this.#entry !== undefined;
  }

  /** Whether there is a cache, and the script has not been compiled from final code. */
  get needsSaving(): boolean {
    return this.#path !== undefined && !this.#isSaved;
  }

  /** Returns the value of the script. */
  run(): unknown {
    return this.#compiled().runInThisContext();
  }

  /** Saves the code of the script and of the functions that it has called, if that is needed. */
  save(isFinal: boolean): void {
    // If an upgrade has replaced the file, the entry has the old version and is never used.
    if (!this.needsSaving) return;
    writeEntry(this.#path!, this.#version, () => this.#compiled().createCachedData(), isFinal);
  }

  #compiled(): Script {
    if (this.#script !== undefined) return this.#script;
    const source = readFileSync(this.#file, 'utf8');
    const script = new Script(source, { filename: this.#file, cachedData: this.#entry?.code });
    this.#isSaved = this.#entry?.isFinal === true && script.cachedDataRejected !== true;
    this.#entry = undefined;
    return (this.#script = script);
  }
}

/** Returns the value of the script, and saves its code when the process exits. */
export function runCachedScript(file: string, directory?: string, name?: string): unknown {
  const script = new CachedScript(file, directory, name);
  const value = script.run();
  if (script.needsSaving)
    process.once('exit', (code) =>
      script.save(code === 0 && process.uptime() < TYPICAL_SECONDS_MAX),
    );
  return value;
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

function writeEntry(path: string, version: string, codeOf: () => Buffer, isFinal: boolean): void {
  const temporary = `${path}.${process.pid}`;
  try {
    try {
      const code = codeOf();
      const bytes = Buffer.concat([code, digestOf(version, code), Buffer.of(Number(isFinal))]);
      writeFileSync(temporary, bytes, { mode: 0o600, flag: 'wx' });
      renameSync(temporary, path);
    } finally {
      rmSync(temporary, { force: true });
    }
  } catch {
    // The program works without a cache.
  }
}
