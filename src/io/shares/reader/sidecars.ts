/** Finds the indexes and headers that tools read beside a file without being given their names. */
import { posix } from 'node:path';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { below, type ShareView } from './share-view.ts';

const SUFFIX =
  /\.(?:fai|gzi|dict|bai|crai|csi|tbi|idx|amb|ann|bwt|pac|sa|alt|bim|fam|shx|dbf|prj|hdr|xmp)$/i;

export class Sidecars {
  readonly #view: ShareView;
  /** The sidecars of each directory, by their names without the suffix. */
  readonly #directories = new Map<string, Map<string, string[]>>();

  constructor(view: ShareView) {
    this.#view = view;
  }

  /** Returns paths such as `ref/hg.dict` and `ref/hg.fa.fai` for `ref/hg.fa`, sorted. */
  of(file: string): string[] {
    const { dir, base, name } = posix.parse(file);
    const byStem = getOrCreate(this.#directories, dir, () =>
      Map.groupBy(this.#namesIn(dir), (one) => one.replace(SUFFIX, '')),
    );
    const names = new Set([base, name].flatMap((stem) => byStem.get(stem) ?? []));
    names.delete(base);
    return Array.from(names, (one) => below(dir, one)).sort();
  }

  #namesIn(directory: string): string[] {
    return this.#view
      .children(directory)
      .filter((entry) => !entry.isDirectory() && SUFFIX.test(entry.name))
      .map(({ name }) => name);
  }
}
