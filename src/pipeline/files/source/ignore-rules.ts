/**
 * Decides which source files are ignored. `.gitignore` files apply as in Git, including those in
 * parent directories of the repository, and `.skeinignore` files override them. Paths are relative
 * to the top directory and separated by `/`.
 */
import path from 'node:path';
import ignore, { type Ignore } from 'ignore';
import { exclusionMatcher, sourceMatcher } from '../../../core/patterns/selection.ts';
import { IGNORES_CASE } from '../glob.ts';
import { IGNORED_BY_DEFAULT, ignoreFileText, patternsIn, rebased } from './ignore-patterns.ts';
import { existsSync, readFileSync, statSync } from '../../disk.ts';

const options = { ignorecase: IGNORES_CASE };

interface Rule {
  readonly pattern: string;
  /** The file that contains the rule, for messages. */
  readonly mark: string;
}

/** What git reports about a path. Undefined if git was not asked, so that only the rules decide. */
export type GitView = 'tracked' | 'untracked' | 'ignored' | undefined;

/** A list of rules, of which the last that matches decides. */
class RuleList {
  readonly rules: readonly Rule[];
  #matcher: Ignore | undefined;

  constructor(...lists: readonly (readonly Rule[])[]) {
    this.rules = lists.flat();
  }

  ignoredBy(where: string): string | undefined {
    if (this.rules.length === 0) return undefined;
    const { ignored, rule } = this.test(where);
    return ignored ? (rule?.mark ?? '') : undefined;
  }

  test(where: string): ReturnType<Ignore['test']> {
    return (this.#matcher ??= ignore(options).add([...this.rules])).test(where);
  }
}

export class IgnoreRules {
  readonly #git: RuleList;
  readonly #away: readonly Rule[];
  /** The rules of `.skeinignore` files. */
  readonly #own: RuleList;
  readonly #awayAndOwn: RuleList;
  readonly #all: RuleList;

  private constructor(git: readonly Rule[], away: readonly Rule[], own: readonly Rule[]) {
    this.#git = new RuleList(git);
    this.#away = away;
    this.#own = new RuleList(own);
    this.#awayAndOwn = new RuleList(this.#away, own);
    this.#all = new RuleList(git, this.#away, own);
  }

  /**
   * Returns rules that start afresh in a directory. Outer ignore files do not apply to an ignored
   * directory that `source` names explicitly.
   */
  static startingAt(folder: string): IgnoreRules {
    const away = IGNORED_BY_DEFAULT.map((pattern) => ({
      pattern: rebased(pattern, folder),
      mark: '',
    }));
    return new IgnoreRules([], away, []);
  }

  /**
   * Returns the rules for the top of a project or a nested checkout, to which outer `.gitignore`
   * files do not apply.
   * @param global The path of the user's global ignore file.
   */
  forProject(top: string, folder: string, global: string): IgnoreRules {
    const exclude = path.posix.join(folder, '.git/info/exclude');
    const git = [
      ...rulesIfPresent(global, folder, global),
      ...rulesIfPresent(excludeFileOf(path.join(top, folder)), folder, exclude),
    ];
    return new IgnoreRules(git, this.#away, this.#own.rules);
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
      : new IgnoreRules([...this.#git.rules, ...git], this.#away, [...this.#own.rules, ...own]);
  }

  /**
   * Returns the file whose rule ignores the path, '' for a built-in rule, or undefined if the path
   * is not ignored.
   */
  ignoredBy(where: string, isFolder: boolean, view?: GitView): string | undefined {
    const tested = isFolder ? `${where}/` : where;
    if (view === 'tracked') return this.#own.ignoredBy(tested);
    if (view === 'untracked') return this.#awayAndOwn.ignoredBy(tested);
    const by = this.#all.ignoredBy(tested);
    // git lists no empty directories, so the rules decide about them.
    if (by !== undefined || view === undefined || isFolder) return by;
    // A file that git ignores is included only if `.skeinignore` overrides the rule.
    return this.#git.ignoredBy(tested) === undefined ? 'git' : undefined;
  }

  /** Whether a `!` rule in a `.skeinignore` matches the file itself. */
  asksFor(where: string): boolean {
    return this.#own.test(where).unignored;
  }
}

/** Returns the path of a checkout's `info/exclude`, which linked worktrees share. */
function excludeFileOf(checkout: string): string {
  const entry = path.join(checkout, '.git');
  const link = isFile(entry) ? /^gitdir: (.+)/.exec(readFileSync(entry, 'utf8'))?.[1] : undefined;
  const own = path.resolve(checkout, link ?? '.git');
  const pointer = path.join(own, 'commondir');
  const common = isFile(pointer) ? readFileSync(pointer, 'utf8').trim() : '';
  return path.resolve(own, common, 'info', 'exclude');
}

function isFile(file: string): boolean {
  return existsSync(file) && statSync(file).isFile();
}

function rulesIfPresent(file: string, folder: string, mark: string): Rule[] {
  return isFile(file) ? rulesOf(file, folder, mark) : [];
}

function rulesOf(file: string, folder: string, mark: string): Rule[] {
  const text = ignoreFileText(file, readFileSync(file));
  return patternsIn(text, folder).map((pattern) => ({ pattern, mark }));
}

/** Returns a matcher for a `source` pattern that is relative to `folder`. */
export function patternFrom(pattern: string, folder: string): (where: string) => boolean {
  return sourceMatcher({ pattern, directory: folder }, IGNORES_CASE);
}

/** Splits a pattern into the directories before its first wildcard, and the rest. */
export function splitGlob(pattern: string): { readonly fixed: string; readonly rest: string } {
  const parts = pattern.split('/');
  const first = parts.findIndex((part) => /[*?[{]/.test(part));
  return { fixed: parts.slice(0, first).join('/'), rest: parts.slice(first).join('/') };
}

/**
 * Returns a matcher for the `!` patterns of `source`. It takes absolute paths, so that a pattern may
 * start with any number of `../`.
 * @param directory The directory that the patterns are relative to.
 */
export function exclusionsFrom(
  patterns: readonly string[],
  directory: string,
): (file: string, isFolder: boolean) => boolean {
  if (patterns.length === 0) return () => false;
  const fromRoot = (file: string): string =>
    file.slice(path.parse(file).root.length).replaceAll(path.sep, '/');
  const excluded = patterns.map(splitClimb).map(({ climb, rest }) => ({
    pattern: rest,
    directory: fromRoot(path.resolve(directory, climb)),
  }));
  const matches = exclusionMatcher(excluded, IGNORES_CASE);
  return (file, isFolder) => matches(fromRoot(file), isFolder);
}

/** Splits a pattern into its leading `../` parts and the rest. */
export function splitClimb(pattern: string): { readonly climb: string; readonly rest: string } {
  const normal = path.posix.normalize(`${pattern || '.'}/`).replace(/^\.\//, '');
  const [climb] = /^(?:\.\.\/)*/.exec(normal)!;
  return { climb, rest: normal.slice(climb.length, -1) };
}
