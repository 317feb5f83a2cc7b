/**
 * Compares the source files with those that releases up to level 4 would send. Those releases did
 * not ask git. They read `.gitignore`, `.skeinignore` and the top checkout's `.git/info/exclude`,
 * sent the `--out` directory, and gave `../` and `{a,b}` no meaning in a `!` pattern.
 */
import type { Dirent } from 'node:fs';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { rebased } from './ignore-patterns.ts';
import { IgnoreRules, matcherOf, patternFrom, splitGlob } from './ignore-rules.ts';
import { toSlashes } from './source-filter.ts';
import { existsSync, lstatSync, readdirSync } from '../../disk.ts';

const ENTRIES_PER_TURN = 500;
/**
 * A directory that is now left out may be huge. It is reported as a whole, and not read further,
 * once it has shown this many differences or this many ignored entries.
 */
const SAMPLE_FILES_MAX = 3;
const SAMPLE_IGNORED_MAX = 2000;

/** What `source` selects today. Paths are relative to `root` unless stated otherwise. */
export interface Selection {
  /** The absolute paths of the root and of the pipeline's directory, with symlinks unresolved. */
  readonly root: string;
  readonly directory: string;
  /** The patterns of `source`, relative to `directory`. */
  readonly wanted: readonly string[];
  readonly excluded: readonly string[];
  /** The files and symlinks that are sent. */
  readonly sent: ReadonlySet<string>;
  /** What excludes each entry that the search skipped. */
  readonly skipped: ReadonlyMap<string, string>;
  /** The skipped entries that no `!` rule in a `.skeinignore` can bring back. */
  readonly mustBeNamed: ReadonlySet<string>;
  /** Whether it goes without saying that a file is left out. */
  readonly isUnwanted: (where: string) => boolean;
}

export interface Differences {
  /** The files that only today's rules send, except those that a `.skeinignore` asks for. */
  readonly added: readonly string[];
  /** The paths that only the earlier rules send, by the entry of `skipped` that covers them. */
  readonly dropped: ReadonlyMap<string, readonly string[]>;
}

/** What has been seen of one skipped file or directory. */
interface Sample {
  readonly files: Set<string>;
  ignored: number;
}

export async function compareWithEarlier(selection: Selection): Promise<Differences> {
  const search = new EarlierSearch(selection);
  for (const pattern of selection.wanted) await search.add(pattern);
  return search.differences();
}

class EarlierSearch {
  readonly #today: Selection;
  /** The directory to which the rules, and the paths named `where`, are relative. */
  readonly #top: string;
  /** The path from `#top` to the root, with a trailing slash unless it is empty. */
  readonly #prefix: string;
  readonly #isExcluded: (where: string) => boolean;
  readonly #unseen: Set<string>;
  readonly #samples = new Map<string, Sample>();
  readonly #rules = new Map<string, IgnoreRules>();
  #visited = 0;

  constructor(today: Selection) {
    this.#today = today;
    this.#top = repositoryOf(today.root);
    this.#prefix = this.#top === today.root ? '' : `${this.#below(today.root)}/`;
    const folder = this.#below(today.directory);
    this.#isExcluded = matcherOf(today.excluded.map((each) => rebased(`/${each}`, folder)));
    this.#unseen = new Set(today.sent);
  }

