/**
 * What stays away of a folder: `.gitignore` files as git reads them, those above the folder in its repository included, and
 * `.skeinignore` files, which have the last word. Paths are relative to where the rules begin, with `/`.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import ignore, { type Ignore } from 'ignore';

/** Never wanted, and secret. Whoever wants them names them. */
const AWAY = ['.git', '.env'];
/** Git tells names apart by case where the file system does. */
const options = { ignorecase: process.platform === 'darwin' || process.platform === 'win32' };

interface Rule {
  readonly pattern: string;
  /** The file that has it, for messages. */
  readonly mark: string;
}

export class IgnoreRules {
  readonly #git: readonly Rule[];
  readonly #own: readonly Rule[];
  /** Of the pipeline itself: they come last. */
  readonly #excluded: readonly Rule[];
  readonly #matcher: Ignore;

  private constructor(git: readonly Rule[], own: readonly Rule[], excluded: readonly Rule[]) {
    this.#git = git;
    this.#own = own;
    this.#excluded = excluded;
    this.#matcher = ignore(options).add([...git, ...own, ...excluded]);
  }

  /**
   * What holds in all of a repository, or of a folder that lies in none.
   * @param folder of the pipeline. @param excluded patterns that the pipeline has, relative to `folder`.
   */
  static of(top: string, folder: string, excluded: readonly string[]): IgnoreRules {
    const file = path.join(top, '.git', 'info', 'exclude');
    return new IgnoreRules(
      existsSync(file) ? rulesOf(file, '', '.git/info/exclude') : [],
      AWAY.map((pattern) => ({ pattern, mark: '' })),
      excluded.map((pattern) => ({ pattern: rebased(`/${pattern}`, folder), mark: '`source`' })),
    );
  }

  /** With those of the ignore files that lie in a folder. @param names all that is in it. */
  in(top: string, folder: string, names: ReadonlySet<string>): IgnoreRules {
    const read = (name: string): Rule[] =>
      names.has(name)
        ? rulesOf(path.join(top, folder, name), folder, path.posix.join(folder, name))
        : [];
    const git = read('.gitignore');
    const own = read('.skeinignore');
    return git.length + own.length === 0
      ? this
      : new IgnoreRules([...this.#git, ...git], [...this.#own, ...own], this.#excluded);
  }

  /** For what lies in a folder that comes along since it was named, though these rules leave it out. */
  below(folder: string): IgnoreRules {
    return new IgnoreRules(
      [],
      AWAY.map((pattern) => ({ pattern: rebased(pattern, folder), mark: '' })),
      this.#excluded,
    );
  }

  /** @returns what says so, '' for what only comes along when it is named; undefined when it comes along. */
  leavesOut(where: string, isFolder: boolean): string | undefined {
    const { ignored, rule } = this.#matcher.test(isFolder ? `${where}/` : where);
    return ignored ? (rule?.mark ?? '') : undefined;
  }
}

function rulesOf(file: string, folder: string, mark: string): Rule[] {
  return readFileSync(file, 'utf8')
    .replace(/^\ufeff/, '')
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '' && !line.startsWith('#'))
    .map((line) => ({ pattern: rebased(line, folder), mark }));
}

/** A pattern of an ignore file in `folder`, for whoever matches paths from further above. */
function rebased(line: string, folder: string): string {
  if (folder === '') return line;
  const isNegative = line.startsWith('!');
  const pattern = isNegative ? line.slice(1) : line;
  // A slash that is not the last sign binds a pattern to its folder.
  const isBound = /\/(?!\s*$)/.test(pattern);
  const rest = isBound ? pattern.replace(/^\//, '') : `**/${pattern}`;
  return `${isNegative ? '!' : ''}/${literal(folder)}/${rest}`;
}

/** A path as a pattern that fits nothing else. */
function literal(where: string): string {
  return where.replaceAll(/[\\*?[\]!# ]/g, String.raw`\$&`);
}

/** The folder of the repository that a folder lies in; the folder itself when it lies in none. */
export function repositoryOf(folder: string): string {
  for (let at = folder; ; at = path.dirname(at)) {
    if (existsSync(path.join(at, '.git'))) return at;
    if (path.dirname(at) === at) return folder;
  }
}

/** Paths that a pattern of the pipeline fits: as in ignore files, bound to a folder, and with `{a,b}`. */
export function patternFrom(pattern: string, folder: string): (where: string) => boolean {
  const matcher = ignore({ ...options, allowRelativePaths: true }).add(
    withoutBraces(pattern).map((each) => rebased(`/${each}`, folder)),
  );
  return (where) => matcher.ignores(where);
}

/** `*.{c,h}` → `*.c`, `*.h`. */
function withoutBraces(pattern: string): string[] {
  const braces = /\{([^{}]*,[^{}]*)\}/.exec(pattern);
  if (braces === null) return [pattern];
  const [all, choices = ''] = braces;
  return choices
    .split(',')
    .flatMap((choice) =>
      withoutBraces(
        pattern.slice(0, braces.index) + choice + pattern.slice(braces.index + all.length),
      ),
    );
}
