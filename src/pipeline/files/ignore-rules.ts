/**
 * Decides which source files are ignored. `.gitignore` files apply as in Git, including those in
 * parent directories of the repository, and `.skeinignore` files override them. Paths are relative
 * to the top directory and separated by `/`.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import ignore, { type Ignore } from 'ignore';

/**
 * Files that are ignored by default because they may contain secrets. They are uploaded only if
 * `source` names them explicitly.
 */
const AWAY = ['.git', '.env'];
/** Like Git, ignore case on systems whose file systems usually do. */
const options = { ignorecase: process.platform === 'darwin' || process.platform === 'win32' };

interface Rule {
  readonly pattern: string;
  /** The file that contains the rule, for messages. */
  readonly mark: string;
}

export class IgnoreRules {
  readonly #git: readonly Rule[];
  readonly #own: readonly Rule[];
  /** The `!` patterns of the pipeline's `source`. They override all other rules. */
  readonly #excluded: readonly Rule[];
  readonly #matcher: Ignore;

  private constructor(git: readonly Rule[], own: readonly Rule[], excluded: readonly Rule[]) {
    this.#git = git;
    this.#own = own;
    this.#excluded = excluded;
    this.#matcher = ignore(options).add([...git, ...own, ...excluded]);
  }

  /**
   * Returns the rules that apply to a whole repository, or to a directory outside any repository.
   * @param folder The pipeline's directory.
   * @param excluded The pipeline's `!` patterns, relative to `folder`.
   */
  static of(top: string, folder: string, excluded: readonly string[]): IgnoreRules {
    const file = path.join(top, '.git', 'info', 'exclude');
    return new IgnoreRules(
      existsSync(file) ? rulesOf(file, '', '.git/info/exclude') : [],
      AWAY.map((pattern) => ({ pattern, mark: '' })),
      excluded.map((pattern) => ({ pattern: rebased(`/${pattern}`, folder), mark: '`source`' })),
    );
  }

  /**
   * Returns these rules plus those of the ignore files in a directory.
   * @param names The directory's entries.
   */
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

  /**
   * Returns the rules to apply inside a directory that is ignored but that `source` names
   * explicitly. Rules from outer ignore files are dropped.
   */
  below(folder: string): IgnoreRules {
    return new IgnoreRules(
      [],
      AWAY.map((pattern) => ({ pattern: rebased(pattern, folder), mark: '' })),
      this.#excluded,
    );
  }

  /**
   * Returns the file whose rule ignores the path, '' for a built-in rule, or undefined if the path
   * is not ignored.
   */
  ignoredBy(where: string, isFolder: boolean): string | undefined {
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

/**
 * Rewrites a pattern from an ignore file in `folder` so that it is relative to the top directory.
 */
function rebased(line: string, folder: string): string {
  if (folder === '') return line;
  const isNegative = line.startsWith('!');
  const pattern = isNegative ? line.slice(1) : line;
  // A slash anywhere but at the end anchors a pattern to its directory.
  const isBound = /\/(?!\s*$)/.test(pattern);
  const rest = isBound ? pattern.replace(/^\//, '') : `**/${pattern}`;
  return `${isNegative ? '!' : ''}/${literal(folder)}/${rest}`;
}

/** Escapes a path so that, as a pattern, it matches only itself. */
function literal(where: string): string {
  return where.replaceAll(/[\\*?[\]!# ]/g, String.raw`\$&`);
}

/** Returns the root of the enclosing Git repository, or the directory itself if there is none. */
export function repositoryOf(folder: string): string {
  for (let at = folder; ; at = path.dirname(at)) {
    if (existsSync(path.join(at, '.git'))) return at;
    if (path.dirname(at) === at) return folder;
  }
}

/**
 * Returns a matcher for a `source` pattern. The syntax is that of ignore files plus `{a,b}`,
 * anchored to `folder`.
 */
export function patternFrom(pattern: string, folder: string): (where: string) => boolean {
  const matcher = ignore({ ...options, allowRelativePaths: true }).add(
    withoutBraces(pattern).map((each) => rebased(`/${each}`, folder)),
  );
  return (where) => matcher.ignores(where);
}

/** Expands braces: `*.{c,h}` becomes `*.c` and `*.h`. */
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
