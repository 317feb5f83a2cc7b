/**
 * Decides which entries of a directory are source files. In a checkout git decides, and elsewhere
 * the ignore files do. `.skeinignore` files and the `!` patterns of `source` override both. Paths
 * are relative to `top` and separated by `/`.
 */
import type { Dirent } from 'node:fs';
import path from 'node:path';
import { checkoutOf, GitFailure, isCheckout, isWithin, realOf } from '../../git/run-git.ts';
import { globalIgnoreFile, VisibleFiles } from '../../git/visible-files.ts';
import { quote } from '../../text/problems.ts';
import { exclusionsFrom, IgnoreRules, type GitView } from './ignore-rules.ts';
import { SourceProblem } from './source-problem.ts';
import { readdirSync } from '../../disk.ts';
import { SkeinError } from '../../../errors.ts';

/** What excludes an entry, if it is not an ignore file. */
export const BY_SOURCE = '`source`';
export const BY_OUT = '`--out`';

/** How the entries of one directory are judged. */
export interface DirectoryRules {
  readonly rules: IgnoreRules;
  /** Whether git has listed the directory's files. */
  readonly isListed: boolean;
}

export interface OpenDirectory extends DirectoryRules {
  readonly entries: readonly Dirent[];
}

export class SourceFilter {
  /** The highest directory whose ignore files apply: the top of the checkout, if there is one. */
  readonly top: string;
  readonly git: VisibleFiles;
  readonly warnings = new Set<string>();
  /** The first error of git, after which the ignore files alone decided. */
  failure: GitFailure | undefined;
  readonly #root: string;
  readonly #directory: string;
  readonly #isExcluded: (file: string, isFolder: boolean) => boolean;
  readonly #globalIgnore: string;

  private constructor(
    root: string,
    directory: string,
    excluded: readonly string[],
    global: string,
  ) {
    this.top = checkoutOf(root) ?? root;
    this.git = new VisibleFiles(this.top);
    this.#root = root;
    this.#directory = directory;
    this.#isExcluded = exclusionsFrom(excluded, directory);
    this.#globalIgnore = global;
  }

  /**
   * @param root The real path of the directory that becomes the working directory.
   * @param directory The pipeline's directory.
   * @param excluded The pipeline's `!` patterns, relative to `directory`.
   */
  static async of(
    root: string,
    directory: string,
    excluded: readonly string[],
  ): Promise<SourceFilter> {
    return new SourceFilter(root, directory, excluded, await globalIgnoreFile(root));
  }

  /** Converts an absolute path to one relative to `top`. Returns '' for `top` itself. */
  below(place: string): string {
    return toSlashes(path.relative(this.top, place));
  }

  /**
   * Returns the rules to pass to `open` for a directory that `source` refers to.
   * @param isNamed Whether `source` names the directory itself, which includes it even if ignored.
   * @throws SourceProblem
   */
  async above(where: string, isNamed: boolean): Promise<DirectoryRules> {
    let above: DirectoryRules = { rules: this.#projectRules(''), isListed: false };
    const parts = where === '' ? [] : where.split('/');
    for (let depth = 0; depth < parts.length; depth++)
      above = await this.open(parts.slice(0, depth).join('/'), above);
    const place = path.join(this.top, where);
    const isProject = isWithin(this.#directory, place);
    const isOverride = isNamed && where !== '' && !(isProject && this.git.isTracked(where));
    if (isOverride && above.rules.ignoredBy(where, true) !== undefined) {
      // An outer repository may ignore the whole project. The user's own rules still apply to it.
      const rules = isProject ? this.#projectRules(where) : IgnoreRules.startingAt(where);
      return { rules, isListed: false };
    }
    // git does not follow symlinks, so it lists nothing behind one.
    return { ...above, isListed: above.isListed && realOf(place) === place };
  }

  #projectRules(where: string, outer = IgnoreRules.startingAt(where)): IgnoreRules {
    return readable(this.#globalIgnore, () =>
      outer.forProject(this.top, where, this.#globalIgnore),
    );
  }

  /**
   * Reads a directory and its ignore files, and asks git if it is the top of a checkout.
   * @throws SourceProblem
   */
  async open(where: string, above: DirectoryRules): Promise<OpenDirectory> {
    const folder = path.join(this.top, where);
    const entries = readable(where, () => readdirSync(folder, { withFileTypes: true }));
    const isTop = entries.some(({ name }) => name === '.git') && isCheckout(folder);
    const outer = isTop ? this.#projectRules(where, above.rules) : above.rules;
    const names = new Set(entries.filter((entry) => entry.isFile()).map(({ name }) => name));
    return {
      entries,
      rules: readable(where, () => outer.in(this.top, where, names)),
      isListed: isTop ? await this.#list(where) : above.isListed,
    };
  }

  /** Returns whether git listed the files of a checkout. */
  async #list(where: string): Promise<boolean> {
    try {
      await this.git.list(where === '' ? this.below(this.#root) : where);
      return true;
    } catch (error) {
      if (!(error instanceof GitFailure)) throw error;
      this.failure ??= error;
      this.warnings.add(
        `follows the ignore files alone and may lack tracked files, because ${error.message}`,
      );
      return false;
    }
  }

  /**
   * Returns what excludes an entry of an open directory: the name of an ignore file, '' for a
   * built-in rule, or undefined if the entry is included.
   */
  excludedBy(where: string, isFolder: boolean, parent: DirectoryRules): string | undefined {
    if (this.#isExcluded(path.join(this.top, where), isFolder)) return BY_SOURCE;
    return parent.rules.ignoredBy(where, isFolder, this.#viewOf(where, parent));
  }

  #viewOf(where: string, { isListed }: DirectoryRules): GitView {
    if (this.git.isTracked(where)) return 'tracked';
    if (!isListed) return undefined;
    return this.git.isUntracked(where) ? 'untracked' : 'ignored';
  }
}

function readable<T>(where: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof SkeinError) throw error;
    const { code, message } = error as NodeJS.ErrnoException;
    throw new SourceProblem(
      `cannot read ${quote(where === '' ? '.' : where)}: ${code === 'EACCES' || code === 'EPERM' ? 'permission denied' : message}`,
      'add it to .skeinignore if no module needs it',
    );
  }
}

export function toSlashes(place: string): string {
  return path.sep === '/' ? place : place.split(path.sep).join('/');
}
