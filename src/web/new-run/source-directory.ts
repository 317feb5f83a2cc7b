/**
 * Selects source files from a directory that the user chose in the browser. Paths are relative to
 * that directory. The rules are those of `skein run` outside a git checkout.
 */
import ignore, { type Ignore } from 'ignore';
import { exclusionMatcher, sourceMatcher } from '../../core/patterns/selection.ts';
import { grouped } from '../../core/text/count.ts';
import {
  IGNORED_BY_DEFAULT,
  ignoreFileText,
  patternsIn,
  rebased,
} from '../../pipeline/files/source/ignore-patterns.ts';
import { SOURCE_BYTES_MAX, SOURCE_FILES_MAX } from '../../pipeline/limits.ts';

const PIPELINE_FILES = ['pipeline.yaml', 'pipeline.yml', 'pipeline.json', '.skein/pipeline.yaml'];
const WILDCARD = /[*?[{]/;

/** The parts of a browser's `File` that the selection needs. */
interface Readable {
  readonly size: number;
  arrayBuffer(): Promise<ArrayBuffer>;
  text(): Promise<string>;
}

interface IgnoreFile {
  readonly directory: string;
  readonly patterns: readonly string[];
}

export interface SelectedSource<F> {
  /** The files by their path in the working directory. */
  readonly files: ReadonlyMap<string, F>;
  readonly bytes: number;
  /** The number of files that the patterns match but an ignore rule excludes. */
  readonly ignored: number;
}

export class SourceDirectory<F extends Readable> {
  readonly name: string;
  readonly files: ReadonlyMap<string, F>;
  readonly #isCheckout: boolean;
  readonly #git: readonly IgnoreFile[];
  readonly #own: readonly IgnoreFile[];

  private constructor(
    name: string,
    files: ReadonlyMap<string, F>,
    { git, own, isCheckout }: { git: IgnoreFile[]; own: IgnoreFile[]; isCheckout: boolean },
  ) {
    this.name = name;
    this.files = files;
    this.#isCheckout = isCheckout;
    this.#git = git;
    this.#own = own;
  }

  /** Reads the ignore files. Everything in `.git` is dropped here, so no pattern can select it. */
  static async of<F extends Readable>(
    name: string,
    all: ReadonlyMap<string, F>,
  ): Promise<SourceDirectory<F>> {
    const files = new Map([...all].filter(([path]) => !/(?:^|\/)\.git(?:\/|$)/i.test(path)));
    const read = async (file: string, from: ReadonlyMap<string, F>): Promise<IgnoreFile[]> => {
      const found = [...from].filter(([path]) => `/${path}`.endsWith(`/${file}`));
      const rules = found.map(async ([path, content]) => {
        const directory = path.slice(0, -file.length).replace(/\/$/, '');
        const text = ignoreFileText(path, new Uint8Array(await content.arrayBuffer()));
        return { directory, patterns: patternsIn(text, directory) };
      });
      // Deeper files come later, because the last matching rule decides.
      return (await Promise.all(rules)).sort((a, b) => a.directory.length - b.directory.length);
    };
    const git = [...(await read('.git/info/exclude', all)), ...(await read('.gitignore', files))];
    const own = await read('.skeinignore', files);
    const isCheckout = all.has('.git/HEAD') || all.has('.git');
    return new SourceDirectory(name, files, { git, own, isCheckout });
  }

  /** The file that `skein run DIRECTORY` would run, if there is one. */
  get defaultPipeline(): string | undefined {
    return PIPELINE_FILES.find((path) => this.files.has(path));
  }

  /** Returns the files that may be pipelines, sorted by path. */
  pipelines(): string[] {
    const rules = this.#rulesFrom('');
    return [...this.files.keys()]
      .filter(
        (path) => PIPELINE_FILES.includes(path) || (/\.ya?ml$/.test(path) && !rules.ignores(path)),
      )
      .sort();
  }

  /** Returns the subdirectories (ending in `/`) and the Python files of a directory. */
  listing(base: string, relative: string): string[] {
    const directory = this.#resolve(base, relative);
    const names = this.#below(directory).map(
      (path) => /^[^/]*\/?/.exec(within(directory, path))![0],
    );
    return [...new Set(names)].filter((name) => /\/$|\.py$/.test(name)).sort();
  }

  /** @throws Error if the file is not a Python file in this directory. */
  pythonText(base: string, relative: string): Promise<string> {
    const file = this.files.get(this.#resolve(base, relative));
    if (file === undefined || !relative.endsWith('.py'))
      throw new Error(
        `The pipeline needs ${relative}, which is not a Python file in ${this.name}.`,
      );
    return file.text();
  }

  /**
   * Returns the files that the patterns of `source` select.
   * @param base The directory of the pipeline file.
   * @throws Error with a message for the user.
   */
  select(base: string, patterns: readonly string[]): SelectedSource<F> {
    const wanted = patterns.filter((pattern) => !pattern.startsWith('!'));
    const isExcluded = exclusionMatcher(
      patterns
        .filter((pattern) => pattern.startsWith('!'))
        .map((pattern) => this.#anchored(base, pattern.slice(1))),
      ignoresCase(),
    );
    // The highest directory that a pattern reaches becomes the working directory.
    const [root = base] = wanted
      .map((pattern) => this.#resolve(base, splitClimb(pattern).climb))
      .sort((a, b) => a.length - b.length);
    // Ignore files above the working directory apply only in a git checkout.
    const top = this.#isCheckout ? '' : root;
    const taken = new Set<string>();
    const ignored = new Set<string>();
    for (const pattern of wanted) {
      const place = this.#resolve(base, pattern);
      // A file that `source` names is included even if it is ignored.
      if (this.files.has(place)) {
        taken.add(place);
        continue;
      }
      const { paths, rules } = this.#candidates(base, pattern, top);
      const kept = paths.filter((path) => !rules.ignores(path) && !isExcluded(path));
      if (kept.length === 0)
        throw new Error(
          `\`source\` refers to ${pattern}, which matches no files in ${this.name}, or only ignored ones.`,
        );
      for (const path of paths) ignored.add(path);
      for (const path of kept) taken.add(path);
    }
    const files = new Map(
      [...taken].sort().map((path) => [within(root, path), this.files.get(path)!]),
    );
    const bytes = [...files.values()].reduce((sum, { size }) => sum + size, 0);
    if (files.size > SOURCE_FILES_MAX || bytes > SOURCE_BYTES_MAX)
      throw new Error(
        `\`source\` includes more than ${grouped(SOURCE_FILES_MAX)} files or ${SOURCE_BYTES_MAX / 2 ** 30} GiB. Add what no module needs to \`.skeinignore\`.`,
      );
    return { files, bytes, ignored: [...ignored].filter((path) => !taken.has(path)).length };
  }

  /** Returns the files that a directory name or a wildcard matches, and the rules that apply. */
  #candidates(base: string, pattern: string, top: string): { paths: string[]; rules: Ignore } {
    const place = this.#resolve(base, pattern);
    const paths = this.#below(place);
    const rules = this.#rulesFrom(top);
    if (paths.length === 0 && WILDCARD.test(pattern)) {
      const fits = sourceMatcher(this.#anchored(base, pattern), ignoresCase());
      return { paths: this.#below('').filter((path) => fits(path)), rules };
    }
    // Outer ignore files do not apply to an ignored directory that `source` names.
    const isOverride = place !== top && rules.ignores(`${place}/`);
    return { paths, rules: isOverride ? this.#rulesFrom(place) : rules };
  }

  #rulesFrom(top: string): Ignore {
    const inside = (all: readonly IgnoreFile[]): string[] =>
      all.flatMap(({ directory, patterns }) =>
        directory === top || isBelow(top, directory) ? patterns : [],
      );
    const builtIn = IGNORED_BY_DEFAULT.map((pattern) => rebased(pattern, top));
    return matcherOf([...inside(this.#git), ...builtIn, ...inside(this.#own)]);
  }

  #below(directory: string): string[] {
    return [...this.files.keys()].filter((path) => isBelow(directory, path));
  }

  #anchored(base: string, pattern: string): { pattern: string; directory: string } {
    const { climb, rest } = splitClimb(pattern);
    return { pattern: rest, directory: this.#resolve(base, climb) };
  }

  #resolve(base: string, relative: string): string {
    const { climb, rest } = splitClimb(`${base}/${relative}`);
    if (climb !== '')
      throw new Error(
        `The pipeline needs ${relative}, which is outside ${this.name}. Choose a directory that contains it.`,
      );
    return rest;
  }
}

/** Like git, ignore case on systems whose file systems usually do. */
function ignoresCase(): boolean {
  return /^(?:Mac|Win)/.test(navigator.platform);
}

function matcherOf(patterns: readonly string[]): Ignore {
  return ignore({ ignorecase: ignoresCase(), allowRelativePaths: true }).add([...patterns]);
}

/** Normalises a relative path, and splits it into its leading `../` parts and the rest. */
function splitClimb(path: string): { readonly climb: string; readonly rest: string } {
  const parts: string[] = [];
  let climb = '';
  for (const part of path.split('/'))
    if (part === '..') climb += parts.pop() === undefined ? '../' : '';
    else if (part !== '' && part !== '.') parts.push(part);
  return { climb, rest: parts.join('/') };
}

function isBelow(directory: string, path: string): boolean {
  return directory === '' || path.startsWith(`${directory}/`);
}

function within(directory: string, path: string): string {
  return directory === '' ? path : path.slice(directory.length + 1);
}
