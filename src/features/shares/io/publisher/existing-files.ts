/** Keeps a copy of each file that a publication replaces, unless it is Skein's own and unchanged. */
import { lstatSync, renameSync } from 'node:fs';
import { relative } from 'node:path';
import { pathBelow } from '../../../../core/cell/spec/shares/publishing.ts';
import { hiddenBackup, numberedBackup } from '../../../../io/results/backups.ts';
import { versionOf } from '../../../../io/results/leftovers/sweep.ts';
import { stampMatches, type Ledgers } from './ledgers.ts';

export interface Backup {
  /** Both paths are below the destination. */
  readonly path: string;
  readonly backup: string;
}

export interface ExistingFile {
  /** The path below the share's root. */
  readonly path: string;
  /** The path on this node. */
  readonly place: string;
  /** The CID of the file that replaces it. */
  readonly cid: string | undefined;
}

export class ExistingFiles {
  /** The files that have been moved out of the way. */
  readonly backups: Backup[] = [];
  readonly #ledgers: Ledgers;
  readonly #destination: string;
  readonly #root: () => string;

  /**
   * @param ledgers The ledgers from before this publication.
   * @param root Returns the path of the destination on this node.
   */
  constructor(ledgers: Ledgers, destination: string, root: () => string) {
    this.#ledgers = ledgers;
    this.#destination = destination;
    this.#root = root;
  }

  /** Call this right before the new file takes the place. */
  async protect({ path, place, cid }: ExistingFile): Promise<void> {
    const stats = lstatSync(place, { bigint: true, throwIfNoEntry: false });
    // Replacing a directory fails, and says why.
    if (stats === undefined || stats.isDirectory()) return;
    const { versions, stamps, isListed } = this.#ledgers.recordOf(path);
    if (stats.isFile() && stamps.some((stamp) => stampMatches(stamp, stats))) return;
    if (versions.length > 0 && [...versions, cid].includes((await versionOf(place)) ?? '')) return;
    const below = pathBelow(this.#destination, path);
    const isOwn = isListed && versions.length === 0;
    const backup = isOwn ? hiddenBackup(this.#root(), below) : numberedBackup(place);
    renameSync(place, backup);
    const shown = isOwn ? relative(this.#root(), backup) : below + backup.slice(place.length);
    this.backups.push({ path: below, backup: shown });
  }
}
