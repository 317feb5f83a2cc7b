/** Recognises the unchanged files of earlier downloads into a directory. */
import { rename } from 'node:fs/promises';
import path from 'node:path';
import { hiddenBackup } from '../../io/results/backups.ts';
import { versionOf } from '../../io/results/leftovers/sweep.ts';
import type { CliIo } from '../io.ts';
import { readResults } from './download-record.ts';

export class OwnFiles {
  readonly #env: CliIo['env'];
  readonly #folder: string;
  /** The record is read only if a download finds a file in its way. */
  #versions: ReadonlyMap<string, string> | undefined;

  constructor(env: CliIo['env'], folder: string) {
    this.#env = env;
    this.#folder = folder;
  }

  /** Moves such a file to the hidden directory, and returns its new path. Any other file stays. */
  async hide(file: string): Promise<string | undefined> {
    this.#versions ??= new Map(
      readResults(this.#env, this.#folder).flatMap(({ files }) =>
        files.map(([below, version]) => [below, version] as const),
      ),
    );
    const below = path.relative(this.#folder, file).replaceAll(path.sep, '/');
    const version = this.#versions.get(below);
    if (!version || (await versionOf(file)) !== version) return undefined;
    try {
      const backup = hiddenBackup(this.#folder, below);
      await rename(file, backup);
      return backup;
    } catch {
      // The file is on another disk than the hidden directory, or that cannot be created.
      return undefined;
    }
  }
}
