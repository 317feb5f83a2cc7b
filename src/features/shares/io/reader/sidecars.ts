/** Finds the indexes and headers that tools read beside a file without being given their names. */
import { posix } from 'node:path';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { problemOf } from './problem.ts';
import { below, type ShareView } from './share-view.ts';

const EXTENSIONS =
  'fai|gzi|dict|bai|crai|csi|tbi|idx|amb|ann|bwt|pac|sa|alt|bim|fam|shx|dbf|prj|hdr|xmp';
const SUFFIX = new RegExp(`\\.(?:${EXTENSIONS})$`, 'i');
/** The extensions to try in a directory that cannot be listed. */
const SPELLINGS = `${EXTENSIONS}|${EXTENSIONS.toUpperCase()}`.split('|');

export class Sidecars {
  readonly #view: ShareView;
  /** The sidecars of each directory, by their names without the suffix. */
  readonly #directories = new Map<string, Map<string, string[]> | 'denied'>();

  constructor(view: ShareView) {
    this.#view = view;
  }

  /** Returns paths such as `ref/hg.dict` and `ref/hg.fa.fai` for `ref/hg.fa`, sorted. */
  of(file: string): string[] {
    const { dir, base, name } = posix.parse(file);
    const byStem = getOrCreate(this.#directories, dir, () => this.#list(dir));
    if (byStem !== 'denied' && byStem.size === 0) return [];
    const names = new Set(
      [base, name].flatMap((stem) =>
        byStem === 'denied' ? SPELLINGS.map((one) => `${stem}.${one}`) : (byStem.get(stem) ?? []),
      ),
    );
    names.delete(base);
    return Array.from(names, (one) => below(dir, one))
      .filter((path) => this.#mayBeFile(path))
      .sort();
  }

  #list(directory: string): Map<string, string[]> | 'denied' {
    try {
      const names = this.#view.children(directory).map(({ name }) => name);
      return Map.groupBy(
        names.filter((name) => SUFFIX.test(name)),
        (name) => name.replace(SUFFIX, ''),
      );
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EACCES' || code === 'EPERM') return 'denied';
      throw error;
    }
  }

  /** A broken symlink counts as absent. Other problems are reported when the file is stamped. */
  #mayBeFile(path: string): boolean {
    try {
      return this.#view.find(path).kind === 'file';
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      return problemOf(error).isMissing !== true && code !== 'ELOOP' && code !== 'ENAMETOOLONG';
    }
  }
}
