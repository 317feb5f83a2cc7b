/** The properties of the context `git`, and how expressions receive their values. */
import type { GitFacts } from '../../records/run.ts';
import { emptyCommitId } from './empty-commit.ts';
import { literal, type Rename } from './renaming.ts';

/** The facts of a submission. Only a followed repository knows `lastPassed`, and no run records it. */
export interface KnownGit extends GitFacts {
  readonly lastPassed?: string;
}

export const LAST_PASSED = 'last-passed';

/** Returns the last commit of the ref that passed, or else one from which every file differs. */
export function lastPassedOf({ commit, lastPassed }: KnownGit): string {
  return lastPassed ?? (commit && emptyCommitId(commit));
}

/** The facts that are read only on demand, by their names in expressions. */
export const gitDetails = {
  'default-branch': 'defaultBranch',
  repository: 'repository',
  message: 'message',
} as const;

export type GitDetail = (typeof gitDetails)[keyof typeof gitDetails];

/** These are known to be empty unless a followed repository has started the run. */
export function eventValues({
  event,
  pullRequest,
}: Partial<GitFacts>): Readonly<Record<string, string | number | boolean>> {
  return {
    event: event ?? '',
    'pull-request': pullRequest?.number ?? '',
    'head-branch': pullRequest?.head ?? '',
    'base-branch': pullRequest?.base ?? '',
    fork: pullRequest?.isFork ?? false,
  };
}

export const eventNames: readonly string[] = Object.keys(eventValues({}));

export const gitNames: readonly string[] = [
  'branch',
  'tag',
  'commit',
  'dirty',
  ...Object.keys(gitDetails),
  'ref',
  LAST_PASSED,
  ...eventNames,
];

/** The property that only the name of a concurrency group may read (`compile/contexts/ref-key.ts`). */
export const REF_KEY = 'ref-key';

export function gitValues(facts: GitFacts): Readonly<Record<string, string | number | boolean>> {
  const { branch, tag, commit, dirty } = facts;
  const details = Object.entries(gitDetails).map(
    ([name, key]) => [name, facts[key] ?? ''] as const,
  );
  return {
    branch,
    tag,
    commit,
    dirty,
    ...Object.fromEntries(details),
    ref: facts.ref || (branch === '' ? tag && `refs/tags/${tag}` : `refs/heads/${branch}`),
    ...eventValues(facts),
  };
}

/** Returns why the checkout cannot tell a property, or undefined if it can. */
export function whyUnknown(name: string, facts: GitFacts): string | undefined {
  const { branch, tag, commit, defaultBranch = '', repository = '' } = facts;
  if (eventNames.includes(name)) return undefined;
  if (commit === '' && branch === '') return 'there is no git checkout';
  // A tag or a pull request that is checked out is known to be on no branch.
  if (name === 'branch' || name === 'ref')
    return branch === '' && tag === '' && facts.event === undefined
      ? 'HEAD is detached'
      : undefined;
  if (name === 'default-branch') return defaultBranch === '' ? 'origin/HEAD is not set' : undefined;
  if (name === 'repository')
    return repository === '' ? 'there is no remote named origin' : undefined;
  return commit === '' ? 'the checkout has no commits' : undefined;
}

/** Returns a renaming that replaces each reference to `git` with its value. */
export function gitLiterals(facts: KnownGit): Rename {
  const values = gitValues(facts);
  const parsed = (value: unknown): string => `fromJSON(${literal(JSON.stringify(value))})`;
  return (context, [name]) => {
    if (context !== 'git') return undefined;
    if (name === undefined) return { text: parsed(values), parts: 0 };
    const value = name === LAST_PASSED ? lastPassedOf(facts) : values[name]!;
    // The lexer miscounts positions after a line break in a string. The parentheses keep an index
    // after the reference valid.
    return { text: String(value).includes('\n') ? parsed(value) : `(${literal(value)})`, parts: 1 };
  };
}
