/** Finds the files of a local package that `source` would not send. */
import path from 'node:path';
import { getOrCreate } from '../../../../../core/lib/collections/get-or-create.ts';
import { existsSync, lstatSync } from '../../../../disk.ts';
import { checkoutOf, realOf } from '../../../../git/run-git.ts';
import { isWithin } from '../../../links.ts';
import { SourceFilter, type DirectoryRules } from '../../../source/source-filter.ts';
import { SourceProblem } from '../../../source/source-problem.ts';
import { ancestorsOf } from '../installed.ts';

export class PrivatePaths {
  /** The checkout of the function's file, or without one, the outermost package around it. */
  readonly #project: string;
  readonly #tops = new Map<string, string | undefined>();
  readonly #checkouts = new Map<string, Promise<Checkout>>();

  /** @param base The directory of the function's file. */
  constructor(base: string) {
    const hasManifest = (each: string): boolean => existsSync(path.join(each, 'package.json'));
    this.#project = checkoutOf(base) ?? ancestorsOf(base).findLast(hasManifest) ?? base;
  }

  /** Whether a directory is in no checkout and outside the project, so that nobody has vetted it. */
  isStray(directory: string): boolean {
    return this.#topOf(directory) === undefined;
  }

  #topOf(directory: string): string | undefined {
    const project = isWithin(this.#project, directory) ? this.#project : undefined;
    return getOrCreate(this.#tops, directory, () => checkoutOf(directory) ?? project);
  }

  /**
   * Whether a file is ignored, or lies behind a symlink out of the checkout.
   * @param directory The real path of a package.
   */
  async has(directory: string, name: string): Promise<boolean> {
    const top = this.#topOf(directory) ?? directory;
    const checkout = await getOrCreate(
      this.#checkouts,
      top,
      async () => new Checkout(await SourceFilter.of(top, top, [])),
    );
    let real = directory;
    for (const part of name.split('/')) {
      const entry = path.join(real, part);
      real = realOf(entry) ?? entry;
      if ((await checkout.excludes(entry)) || (await checkout.excludes(real))) return true;
    }
    return false;
  }
}

class Checkout {
  readonly #filter: SourceFilter;
  readonly #excluded = new Map<string, Promise<boolean>>();
  readonly #rules = new Map<string, Promise<DirectoryRules>>();

  constructor(filter: SourceFilter) {
    this.#filter = filter;
  }

  /** Whether a path is outside the checkout or ignored. Only its last name may be a symlink. */
  excludes(place: string): Promise<boolean> {
    return getOrCreate(this.#excluded, place, async () => {
      const { top } = this.#filter;
      if (place === top || !isWithin(top, place)) return place !== top;
      const parent = path.dirname(place);
      if (await this.excludes(parent)) return true;
      const isDirectory = lstatSync(place, { throwIfNoEntry: false })?.isDirectory() === true;
      try {
        const rules = await this.#rulesIn(parent);
        return this.#filter.excludedBy(this.#filter.below(place), isDirectory, rules) !== undefined;
      } catch (error) {
        // An ignore file that cannot be read may list the path.
        if (error instanceof SourceProblem) return true;
        throw error;
      }
    });
  }

  #rulesIn(directory: string): Promise<DirectoryRules> {
    return getOrCreate(this.#rules, directory, async () => {
      const where = this.#filter.below(directory);
      const above =
        where === '' ? this.#filter.above('', false) : this.#rulesIn(path.dirname(directory));
      return this.#filter.open(where, await above);
    });
  }
}
