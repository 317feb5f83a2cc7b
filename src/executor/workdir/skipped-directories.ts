/** Names the directories that match the pattern of an output whose files become items. */
import { posix } from 'node:path';
import { escapePattern } from '../../core/patterns/pattern.ts';
import type { GlobSearch } from '../../pipeline/files/glob.ts';

const NAMED_MAX = 3;

export class SkippedDirectories {
  readonly #search: GlobSearch;
  readonly #pattern: string;
  readonly #paths = new Set<string>();

  constructor(search: GlobSearch, pattern: string) {
    this.#search = search;
    this.#pattern = pattern;
  }

  add(path: string): void {
    this.#paths.add(path);
  }

  /**
   * Returns '' if no file is missing, or else a text that continues a sentence about the output.
   * @param kept The paths that some output has.
   */
  async notice(kept: ReadonlySet<string>): Promise<string> {
    const names: string[] = [];
    for (const path of [...this.#paths].toSorted()) {
      if (this.#paths.has(posix.dirname(path)) || !(await this.#lacksFile(path, kept))) continue;
      if (names.push(JSON.stringify(path.slice(0, 200))) > NAMED_MAX) break;
    }
    if (names.length === 0) return '';
    const more = names.length > NAMED_MAX ? ' and more' : '';
    const deep = deepPattern(this.#pattern);
    return `leaves out directories: ${names.slice(0, NAMED_MAX).join(', ')}${more} (to include them, write ${JSON.stringify(deep)})`;
  }

  async #lacksFile(directory: string, kept: ReadonlySet<string>): Promise<boolean> {
    for await (const [path, kind] of this.#search.find(`${escapePattern(directory)}/**`))
      if (!kind.isDirectory() && !kept.has(path)) return true;
    return false;
  }
}

/** Returns a pattern that also has the files of the directories that `pattern` matches. */
function deepPattern(pattern: string): string {
  if (/(?:^|\/)\*$/.test(pattern)) return `${pattern}*`;
  if (pattern.endsWith('/')) return `${pattern}**`;
  // After a wildcard, `/**` would lose the files that match it.
  const endsInWildcard = /[*?[{(]/.test(posix.basename(pattern));
  return endsInWildcard ? `${pattern}{,/**}` : `${pattern}/**`;
}
