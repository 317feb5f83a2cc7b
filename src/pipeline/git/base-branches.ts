/** Finds the branches that `source: { base: true }` adds to `.git`. */
import type { Git } from './history.ts';
import { recordsOf, runGit } from './run-git.ts';

export interface BaseBranches {
  /** The name of the default branch, or '' if it is not known. */
  readonly defaultBranch: string;
  /** The name and the commit of the default branch, and of a pull request's base. */
  readonly commits: readonly (readonly [name: string, commit: string])[];
}

const NONE: BaseBranches = { defaultBranch: '', commits: [] };
const USUAL_NAMES = ['main', 'master'];

/**
 * Returns the default branch of a user's checkout, as it was last fetched. That is the remote's
 * HEAD, or else the only one of `main` and `master`. Names are `latin1` text.
 * @throws GitFailure
 */
async function localBaseBranches(git: Git): Promise<BaseBranches> {
  const remotes = recordsOf(await git(['remote']), '\n');
  const remote = `refs/remotes/${remotes.length === 1 ? remotes[0]! : 'origin'}/`;
  const format = '--format=%(refname) %(objectname) %(symref)';
  const listed = recordsOf(await git(['for-each-ref', format, 'refs/heads', 'refs/remotes']), '\n');
  const refs = new Map(
    listed.map((line) => {
      const [name = '', commit = '', target = ''] = line.split(' ');
      return [name, { commit, target }] as const;
    }),
  );
  const only = (prefix: string, name: string): BaseBranches => ({
    defaultBranch: name,
    commits: [[name, refs.get(prefix + name)!.commit]],
  });
  const head = refs.get(`${remote}HEAD`)?.target ?? '';
  if (head.startsWith(remote) && refs.has(head)) return only(remote, head.slice(remote.length));
  for (const prefix of [remote, 'refs/heads/']) {
    const [name, other] = USUAL_NAMES.filter((each) => refs.has(prefix + each));
    if (name !== undefined) return other === undefined ? only(prefix, name) : NONE;
  }
  return NONE;
}

/**
 * Returns the name of the default branch of a user's checkout, or ''.
 * @throws GitFailure
 */
export async function localDefaultBranch(directory: string): Promise<string> {
  return (await localBaseBranches((args) => runGit(directory, args))).defaultBranch;
}

export interface SentBases extends BaseBranches {
  /** The commits that have a merge base with HEAD. */
  readonly related: readonly string[];
}

/**
 * Returns the branches whose commits the checkout has, and warns about those that cannot be compared.
 * @param given The branches according to the server, if the checkout was fetched for this run.
 * @throws GitFailure
 */
export async function basesToSend(
  git: Git,
  head: string,
  given: BaseBranches | undefined,
  warn: (warning: string) => void,
): Promise<SentBases> {
  const { defaultBranch, commits: all } = given ? asLatin1(given) : await localBaseBranches(git);
  const subject = '`source` has `base: true`, but';
  if (defaultBranch === '')
    warn(
      given
        ? `${subject} the repository has no default branch`
        : `${subject} the default branch of the checkout is not known; fetch it, and run \`git remote set-head origin --auto\``,
    );
  const succeeds = (...args: string[]): Promise<boolean> =>
    git(args).then(
      () => true,
      () => false,
    );
  const commits: (readonly [string, string])[] = [];
  const related: string[] = [];
  for (const [name, commit] of all) {
    const shown = Buffer.from(name, 'latin1').toString();
    if (commit === '' || !(await succeeds('cat-file', '-e', `${commit}^{commit}`))) {
      warn(`${subject} the branch ${shown} could not be fetched`);
      continue;
    }
    commits.push([name, commit]);
    if (await succeeds('merge-base', head, commit)) related.push(commit);
    else {
      const hint = given ? '' : '; if the checkout is shallow, run `git fetch --unshallow`';
      warn(`${subject} HEAD has no commit in common with ${shown}${hint}`);
    }
  }
  const hasDefault = commits.some(([name]) => name === defaultBranch);
  return { defaultBranch: hasDefault ? defaultBranch : '', commits, related };
}

function asLatin1({ defaultBranch, commits }: BaseBranches): BaseBranches {
  const bytesOf = (name: string): string => Buffer.from(name).toString('latin1');
  return {
    defaultBranch: bytesOf(defaultBranch),
    commits: commits.map(([name, commit]) => [bytesOf(name), commit]),
  };
}