  async add(pattern: string): Promise<void> {
    const place = path.resolve(this.#today.directory, pattern);
    const there = lstatSync(place, { throwIfNoEntry: false });
    const where = this.#below(place);
    if (there?.isDirectory() === true) {
      const rules = this.#rulesAbove(where);
      const isIgnored = where !== '' && this.#ignores(rules, where, true);
      await this.#walk(where, isIgnored ? IgnoreRules.startingAt(where) : rules, () => true);
    } else if (there !== undefined) this.#unseen.delete(where.slice(this.#prefix.length));
    else {
      const { fixed, rest } = splitGlob(pattern);
      const start = this.#below(path.resolve(this.#today.directory, fixed));
      await this.#walk(start, this.#rulesAbove(start), patternFrom(rest, start));
    }
  }

  differences(): Differences {
    const isChosen = (where: string): boolean => this.#rulesAbove(where).asksFor(where);
    const dropped = new Map<string, string[]>();
    for (const [entry, sample] of this.#samples)
      if (isFull(sample)) dropped.set(entry, [`${entry}/`]);
      else if (sample.files.size > 0) dropped.set(entry, [...sample.files]);
    return { added: [...this.#unseen].filter((file) => !isChosen(this.#prefix + file)), dropped };
  }

  /** @param outer The sample of the skipped directory that this one is in, if any. */
  async #walk(
    folder: string,
    above: IgnoreRules,
    fits: (where: string) => boolean,
    outer?: Sample,
  ): Promise<void> {
    const { entries, rules } = this.#open(folder, above);
    for (const entry of entries) {
      if (outer !== undefined && isFull(outer)) return;
      if (++this.#visited % ENTRIES_PER_TURN === 0) await setImmediate();
      const where = folder === '' ? entry.name : `${folder}/${entry.name}`;
      const file = where.slice(this.#prefix.length);
      const isFolder = entry.isDirectory();
      if (!isFolder && !entry.isFile() && !entry.isSymbolicLink()) continue;
      const isSelected = (isFolder || fits(where)) && !this.#ignores(rules, where, isFolder);
      if (this.#today.sent.has(file)) {
        if (isSelected) this.#unseen.delete(file);
      } else if (!isSelected) {
        if (outer !== undefined && !this.#today.isUnwanted(file)) outer.ignored++;
      } else if (isFolder) await this.#walk(where, rules, fits, this.#sampleOf(file) ?? outer);
      else if (!this.#today.isUnwanted(file)) (this.#sampleOf(file) ?? outer)?.files.add(file);
    }
  }

  #sampleOf(entry: string): Sample | undefined {
    if (this.#today.skipped.has(entry) && !this.#samples.has(entry))
      this.#samples.set(entry, { files: new Set(), ignored: 0 });
    return this.#samples.get(entry);
  }

  #ignores(rules: IgnoreRules, where: string, isFolder: boolean): boolean {
    return (
      this.#isExcluded(isFolder ? `${where}/` : where) ||
      rules.ignoredBy(where, isFolder) !== undefined
    );
  }

  /** Returns the rules of the directory that contains `where`. */
  #rulesAbove(where: string): IgnoreRules {
    if (where === '') return IgnoreRules.ofEarlierReleases(this.#top);
    const folder = where.slice(0, Math.max(0, where.lastIndexOf('/')));
    if (!this.#rules.has(folder))
      this.#rules.set(folder, this.#open(folder, this.#rulesAbove(folder)).rules);
    return this.#rules.get(folder)!;
  }

  #open(folder: string, above: IgnoreRules): { entries: Dirent[]; rules: IgnoreRules } {
    try {
      const entries = readdirSync(path.join(this.#top, folder), { withFileTypes: true });
      const names = new Set(entries.filter((entry) => entry.isFile()).map(({ name }) => name));
      return { entries, rules: above.in(this.#top, folder, names) };
    } catch {
      // No release sent anything from a directory that it could not read.
      return { entries: [], rules: above };
    }
  }

  #below(place: string): string {
    return toSlashes(path.relative(this.#top, place));
  }
}

function isFull({ files, ignored }: Sample): boolean {
  return files.size > SAMPLE_FILES_MAX || ignored > SAMPLE_IGNORED_MAX;
}

/** Returns the nearest directory that has a `.git` of any kind, or else `folder` itself. */
function repositoryOf(folder: string): string {
  for (let at = folder; ; at = path.dirname(at)) {
    if (existsSync(path.join(at, '.git'))) return at;
    if (path.dirname(at) === at) return folder;
  }
}
