/**
 * Decides which changes a push or a pull request is judged on. An implementation of the port
 * `Repositories` reads the ranges of `rangesOf`, and passes what it has found to `judgePush`.
 * Whatever it cannot read counts as a change, so that the commit is built.
 */
import type { PushCoverage } from '../../../records/automation/build-queue.ts';
import type { Revision } from '../../../records/automation/repository.ts';

export interface Push {
  readonly revision: Revision;
  /** The commit that was last handled for the ref, or ''. */
  readonly previous: string;
  /** Without it, the push is judged on its own. */
  readonly coverage?: PushCoverage;
}

/** A part of the pushed commit's history. */
export interface CommitRange {
  /** These commits and their ancestors are not in the range. */
  readonly excluded: readonly string[];
  /** What the files are compared with. With `isBase`, it is the merge base with that commit. */
  readonly comparison: { readonly commit: string; readonly isBase: boolean } | undefined;
}

export interface RangeCommit {
  /** Whether its message has a marker such as `[skip ci]`. */
  readonly isMarked: boolean;
  /** The files that differ from all its parents. They matter only if the range has a marker. */
  readonly files: readonly string[];
}

/** What a range contains. A member is undefined if it is unknown. */
export interface Changes {
  readonly commits: readonly RangeCommit[] | undefined;
  /** The files that differ from the range's `comparison`. */
  readonly files: readonly string[] | undefined;
}

export interface PushRanges<T> {
  /** The range since the last handled commit. */
  readonly pushed: T;
  /** The range since the last verdict. */
  readonly untested: T;
}

export interface PushFacts extends PushRanges<Changes> {
  /** Whether the pushed commit itself has a marker. */
  readonly isMarked: boolean;
}

export type Judgement =
  /** Markers exclude the push. */
  | { readonly type: 'skip' }
  /** The pipeline's filters decide. Any path filter matches if `files` is undefined. */
  | { readonly type: 'filter'; readonly files: readonly string[] | undefined };

const WHOLE_HISTORY: CommitRange = { excluded: [], comparison: undefined };

/**
 * @param base The head of a pull request's base, or of the default branch for any other branch.
 */
export function rangesOf(push: Push, base: string | undefined): PushRanges<CommitRange> {
  const { tested, hasUntestedBuild } = coverageOfPush(push);
  const isPullRequest = push.revision.pullRequest !== undefined;
  const sinceBase: CommitRange =
    base === undefined
      ? WHOLE_HISTORY
      : { excluded: [base], comparison: { commit: base, isBase: true } };
  const since = (commit: string): CommitRange => {
    if (commit === '') return sinceBase;
    if (isPullRequest) return { ...sinceBase, excluded: [commit, ...sinceBase.excluded] };
    return { excluded: [commit], comparison: { commit, isBase: false } };
  };
  // The default branch may contain the very commits that a new branch has failed to test.
  const owesFirstVerdict = tested === '' && hasUntestedBuild && !isPullRequest;
  return {
    pushed: since(push.previous),
    untested: owesFirstVerdict ? WHOLE_HISTORY : since(tested),
  };
}

export function judgePush(push: Push, { isMarked, pushed, untested }: PushFacts): Judgement {
  const { tested, isOnePush } = coverageOfPush(push);
  const isPullRequest = push.revision.pullRequest !== undefined;
  // A branch without a verdict may have been fast-forwarded along the default branch.
  const isNewBranch = tested === '' && !isPullRequest;
  const open = isNewBranch ? [untested, pushed].filter(hasCommits) : [untested];

  if (isMarked && (isOnePush || !open.some(hasUnmarkedCommit))) return { type: 'skip' };
  if (isPullRequest) return { type: 'filter', files: pushed.files };

  const lists = open.map(unmarkedFiles);
  // A marker in the middle of a push excludes nothing from that push.
  if (!isMarked) lists.push(pushed.files);
  if (!lists.every((files) => files !== undefined)) return { type: 'filter', files: undefined };
  return { type: 'filter', files: [...new Set(lists.flat())] };
}

function coverageOfPush({ coverage, previous }: Push): PushCoverage {
  return coverage ?? { tested: previous, hasUntestedBuild: false, isOnePush: true };
}

function hasCommits({ commits }: Changes): boolean {
  return commits === undefined || commits.length > 0;
}

function hasUnmarkedCommit({ commits }: Changes): boolean {
  return commits === undefined || commits.some(({ isMarked }) => !isMarked);
}

/**
 * Returns the changed files, except for those that only marked commits have touched. A file that no
 * commit has touched counts, because a force-push or a merge has then dropped a change to it.
 */
function unmarkedFiles({ commits = [], files }: Changes): readonly string[] | undefined {
  const marked = new Set(commits.flatMap((commit) => (commit.isMarked ? commit.files : [])));
  const unmarked = new Set(commits.flatMap((commit) => (commit.isMarked ? [] : commit.files)));
  return files?.filter((file) => unmarked.has(file) || !marked.has(file));
}
