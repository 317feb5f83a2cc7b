/** Decides whether a pull request that a filter excludes is reported as passed. */
import type { PipelineOn } from '../../../../pipeline/fields/pipeline/on/on.ts';
import type { BuildOutcome } from '../../../../ports/repositories.ts';
import type { GitFacts } from '../../../../records/run.ts';
import { whyExcluded } from './filters.ts';
import { localGit } from './remote.ts';

interface ExcludedCommit {
  readonly root: string;
  readonly file: string;
  readonly git: GitFacts;
  /** For a pull request, this is the head of its base. */
  readonly base: string | undefined;
  readonly passFiltered?: boolean | undefined;
}

/** The start of the modes that git gives to regular files. */
const REGULAR_FILE_MODE = '100';

/** Returns what becomes of a commit that `on` excludes, or undefined if it must run after all. */
export async function outcomeOfExcluded(
  commit: ExcludedCommit,
  on: PipelineOn | undefined,
  reason: string,
): Promise<BuildOutcome | undefined> {
  const ignored = { type: 'ignored', reason } as const;
  if (commit.passFiltered !== true || commit.git.pullRequest === undefined) return ignored;
  // A pass for a base that is never tested would still be there when the request moves to another.
  const isOnlyByPaths = whyExcluded(on, commit.git, undefined) === undefined;
  if (!isOnlyByPaths) return ignored;
  return (await hasFileOfBase(commit)) ? { ...ignored, isPassed: true } : undefined;
}

/**
 * Whether the filter is the one that the base has now. The author could otherwise choose it: by
 * editing the file or the target of a link, or by branching from an old commit.
 */
async function hasFileOfBase({ root, file, git, base }: ExcludedCommit): Promise<boolean> {
  if (base === undefined) return false;
  const entryIn = (commit: string): Promise<string> =>
    localGit(root)('ls-tree', commit, '--', `./${file}`);
  const own = await entryIn(git.commit);
  return own.startsWith(REGULAR_FILE_MODE) && own === (await entryIn(base));
}
