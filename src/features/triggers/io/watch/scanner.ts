/**
 * Finds the complete files in one watched directory by comparing successive listings. It runs in
 * the scanner process.
 */
import { Hasher } from '../../../../core/lib/hash.ts';
import type { FilesTrigger } from '../../../../records/automation/files.ts';
import { DirectoryLister, readPart, type ListedFile } from './lister.ts';

/** A file that has stayed unchanged for the trigger's `settled` time. */
export interface SettledFile extends ListedFile {
  /** Identifies this version of the file on every node (`fileDigest`). */
  readonly digest: string;
}

/** The changes since the previous scan. */
export interface Scan {
  /** The files that have become complete, oldest first. */
  readonly settled: readonly SettledFile[];
  /** The files that have begun to settle, and for which `mayBeReplacement` holds. */
  readonly appeared: readonly SettledFile[];
  /** The paths of files that were complete, and have changed or disappeared since. */
  readonly withdrawn: readonly string[];
  /** The hidden files and directories that the patterns pass over. Each is named once. */
  readonly hidden: readonly string[];
  /** What could not be listed; '' if the listing is complete. */
  readonly problem: string;
  /** The places in which a complete listing found files. An empty directory proves nothing. */
  readonly places: readonly string[];
}

interface Tracked {
  readonly file: SettledFile;
  /** When this version was first listed, in monotonic ms. */
  readonly since: number;
  isSettled: boolean;
}

/**
 * Returns 16 hex digits that identify a version of a file. Nodes may mount a share in different
 * ways, so only the relative path, the size and the modification time in whole seconds count.
 */
function fileDigest({ path, size, modifiedSeconds }: ListedFile): string {
  return new Hasher().text(path.normalize()).number(size).number(modifiedSeconds).hex().slice(16);
}

/** Whether a file has changed after its modification time, as one has that `cp -p` wrote. */
export function mayBeReplacement({ modifiedSeconds, changedSeconds }: ListedFile): boolean {
  return changedSeconds !== modifiedSeconds;
}

export class Scanner {
  readonly #root: string;
  readonly #lister: DirectoryLister;
  readonly #settledMs: number;
  readonly #now: () => number;
  #tracked = new Map<string, Tracked>();
  /** The version of each hidden path, and when it was first listed. */
  #hidden = new Map<string, { readonly stamp: string; readonly since: number } | 'reported'>();

  /**
   * @param node The ID of this node.
   * @param now The monotonic clock. File times are never compared with it, because a file server's
   * clock may be wrong.
   */
  constructor(settings: FilesTrigger, node: string, now: () => number) {
    this.#root = settings.path;
    this.#lister = new DirectoryLister(settings, node);
    this.#settledMs = settings.settledMs;
    this.#now = now;
  }

  async scan(): Promise<Scan> {
    const startedAt = this.#now();
    const { files, hidden, problem } = await this.#lister.list();
    const endedAt = this.#now();
    const before = this.#tracked;
    this.#tracked = new Map();
    const settled: SettledFile[] = [];
    const appeared: SettledFile[] = [];
    for (const file of files) {
      const known = before.get(file.path);
      if (known?.file.stamp !== file.stamp) {
        const found = { ...file, digest: fileDigest(file) };
        this.#tracked.set(file.path, { file: found, since: endedAt, isSettled: false });
        if (mayBeReplacement(found)) appeared.push(found);
        continue;
      }
      before.delete(file.path);
      this.#tracked.set(file.path, known);
      if (known.isSettled || startedAt - known.since < this.#settledMs) continue;
      known.isSettled = true;
      settled.push(known.file);
    }
    return {
      settled: settled.sort((a, b) => a.modifiedSeconds - b.modifiedSeconds),
      appeared,
      withdrawn: [...before].flatMap(([path, { isSettled }]) => (isSettled ? [path] : [])),
      hidden: this.#settledHidden(hidden, startedAt, endedAt),
      problem,
      places: problem === '' ? [...new Set(files.map(({ place }) => place))] : [],
    };
  }

  /** A hidden file has to settle too, because rsync and others write under a hidden name. */
  #settledHidden(stamps: Map<string, string>, startedAt: number, endedAt: number): string[] {
    const before = this.#hidden;
    this.#hidden = new Map();
    const settled: string[] = [];
    for (const [path, stamp] of stamps) {
      const known = before.get(path);
      if (known === 'reported') this.#hidden.set(path, known);
      else if (known?.stamp !== stamp) this.#hidden.set(path, { stamp, since: endedAt });
      else if (startedAt - known.since < this.#settledMs) this.#hidden.set(path, known);
      else {
        this.#hidden.set(path, 'reported');
        settled.push(path);
      }
    }
    return settled.sort();
  }

  /**
   * Reads the next part of a file.
   * @returns undefined if the file has changed or disappeared. It then has to settle again.
   */
  async read(file: ListedFile, offset: number): Promise<Uint8Array | undefined> {
    const bytes = await readPart(this.#root, file, offset);
    const known = this.#tracked.get(file.path);
    if (bytes === undefined && known !== undefined)
      this.#tracked.set(file.path, { file: known.file, since: this.#now(), isSettled: false });
    return bytes;
  }

  /** Returns those of `digests` that the last scan did not find. */
  absent(digests: readonly string[]): string[] {
    const present = new Set(Array.from(this.#tracked.values(), ({ file }) => file.digest));
    return digests.filter((digest) => !present.has(digest));
  }
}
