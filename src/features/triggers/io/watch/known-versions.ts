/**
 * Remembers the version of each seen file that this node last found, also across restarts. Each
 * trigger has one file, to which lines of the form `DIGEST,STAMP,CHECKSUM;` are appended. Losing it
 * starts no run.
 */
import { appendFile, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Hasher } from '../../../../core/lib/hash.ts';
import { SEEN_FILES_MAX } from '../../../../records/automation/files.ts';

/** The CID that a listing gave a file on a share, after what it was derived from. */
export type ShareVersion = `${'content' | 'time'}:${string}`;

interface Version {
  readonly stamp: string;
  /** The SHA-256 of the content in base64, a `ShareVersion`, or '' if this node has not read the file. */
  readonly checksum: string;
}

/** It does not match a line that a crash has cut short. */
const LINE = /^([0-9a-f]{16}),([\d -]+),([\w+/]{43}=|\w+:\w+|);$/gm;

export class KnownVersions {
  readonly #file: string;
  /** By digest, oldest first. Deleted files stay, because they may return. */
  readonly #versions = new Map<string, Version>();
  readonly #unsaved = new Set<string>();
  /** The number of lines in the file; undefined until it has been read. */
  #lineCount: number | undefined;

  constructor(directory: string, trigger: string) {
    this.#file = join(directory, fileNameOf(trigger));
  }

  get(digest: string): Version | undefined {
    return this.#versions.get(digest);
  }

  set(digest: string, version: Version): void {
    this.#versions.delete(digest);
    this.#versions.set(digest, version);
    this.#unsaved.add(digest);
    if (this.#versions.size <= SEEN_FILES_MAX) return;
    const oldest = this.#versions.keys().next().value!;
    this.#versions.delete(oldest);
    this.#unsaved.delete(oldest);
  }

  /** Reads the file on the first call. Throws file-system errors. */
  async load(): Promise<void> {
    if (this.#lineCount !== undefined) return;
    this.#lineCount = 0;
    const text = await readFile(this.#file, 'latin1').catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
      throw error;
    });
    for (const [, digest = '', stamp = '', checksum = ''] of text.matchAll(LINE)) {
      this.set(digest, { stamp, checksum });
      this.#lineCount += 1;
    }
    this.#unsaved.clear();
  }

  /** Writes the changes, or the whole file if half of it is outdated. Throws file-system errors. */
  async save(): Promise<void> {
    if (this.#unsaved.size === 0) return;
    const lineCount = (this.#lineCount ?? 0) + this.#unsaved.size;
    await mkdir(dirname(this.#file), { recursive: true, mode: 0o700 });
    if (lineCount <= 2 * this.#versions.size) {
      await appendFile(this.#file, this.#linesOf(this.#unsaved));
      this.#lineCount = lineCount;
    } else {
      await writeFile(`${this.#file}.tmp`, this.#linesOf(this.#versions.keys()), { flush: true });
      await rename(`${this.#file}.tmp`, this.#file);
      this.#lineCount = this.#versions.size;
    }
    this.#unsaved.clear();
  }

  /** Each line starts with its line break, so that an incomplete one cannot damage the next. */
  #linesOf(digests: Iterable<string>): string {
    return Array.from(digests, (digest) => {
      const { stamp, checksum } = this.#versions.get(digest)!;
      return `\n${digest},${stamp},${checksum};`;
    }).join('');
  }
}

/** Deletes the files of all triggers except those with these IDs. It never rejects. */
export async function pruneVersions(directory: string, triggers: readonly string[]): Promise<void> {
  const kept = triggers.map(fileNameOf);
  for (const name of await readdir(directory).catch((): string[] => []))
    if (/^[0-9a-f]{32}(?:\.tmp)?$/.test(name) && !kept.some((one) => name.startsWith(one)))
      await rm(join(directory, name)).catch(() => undefined);
}

function fileNameOf(trigger: string): string {
  return new Hasher().text(trigger).hex();
}
