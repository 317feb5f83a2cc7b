/**
 * Notices when a seen file is replaced by one with the same size and modification time, as `cp -p`
 * can do. Only its change time reveals that, and `chmod` sets that too, so the content decides.
 */
import { Hasher } from '../../../../core/lib/hash.ts';
import type { KnownVersions } from './known-versions.ts';
import { mayBeReplacement, type SettledFile } from './scanner.ts';

export interface WaitingFile extends SettledFile {
  /** The seen file that this one may have replaced. It starts a run only if its content differs. */
  readonly replaces?: { readonly digest: string; readonly checksum: string };
}

export class Replacements {
  readonly #versions: KnownVersions;

  constructor(versions: KnownVersions) {
    this.#versions = versions;
  }

  /** Records a version that needs no further run once the trigger has seen its digest. */
  remember({ digest, stamp, replaces }: WaitingFile, checksum = ''): void {
    this.#versions.set(replaces?.digest ?? digest, { stamp, checksum });
  }

  /**
   * Examines a file whose digest the trigger has seen.
   * @returns The file under a new digest if its content has to be compared, or `unknown` if it may
   * have changed and there is nothing to compare it with.
   */
  examine(file: SettledFile): WaitingFile | 'unchanged' | 'unknown' {
    const known = this.#versions.get(file.digest);
    if (known?.stamp === file.stamp) return 'unchanged';
    if (known === undefined || known.checksum === '') {
      this.remember(file);
      return known === undefined && !mayBeReplacement(file) ? 'unchanged' : 'unknown';
    }
    // Every node that sees this change derives the same digest, so it starts one run.
    const digest = new Hasher().text(file.digest).number(file.changedSeconds).hex().slice(16);
    return { ...file, digest, replaces: { digest: file.digest, checksum: known.checksum } };
  }
}

/** Compares two checksums of a file. Equal times prove nothing, nor do checksums of two kinds. */
export function compareChecksums(before: string, now: string): 'changed' | 'unchanged' | 'unknown' {
  const kindOf = (checksum: string): string => checksum.slice(0, checksum.indexOf(':') + 1);
  if (kindOf(before) !== kindOf(now)) return 'unknown';
  if (before !== now) return 'changed';
  return kindOf(now) === 'time:' ? 'unknown' : 'unchanged';
}
